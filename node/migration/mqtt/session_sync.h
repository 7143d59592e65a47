#pragma once
// Keeps the queues and subscriptions of persistent sessions equal on both brokers, round after
// round. Pure.

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "node/migration/core/amqp_link.h"
#include "node/migration/mqtt/session_merge.h"

namespace warren::migration {

class SessionSync {
 public:
  explicit SessionSync(Context& context) : context_(context) {}

  void tick(const std::shared_ptr<const OldMqtt>& old);
  void report(Report& report) const;

 private:
  struct Job {
    ObjectName queue;
    SessionChanges changes;
    std::size_t calls_done{0};
  };
  struct Round {
    Millis since{0};  ///< the time of its oldest observation
    bool stops{false};
    bool has_stand_ins{false};
    Sentences errors{}, left_behind{};
  };

  bool step();
  bool go_to_next_queue();
  void visit();
  void keep_alive();
  void end_round();
  void call_old();
  template <class Ok, class Method>
  void send(const Method& method);
  void end_calls(const Result<void>& result);
  void delete_if_empty(const Job& job);
  void change_here(const Job& job);
  void end_job(const ObjectName& queue, const Result<void>& result);

  Context& context_;
  std::shared_ptr<const OldMqtt> old_;
  ObjectName cursor_;
  Round round_, last_;
  Millis round_began_{0}, round_at_{0};
  bool is_slicing_{false}, is_walking_{false};
  std::size_t jobs_{0};
  std::deque<Job> calling_;
  /// A queue that was changed on the old broker waits for a later survey.
  std::map<ObjectName, Millis> changed_at_;
  std::unique_ptr<AmqpLink> link_;
  std::string link_vhost_;
  Lifetime lifetime_;
};

}  // namespace warren::migration
