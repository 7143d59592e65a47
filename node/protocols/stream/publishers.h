#pragma once
// The publishers of a connection: their messages, and the confirms and errors for them.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/clients/confirms.h"
#include "node/protocols/stream/context.h"

namespace warren::stream_protocol {

/// Owner: the session. Invariant: a publisher's frames are answered in their order.
class Publishers {
 public:
  explicit Publishers(Context& context) : context_(context) {}
  ~Publishers();
  Publishers(const Publishers&) = delete;
  Publishers& operator=(const Publishers&) = delete;

  /// These two handle and end the context's current command.
  void declare();
  void remove();
  /// Errors: invalid_argument, if the frame is malformed.
  Result<void> publish(std::string_view frame);
  /// Sends the confirms and errors that are ready.
  void write_answers();
  /// Whether so many messages are unanswered that the connection must not be read.
  bool full() const { return unanswered_ >= kUnansweredMax; }

  /// Whether a publisher has turned out to be unusable since the last call of drop().
  bool lost_some() const { return lost_some_; }
  void find_lost(bool check_permissions, StreamNames& lost) const;
  void drop(const StreamNames& lost);
  FieldArray describe() const;

 private:
  static constexpr std::size_t kUnansweredMax = 100'000;

  struct SentFrame {
    enum class State : std::uint8_t { waiting, stored, refused };
    std::uint32_t messages{0};
    State state{State::waiting};
    Millis begun_ms{0};
  };
  struct Publisher {
    std::uint32_t serial{0};  ///< its low byte is the id; the rest tells it from earlier holders
    StreamHandle* handle{nullptr};
    std::string reference;
    std::deque<SentFrame> frames{};
    std::deque<std::uint64_t> ids{};  ///< of the messages of `frames`
    std::uint32_t first_frame{0};     ///< the number of the oldest of `frames`
    std::int64_t published{0}, confirmed{0}, errored{0};
    /// With a reference: the highest id that was handed to the stream since `frames` was last
    /// empty.
    std::optional<std::uint64_t> highest_id{};
    /// A message of this named publisher was refused. Storing a later one would make the stream
    /// drop the repetition of the refused one.
    bool has_gap{false};

    /// A publisher with a gap ends when the stream has answered all of its frames.
    bool must_end() const {
      return has_gap && (frames.empty() || frames.back().state != SentFrame::State::waiting);
    }
  };

  void add(const Stream& stream);
  void refuse(std::uint8_t publisher, Code code, const std::vector<std::uint64_t>& ids);
  void store(Publisher& publisher);
  void answered(std::uint32_t serial, std::uint32_t frame, bool stored);
  void write_answers(Publisher& publisher);
  void forget(const Publisher& publisher);

  Context& context_;
  broker::Confirms confirms_{context_.caller};
  std::map<std::uint8_t, Publisher> publishers_;
  std::uint32_t declared_{0};
  std::size_t unanswered_{0};
  bool any_ready_{false}, lost_some_{false};
  stream_wire::Publish frame_;  // These two are kept for their memory.
  std::vector<PublishedEntry> entries_;
};

}  // namespace warren::stream_protocol
