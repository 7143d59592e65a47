#include "cluster/membership/rejoin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace warren::membership {

namespace {

constexpr Millis kRejoinRetryMs = 1'000;
constexpr Millis kRemovalCheckMs = 3'000;

bool is_temporary_failure(const Error& error) {
  return error.code == Errc::unavailable || error.code == Errc::timeout;
}

/// Returns a member that knows of this node's removal, or "" if none does or if they disagree. The
/// list of a member without a leader may be outdated.
std::string member_that_reports_removal(const LocalState& self,
                                        const std::vector<PeerAnswer>& answers) {
  std::string name;
  for (const PeerAnswer& answer : answers) {
    const auto& view = answer.view;
    if (!view || view->cluster_id != self.cluster_id || !view->app_running || !view->led) continue;
    if (std::ranges::count(view->members, self.node_id, &metadata::MemberDef::node_id) != 0)
      return "";
    name = answer.name;
  }
  return name;
}

Error cannot_rebuild(const Error& damage, const Error& obstacle, const std::string& self_name) {
  return make_error(
      damage.code,
      fmt::format("{}. It cannot be rebuilt from the other members at the moment: {}. Start this "
                  "node again when the other members can help. To give up the data stored only "
                  "here, type 'rabbitmqctl force_reset' while it is stopped, then 'rabbitmqctl "
                  "forget_cluster_node {}' on another member, and join again",
                  damage.text, obstacle.text, self_name));
}

}  // namespace

/// An interrupted change of the node's type is left to the operator, who repeats the command.
std::string Rejoin::member_to_return_through(const std::vector<PeerAnswer>& answers) const {
  const LocalState& self = env_.state();
  std::string name = member_that_reports_removal(self, answers);
  if (name.empty() || may_return() || self.force_boot) return name;
  const auto is_successor = [&self](const metadata::MemberDef& member) {
    return member.node_id == self.joining_as && member.ram == self.ram &&
           member.witness == self.witness;
  };
  const NodeView& view = *std::ranges::find(answers, name, &PeerAnswer::name)->view;
  return std::ranges::any_of(view.members, is_successor) ? name : "";
}

void Rejoin::after_damage(const Error& damage, const Finished& done) {
  env_.warn("the store cannot be used; this node tries to join again as a new member: " +
            damage.text);
  try_rebuild(damage, done);
}

void Rejoin::try_rebuild(const Error& damage, const Finished& done) {
  operations_.rebuild([=, this](const Result<std::string>& rebuilt) {
    if (rebuilt) return done({});
    if (!is_temporary_failure(rebuilt.error()))
      return done(cannot_rebuild(damage, rebuilt.error(), env_.self_name()));
    env_.say_of_round(
        "this node's store is damaged, and the node waits for the other members to rebuild it: " +
        rebuilt.error().text);
    const auto wait = [=, this] { retry([=, this] { try_rebuild(damage, done); }, done); };
    // The cluster may have replaced this node although the answer was lost.
    if (rebuilt.error().code == Errc::timeout) return wait();
    operations_.check_membership([=, this](const Result<std::string>& known) {
      if (known || known.error().code != Errc::conflict) return wait();
      after_refusal(cannot_rebuild(damage, known.error(), env_.self_name()), done);
    });
  });
}

void Rejoin::after_refusal(const Error& refusal, const Finished& done) {
  const bool is_wanted = may_return() || awaits_admission() || env_.state().force_boot;
  if (!is_wanted || operations_.busy()) return done(refusal);
  operations_.probe_members([=, this](const std::vector<PeerAnswer>& answers) {
    const std::string member = member_to_return_through(answers);
    if (member.empty() || operations_.interrupted()) return done(refusal);
    env_.say_of_round("this node was removed from its cluster, and joins it again as a new member");
    const auto joined = [=, this](const Result<std::string>& result) {
      if (result) return done({});
      if (!is_temporary_failure(result.error())) return done(result.error());
      env_.say_of_round(member + " cannot admit this node yet: " + result.error().text);
      retry([=, this] { after_refusal(refusal, done); }, done);
    };
    operations_.rejoin(member, env_.state().cluster_id, joined, Operations::Cause::removal);
  });
}

/// An operator may stop or reset the node while it waits.
void Rejoin::retry(const std::function<void()>& attempt, const Finished& done) {
  env_.after(kRejoinRetryMs, [=, this, node_id = env_.state().node_id] {
    if (operations_.interrupted())
      return done(make_error(Errc::unavailable, "the start was interrupted"));
    if (operations_.busy() || env_.state().node_id != node_id)
      return done(make_error(Errc::conflict, "a change of the membership has ended the start"));
    attempt();
  });
}

void Rejoin::tick(Millis now, bool hears_leader, bool expects_removal,
                  const std::function<void()>& restart) {
  if ((!expects_removal && !may_return() && !awaits_admission()) || hears_leader ||
      operations_.busy()) {
    ask_at_ = 0;
    return;
  }
  if (ask_at_ == 0) ask_at_ = now + kRemovalCheckMs;
  if (now < ask_at_ || std::exchange(asking_, true)) return;
  operations_.probe_members([this, restart, expects_removal, run = env_.state().incarnation](
                                const std::vector<PeerAnswer>& answers) {
    asking_ = false;
    if (std::exchange(ask_at_, 0) == 0 || env_.state().incarnation != run) return;
    const std::string member = expects_removal ? member_that_reports_removal(env_.state(), answers)
                                               : member_to_return_through(answers);
    if (member.empty() || operations_.busy()) return;
    env_.warn(member + " reports that this node was removed; the broker starts again");
    restart();
  });
}

}  // namespace warren::membership
