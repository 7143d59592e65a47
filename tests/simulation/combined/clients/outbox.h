#pragma once
// The messages of a publisher in any protocol. It repeats each message until that is confirmed,
// and only then makes the next message of the same key. A publisher with ids also repeats some
// confirmed messages. The messages of a burst do not wait for each other.

#include <map>
#include <optional>
#include <set>

#include "node/message/properties.h"
#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

class Outbox {
 public:
  Outbox(Scene& scene, const Flow& flow, const PublisherPlan& plan)
      : scene_(scene), flow_(flow), plan_(plan) {}

  /// Records a publish if one is due, which the caller must then send. The publishes of a
  /// connection are numbered from 1.
  std::optional<MessageId> take_next(ConnectionId connection);
  /// Records a message that the caller must send in a transaction, and then roll back.
  MessageId make_rolled_back(ConnectionId connection);
  amqp::BasicProperties properties_of(MessageId id) const;
  std::string routing_key_of(MessageId id) const;
  std::uint64_t last_number() const { return last_number_; }
  void on_answer(std::uint64_t number, bool multiple, bool is_confirmed);
  void on_new_connection();
  /// Makes the next publish or burst due now.
  void hurry() {
    next_at_ = 0;
    is_burst_due_ = plan_.burst != 0;
  }
  /// The time for which the oldest publish of this connection has had no answer.
  Micros longest_wait() const;
  bool is_empty() const { return busy_keys_.empty(); }

 private:
  void make_messages();
  void make_message(int key);
  void on_confirmed(MessageId id);

  Scene& scene_;
  const Flow& flow_;
  const PublisherPlan& plan_;
  std::set<MessageId> unsent_;
  std::map<std::uint64_t, MessageId> unanswered_;
  std::multimap<Micros, MessageId> repetitions_;  ///< the deliberate ones, by their times
  std::multiset<int> busy_keys_;
  std::uint64_t last_number_{0};
  Micros next_at_{0};
  bool is_burst_due_{false};
  bool owes_oversized_message_{plan_.sends_oversized_message};
};

}  // namespace warren::simulation::combined
