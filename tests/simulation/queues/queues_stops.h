#pragma once
// A host of the queues' world, as the shipped VoteHandOver and lead_queues_alone see it.

#include <functional>
#include <utility>

#include "cluster/lifecycle/vote_hand_over.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/lone_survivor.h"
#include "tests/simulation/queues/queues.h"
#include "tests/simulation/whole_nodes/partial_node.h"

namespace warren::simulation {

/// It may be used until the host's process ends.
class Queues::Decisions final : public PartialNode {
 public:
  explicit Decisions(Queues::Host& host);

  lifecycle::VoteHandOver& vote_hand_over() { return vote_hand_over_; }

 private:
  void tell_members(Millis limit, std::function<void()> done);

  void after(Millis delay, std::function<void()> work) override;
  void want_turn() override { host_.turn_due = true; }
  Logger& log() const override { return host_.logger; }
  replica::ReplicaNode& replica() const override { return *host_.replica; }
  const membership::MemberTable& table() const override { return table_; }
  void rest() override;
  bool hand_leaders_over(const std::function<bool(NodeId)>& may_lead) override {
    return host_.groups->hand_leaders_over(may_lead);
  }
  std::size_t queue_votes_to_give() const override { return host_.groups->votes_to_give(); }
  bool is_logging_backlogs() const override {
    return host_.groups->members().backlogs().is_logging();
  }
  std::size_t dead_letters_under_way() const override {
    return host_.broker->queues().dead_letters().under_way();
  }
  Millis syncs_ms(int count) const override { return host_.groups->syncs_ms(count); }
  bool may_have_lost_its_vote(const metadata::QueueDef& queue, bool has_rested) const override {
    return queue_logs::may_have_lost_its_vote(queue, *replica().core(queue.uid), has_rested);
  }

  Queues::Host& host_;
  membership::MemberTable table_;
  lifecycle::VoteHandOver vote_hand_over_{*this, std::bind_front(&Decisions::tell_members, this)};
};

}  // namespace warren::simulation
