#pragma once
// Recognises the echoes that pass an earlier message of their batch. The old stream silently drops
// a message whose id a client has just used there, but stores the messages behind it. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "node/migration/streams/outgoing.h"

namespace warren::migration {

/// The knowledge about early echoes that a lane leaves to the next one.
struct EchoNotes {
  static constexpr std::size_t kOutcomesMax = 8;
  /// The numbers of the messages that have had their echo if the stream is in this state.
  struct Outcome {
    broker::Position old_next{0};
    std::uint64_t old_ms{0}, first_outgoing{0};
    std::vector<broker::FollowState::Positions> echoed{};

    bool matches(const broker::FollowState& state) const;
  };

  std::size_t range_count() const;

  std::uint64_t offered_through{0};
  /// There are several, because a request without an answer may be stored later, or never.
  std::vector<Outcome> outcomes{};
};

class EarlyEchoes {
 public:
  using IsSent = std::function<bool(const Outgoing&)>;

  /// `notes` outlives this object.
  explicit EarlyEchoes(EchoNotes& notes) : notes_(notes), unindexed_to_(notes.offered_through) {}

  /// A request is about to lead to this state.
  void note_request(const broker::FollowState& state);
  /// Drops the outcomes that the stored state has passed.
  void note_stored(const broker::FollowState& state);
  /// Takes over the echoes that an earlier lane has found on its way to the stored state.
  void restore(const broker::FollowState& state, const std::deque<Outgoing>& outgoing);

  /// The outgoing messages from the first one up to `last` are about to be sent.
  void note_batch(const Outgoing& last);
  /// The message of that batch whose echo `entry` is, or null. A message is found only once.
  const Outgoing* find(const std::deque<Outgoing>& outgoing, std::string_view entry,
                       const IsSent& is_sent);

  /// Whether the message was found and has not been forgotten.
  bool has(const Outgoing& message) const { return found_.contains(message.number); }
  void forget(const Outgoing& message) { found_.erase(message.number); }
  bool empty() const { return found_.empty(); }

 private:
  EchoNotes& notes_;
  std::uint64_t unindexed_to_;  ///< The index is built only when a batch needs it.
  std::multimap<std::size_t, std::uint64_t> numbers_by_hash_;
  std::set<std::uint64_t> found_;
};

}  // namespace warren::migration
