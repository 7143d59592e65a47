#pragma once
// An operator who cancels and releases delayed messages at whichever host believes that it leads.

#include <map>
#include <memory>
#include <vector>

#include "node/broker/broker.h"
#include "node/queues/queue/delays/delayed_search.h"
#include "tests/simulation/queues/queue_contents.h"

namespace warren::simulation {

/// Tells the checker of the exchange's target what it has attempted, and what was answered.
class DelayOperator {
 public:
  DelayOperator(World& world, metadata::QueueUid delay, QueueContents& target)
      : world_(world), delay_(delay), target_(target) {}

  /// Returns the `message_id` for a message that is being published.
  std::string name(MessageId id);
  /// Begins a request at that host, or continues one.
  void act(int slot, broker::Broker& broker);
  /// The number of answered requests, by their outcome.
  const std::map<std::string, std::uint64_t>& answers() const { return answers_; }

 private:
  struct Request {
    std::weak_ptr<broker::Queue> queue;
    MessageId id;
    bool cancels{false};
    std::unique_ptr<broker::DelayedSearch> search;
  };

  void on_answer(MessageId id, bool cancels, const broker::DelayedSearch::Outcome& outcome);

  World& world_;
  const metadata::QueueUid delay_;
  QueueContents& target_;
  std::vector<MessageId> published_;
  std::map<int, Request> requests_;
  std::map<std::string, std::uint64_t> answers_{{"cancelled", 0}, {"released", 0}, {"too late", 0}};
};

}  // namespace warren::simulation
