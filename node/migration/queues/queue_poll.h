#pragma once
// Counts the consumers and the backlog of each queue of a virtual host on one broker, round after
// round, because AMQP does not announce a consumer. A passive declaration is exact, while the
// statistics of the HTTP API are late. It also keeps the queue from expiring while its clients use
// the other broker. Pure.

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "node/migration/queues/queue_use.h"

namespace warren::migration {

/// Whether a queue of this cluster takes part even if the old broker lacks it.
bool is_migrated(const metadata::QueueDef& queue, const Record& record);

class QueuePoll {
 public:
  using Observer = std::function<void(const ObjectName&, Sample)>;

  QueuePoll(Context& context, Side side, std::string vhost, Observer observer);
  void tick();
  /// Counts this queue ahead of its turn.
  void hurry(const std::string& queue) { hurried_.insert(queue); }
  /// The time at which the last complete round began.
  Millis complete_since() const { return complete_since_; }

 private:
  bool go_to_next_queue();
  bool is_listed() const;
  bool is_on_stopped_node() const;
  void advance();
  void ask();

  Context& context_;
  const Side side_;
  const Observer observer_;
  std::unique_ptr<AmqpLink> link_;
  ObjectName cursor_;
  ObjectName current_;  ///< the queue at the cursor, or a hurried one
  std::set<std::string> hurried_;
  bool was_hurried_{false};
  std::string failure_;  ///< of the link; it answers for all queues of this round
  Millis asked_at_{0};   ///< 0 while no question is open
  Millis round_at_{0}, round_began_{0}, complete_since_{0};
};

}  // namespace warren::migration
