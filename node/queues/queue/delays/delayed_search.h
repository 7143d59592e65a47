#pragma once
// Lists, cancels or releases messages of a delayed exchange, in short steps at its leader.

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/queues/queue/delays/delay_index.h"

namespace warren::broker {

class DelaySchedule;
class Queue;

enum class DelayedAction : std::uint8_t { list, cancel, release };

/// The queue may change between two steps. The outcome holds only after Queue::ask_settled() has
/// succeeded. Owner: the queue's thread.
class DelayedSearch {
 public:
  struct Request {
    DelayedAction action{DelayedAction::list};
    std::set<std::string> ids{};  ///< empty selects all messages
    DelayPlace from{};
    bool is_only_first{false};     ///< selects the message at `from`, and no later one
    Position until{~Position{0}};  ///< messages from this position on are passed over
    std::uint64_t limit{~std::uint64_t{0}};
    std::function<void(DelayPlace, const MessageView&)> show{};  ///< required for a listing
  };
  struct Outcome {
    bool has_begun{false};      ///< the leader knew all its messages, and was sure that it leads
    std::uint64_t total{0};     ///< the messages of the exchange at that time
    std::uint64_t handled{0};   ///< listed, cancelled or released
    std::uint64_t too_late{0};  ///< selected, but already bound for their queues
    std::set<std::string> found_ids;
  };
  enum class Step : std::uint8_t { more, waits, done, damaged };

  explicit DelayedSearch(Request request);

  /// Requires: every call is given the same queue.
  Step step(Queue& queue);
  const Outcome& outcome() const { return outcome_; }
  /// The place at which another search would continue; nothing at the end.
  std::optional<DelayPlace> next() const;

 private:
  Step advance(DelaySchedule& schedule);
  void find_candidates(const DelayIndex& index);
  /// Returns false if the message has to be read from disc first.
  bool handle(DelaySchedule& schedule, DelayPlace place);
  void read_candidates(DelaySchedule& schedule) const;

  const Request request_;
  std::vector<std::uint32_t> id_hashes_;  ///< ascending
  std::optional<DelayPlace> unscanned_;
  std::deque<DelayIndex::Entry> candidates_;
  Outcome outcome_;
};

}  // namespace warren::broker
