#pragma once
// Presents the parts of an app to the decisions of cluster/lifecycle. It forwards calls and decides
// nothing. Owner: NodeCore.

#include <functional>
#include <utility>
#include <vector>

#include "cluster/lifecycle/member.h"
#include "node/app/maintenance.h"
#include "node/app/metadata_group.h"
#include "node/broker/broker.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/lone_survivor.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::server {

class AppMember final : public lifecycle::Member {
 public:
  struct Links {
    MetadataGroup& group;
    broker::Broker& broker;
    queue_logs::QueueGroups& queues;
    Maintenance& maintenance;
    std::function<bool()> has_disc_alarm;
    std::function<void(raft::NodeId, bool process_ended)> on_node_down;
  };

  explicit AppMember(Links links) : links_(std::move(links)) {}

  raft::NodeId self() const override { return links_.group.self(); }
  const metadata::Catalogue& catalogue() const override { return links_.broker.catalogue(); }
  replica::ReplicaNode& replica() const override { return links_.group.replica(); }
  replica::RollbackGuard& guard() const override { return links_.group.guard(); }
  const membership::MemberTable& table() const override { return links_.group.table(); }

  void apply(const metadata::Command& command, lifecycle::Completion done) override {
    links_.broker.apply(command, std::move(done));
  }
  void apply_all(std::vector<metadata::Command> commands, lifecycle::Completion done) override {
    links_.broker.apply_all(std::move(commands), std::move(done));
  }
  Result<void> change_config(const raft::Config& target) override {
    return links_.group.change_config(target);
  }
  Millis without_majority_ms() const override { return links_.group.without_majority_ms(); }

  void rest() override { links_.maintenance.rest(); }
  bool has_disc_alarm() const override { return links_.has_disc_alarm(); }

  void members_changed() override { links_.queues.members_changed(); }
  bool hand_leaders_over(const std::function<bool(raft::NodeId)>& may_lead) override {
    return links_.queues.hand_leaders_over(may_lead);
  }
  std::size_t queue_votes_to_give() const override { return links_.queues.votes_to_give(); }
  std::size_t copies_to_fill() const override { return links_.queues.members().copies_to_fill(); }
  bool is_logging_backlogs() const override {
    return links_.queues.members().backlogs().is_logging();
  }
  raft::NodeId leader_of(metadata::QueueUid queue) const override {
    return raft::NodeId(links_.broker.queues().leader_of(queue));
  }
  std::size_t dead_letters_under_way() const override {
    return links_.broker.queues().sender().under_way();
  }
  Millis syncs_ms(int count) const override { return links_.queues.syncs_ms(count); }
  bool may_have_lost_its_vote(const metadata::QueueDef& queue, bool has_rested) const override {
    return queue_logs::may_have_lost_its_vote(queue, *replica().core(queue.uid), has_rested);
  }

  std::uint64_t incarnation_of(raft::NodeId peer) const override {
    return links_.group.incarnation_of(peer);
  }
  bool broker_answers(raft::NodeId peer) const override {
    return links_.broker.pipes().answers(peer.value);
  }
  void on_node_down(raft::NodeId peer, bool process_ended) override {
    links_.on_node_down(peer, process_ended);
  }

 private:
  Links links_;
};

}  // namespace warren::server
