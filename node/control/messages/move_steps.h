#pragma once
// The steps of one call that moves or drops messages at the leader of their queue. Pure.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/control/messages/taken_messages.h"

namespace warren::server {

struct MoveRequest {
  std::string target;  ///< in the source's virtual host; without one, the messages are dropped
  std::vector<broker::Position> chosen{};
  bool all{false};  ///< The range [from, until) counts instead of `chosen`.
  bool allows_drops{false};
  broker::Position from{1}, until{0};  ///< 0 stands for the queue's present end.
};

struct MoveProgress {
  std::uint64_t moved{0}, missing{0};
  bool more{false};  ///< The next call continues at `at` of the chosen messages, or at `from`.
  std::size_t at{0};
  broker::Position from{1}, until{0};
  bool is_uncertain{false};  ///< A commit may have moved more than is counted.
};

/// Between replicated queues, one commit is under way at a time, which keeps the order. Otherwise
/// each message is published by itself, and removed when it has arrived. Owner: the shell.
class MoveSteps {
 public:
  /// Errors: unavailable if a repetition of the call may succeed; conflict if the target refuses.
  using Done = std::function<void(const Result<MoveProgress>&)>;

  MoveSteps(WorkShell& shell, const std::shared_ptr<broker::Queue>& queue, MoveRequest request,
            Done done);
  ~MoveSteps();
  MoveSteps(const MoveSteps&) = delete;
  MoveSteps& operator=(const MoveSteps&) = delete;

  /// Returns false if the work has ended, or will ask the shell to go on. Requires: the app runs.
  bool step(broker::ServedQueue& served);

 private:
  struct Cursor {
    broker::Position from{1};  ///< with `all`: the beginning of the remaining range
    std::size_t at{0};         ///< index into `chosen`
    std::uint64_t missing{0};
  };
  /// The room that a target has below its length limits.
  struct Room {
    std::int64_t messages{INT64_MAX}, bytes{INT64_MAX};
    bool is_used{false};  ///< since it was measured
  };

  bool at_end(broker::Queue& queue);
  bool measure(broker::QueueEndpoint& target);
  bool take_next(broker::Queue& queue, const broker::QueueEndpoint* target);
  bool gather(TakenMessage message);
  bool send(const std::shared_ptr<broker::Queue>& queue, broker::QueueEndpoint& target);
  void on_arrival(const std::vector<broker::Position>& positions, Arrival arrival, bool is_atomic);
  bool await_arrival();
  bool refuse(std::string why);
  bool fail(Errc code, std::string why);
  bool end(broker::Queue& queue, bool more);

  WorkShell& shell_;
  broker::Broker& broker_;                    ///< valid while the app runs
  const std::weak_ptr<broker::Queue> queue_;  ///< as of the leadership under which the call began
  const MoveRequest request_;
  const Done done_;
  const broker::HolderId holder_{broker_.next_holder()};
  broker::Position end_{request_.until};
  Cursor cursor_{request_.from}, before_taken_;
  std::optional<Room> room_;  ///< nothing: it must be measured
  std::vector<TakenMessage> taken_;
  std::size_t taken_bytes_{0}, under_way_{0};
  Millis gathered_at_{0};
  std::uint64_t moved_{0};
  std::optional<std::string> error_;
  bool target_drops_{false}, waits_{false}, is_interrupted_{false}, is_uncertain_{false};
};

}  // namespace warren::server
