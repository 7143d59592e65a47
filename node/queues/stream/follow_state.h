#pragma once
// The state of a stream that follows a stream of another broker during a migration, and the steps
// that change it. README.md describes the scheme. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/queues/stream/stream_codec.h"

namespace warren::broker {

struct FollowStep {
  enum class Kind : std::uint8_t {
    begin,   ///< the migration `number` begins at the time `ms`, and at position `here_first`
    end,     ///< clients append directly again, from `here_first` on
    copy,    ///< `count` old messages are here; `number` outgoing messages are settled
    adopt,   ///< `number` positions of the outbox have become `count` own messages
    offer,   ///< the outgoing messages below `number` are sent, `count` of them not the first time
    rewind,  ///< the old stream has lost messages that were copied
    reader,  ///< `name` has the stored offset `number` - 1, or none
    publisher,  ///< `name` has the publishing id `number`, or none
  };
  Kind kind{Kind::copy};
  std::uint64_t number{0}, count{0};
  Position old_first{0}, here_first{0};
  std::uint64_t ms{0};
  std::string name{};
};
std::string encode_step(const FollowStep& step);
std::optional<FollowStep> decode_step(std::string_view bytes);

/// The *outgoing* messages are those that the old stream lacks: first the stream's own ones, and
/// then those of its outbox. They are numbered consecutively.
struct FollowState {
  static constexpr std::size_t kNamesMax = 1000, kSpansMax = 256;
  struct Positions {
    Position first{0}, end{0};
  };
  /// The messages at `old` lie within `here`. In an exact span they all have the same distance.
  struct Span {
    Positions old, here;
    bool is_exact{true};
  };
  using Numbers = std::map<std::string, std::uint64_t, std::less<>>;

  bool follows{false};
  std::uint64_t migration{0}, began_ms{0};
  std::uint64_t version{0};  ///< the number of steps so far
  Position old_next{1};      ///< the old stream has been read up to here
  std::uint64_t old_ms{0};   ///< the time of the last old chunk
  std::uint64_t first_outgoing{1}, offered_below{0};
  std::vector<Positions> own;
  Position own_from{1};  ///< unless the stream follows, all later messages are own ones too
  Position outbox_first{1};
  std::vector<Span> spans;      ///< in the order of the old stream
  Position differs_from{0};     ///< the first position that the brokers use differently; 0 = none
  Numbers readers, publishers;  ///< with the `number` of their last steps
  std::uint64_t copied{0}, returned{0}, duplicates{0};

  void apply(const FollowStep& step);
  std::uint64_t own_count() const;
  /// Translate a stored offset. Its reader may get messages again, but misses none. Nothing means
  /// that the reader has to begin with the first message.
  std::optional<std::uint64_t> offset_here(std::uint64_t old_offset) const;
  std::optional<std::uint64_t> offset_on_old(std::uint64_t offset) const;

 private:
  void begin(const FollowStep& step);
  void add_own(Positions positions);
  void add_span(const Span& span);
  void note_difference(Position position);
  void settle(std::uint64_t count);
};
std::string encode_follow_state(const FollowState& state);
std::optional<FollowState> decode_follow_state(std::string_view bytes);

}  // namespace warren::broker
