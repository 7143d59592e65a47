#pragma once
// Paces the replicated queues for which this node's clients have work: a search for the leader, or
// a publish that goes to very many queues. Only a window of them proceeds at once, so that a single
// queue's clients never wait behind 100,000 others. Pure. Owner: the broker's thread.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "base/clock.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// A queue's position. `bulk` and `single` are the two lines, which have a window each.
enum class QueueTurn : std::uint8_t {
  bulk,    ///< for one of very many queues of a publish, or for a consumer
  single,  ///< for a request to this queue in particular
  admitted,
  none,
};

class WaitingQueues {
 public:
  /// A publish counts as bulk for the queues that follow this many.
  static constexpr std::size_t kWindow = 1'024;

  struct Links {
    /// Lets the queue proceed. It returns false if the queue has left this line meanwhile.
    std::function<bool(metadata::QueueUid, QueueTurn line)> admit;
    /// Takes the queue's place away. It may enter a line again.
    std::function<void(metadata::QueueUid)> expire;
    std::function<void()> want_turn;
  };
  explicit WaitingQueues(Links links) : links_(std::move(links)) {}

  void enter(metadata::QueueUid uid, QueueTurn line);
  /// Frees the place of an admitted queue.
  void leave(metadata::QueueUid uid);
  /// Admits some queues. Call it in each turn.
  void go_on(Millis now);
  /// Ends the places that were held for a second, while no queue of their line has finished, or
  /// for much longer. Call it periodically.
  void tick(Millis now);

  /// Whether a queue that no client waits for may ask for its leader. The other nodes take the
  /// question for a sign of demand, so only a few queues may ask in each tick.
  bool may_ask_idly() { return idle_questions_++ < kIdleQuestions; }

 private:
  static constexpr std::size_t kIdleQuestions = 64;

  struct Line {
    std::deque<metadata::QueueUid> waiting;
    std::size_t admitted{0};
    Millis finished_at{0};  ///< when a queue last left its place by itself
  };
  struct Place {
    QueueTurn line;
    Millis since;
  };

  Line& of(QueueTurn line) { return lines_[static_cast<std::size_t>(line)]; }
  bool is_ready(QueueTurn line);
  /// Returns the line of the place that it has freed; null if the queue had none.
  Line* free_place(metadata::QueueUid uid);

  Links links_;
  std::array<Line, 2> lines_;
  std::map<metadata::QueueUid, Place> places_;
  std::size_t idle_questions_{0};
  Millis now_{0};
};

}  // namespace warren::broker
