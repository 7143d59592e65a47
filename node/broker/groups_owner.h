#pragma once
// Adapts the broker to the interface that the queues' Raft groups use.

#include <string>
#include <utility>
#include <vector>

#include "node/broker/broker.h"
#include "node/broker/fairness/fair_admission.h"
#include "node/broker/policies/policy.h"
#include "node/broker/publish_holds.h"
#include "node/queues/logs/groups_owner.h"

namespace warren::broker {

/// The broker outlives this object.
class GroupsOwner final : public queue_logs::GroupsOwner {
 public:
  explicit GroupsOwner(Broker& broker) : broker_(broker) {}

  const metadata::Catalogue& catalogue() const override { return broker_.catalogue(); }
  WorkLine& work() override { return broker_.work(); }
  void apply_all(std::vector<metadata::Command> commands,
                 std::function<void(Result<void>)> done) override {
    broker_.apply_all(std::move(commands), std::move(done));
  }
  std::uint64_t policy_epoch() const override { return broker_.policy_epoch(); }
  std::string confirm_after(const metadata::QueueDef& def) const override {
    return effective_copies(def, broker_.policies_for(def)).confirm_after;
  }
  std::size_t min_confirm_discs(const metadata::QueueDef& def) const override {
    return effective_copies(def, broker_.policies_for(def)).min_confirm_discs;
  }
  void won(metadata::QueueUid uid, std::uint64_t term) override { broker_.queues().won(uid, term); }
  void deposed(metadata::QueueUid uid) override { broker_.queues().deposed(uid); }
  void on_fault(metadata::QueueUid uid, const std::string& cause) override {
    broker_.queues().faults().report(uid, cause);
  }
  bool is_contested() const override { return broker_.flow().fairness().is_contested(); }
  bool has_disc_alarm(std::uint64_t member) const override {
    const metadata::MemberDef* def = catalogue().find_member(member);
    return def != nullptr && broker_.alarms().is_set(def->name, "disk");
  }
  void copy_changed(metadata::QueueUid uid) override { broker_.alarms().holds().size_changed(uid); }

 private:
  Broker& broker_;
};

}  // namespace warren::broker
