#pragma once
// How far a shovel has moved a stream. A stream keeps what was read and takes nothing back, so the
// shovel itself must know where to continue. Pure.

#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "base/field_table.h"
#include "node/shovel/content_reader.h"

namespace warren::shovel {

inline constexpr std::string_view kStreamOffsetName = "x-stream-offset";

/// The last message up to which the destination has all.
struct StreamPlace {
  std::int64_t offset{0};  ///< negative: the destination may lack all since the starting point
  std::uint32_t fingerprint{0};       ///< tells it from the message of another stream of that name
  std::optional<std::uint64_t> left;  ///< the later messages that `src-delete-after` asks for
  bool operator==(const StreamPlace&) const = default;
};

/// Where a shovel continues in its stream.
struct StreamStart {
  std::uint64_t pass{0};  ///< changes when the shovel returns to its starting point
  std::optional<StreamPlace> place;
  std::int64_t since_ms{0};  ///< the wall time at which the shovel first began; 0 = unknown
};

/// A subscription begins with the message of the place, which proves that the stream is the same.
/// Owner: the shovel.
class StreamProgress {
 public:
  enum class Verdict : std::uint8_t {
    forward,
    skip,      ///< the destination has it
    replaced,  ///< the place was that of another stream, and is forgotten
  };

  explicit StreamProgress(const StreamStart& start)
      : pass_(start.pass), since_ms_(start.since_ms), place_(start.place) {}

  std::uint64_t pass() const { return pass_; }
  /// The offset of the message that on_delivery() has just told to forward.
  std::optional<std::int64_t> last_offset() const { return last_offset_; }

  void on_subscribed();
  /// Sets the starting point of the consumer, if there is a place.
  void resume_in(FieldTable& arguments) const;
  Verdict on_delivery(const Incoming& message);
  /// The destination has all deliveries up to this one.
  void on_acknowledged(std::uint64_t tag);
  /// The destination has this delivery, although it lacks an earlier one.
  void on_overtaken(std::uint64_t tag);
  /// `left` counts the messages that the destination lacks.
  std::optional<StreamPlace> place(std::optional<std::uint64_t> left) const;

 private:
  struct Delivered {
    std::uint64_t tag;
    StreamPlace place;
  };

  std::uint64_t pass_;
  std::int64_t since_ms_;
  std::optional<StreamPlace> place_;
  std::optional<std::int64_t> last_offset_;
  std::deque<Delivered> delivered_;  ///< behind the place
  std::set<std::int64_t> arrived_;   ///< offsets behind the place; at most one prefetch
  bool is_checked_{false};
};

}  // namespace warren::shovel
