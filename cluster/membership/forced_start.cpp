#include "cluster/membership/forced_start.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::membership {

namespace {

constexpr Millis kForcedRoundMs = 900;  // between two rounds of questions
constexpr Millis kElectionsMs = 3'000;  // the wait before a node that was not forced asks

/// The operator has given up every disc node that the plan removes.
bool is_requested(const LocalState& self, const Recovery& plan) {
  return self.force_boot || std::ranges::all_of(plan.removed, [&](const auto& member) {
           return member.ram || std::ranges::count(self.forget, member.name) != 0;
         });
}

const char* request_name(const LocalState& self) {
  return self.force_boot || self.forget.empty() ? "force_boot" : "forget_cluster_node --offline";
}

}  // namespace

void ForcedStart::before_start(Done done) {
  if (!links_.env.state().force_boot || links_.env.state().alone()) return done(std::string());
  look_for_successor("", std::move(done));
}

/// `seen` names a node of the successor cluster that has answered earlier. This node must not found
/// a second successor while that node restarts.
void ForcedStart::look_for_successor(std::string seen, Done done) {
  OperationsEnv& env = links_.env;
  const auto again = [this, done](const std::string& node, const std::string& why) {
    links_.env.say_of_round("force_boot: this node waits to join the nodes that go on: " + why);
    links_.env.after(kForcedRoundMs, [this, node, done] {
      if (links_.operations.interrupted())
        return done(make_error(Errc::unavailable, "the start was interrupted"));
      look_for_successor(node, done);
    });
  };
  links_.operations.probe_members(
      [this, &env, seen = std::move(seen), done = std::move(done), again,
       cluster = env.state().cluster_id](const std::vector<PeerAnswer>& answers) {
        const bool follows = env.state().cluster_id != cluster;  // the successor lists this node
        if (follows || has_leader(env.state(), answers)) return done(std::string());
        const PeerAnswer* successor = find_successor(env.state(), answers);
        const auto claimant = std::ranges::find_if(answers, [](const PeerAnswer& answer) {
          return answer.view && answer.view->copy && answer.view->copy->claims;
        });
        // The claimant has not seen this node, which could otherwise give the old cluster a
        // majority in the meantime.
        if (successor == nullptr && claimant != answers.end())
          return again(seen, claimant->name + " is about to go on without this node");
        if (successor == nullptr)
          return seen.empty() ? done(std::string()) : again(seen, seen + " does not answer");
        if (!successor->view->app_running)
          return again(successor->name, "the broker on " + successor->name + " does not run");
        links_.operations.rejoin(
            successor->name, successor->view->cluster_id,
            [&env, done, again, name = successor->name](const Result<std::string>& joined) {
              if (!joined) return again(name, joined.error().text);
              env.warn(fmt::format(
                  "force_boot: {} went on without this node, which has joined it as a new member",
                  name));
              done(std::string());
            });
      });
}

void ForcedStart::tick(Millis now) {
  const LocalState& self = links_.env.state();
  const MetadataCopy own = links_.copy();
  if (!own.open || own.led || self.ram || self.alone() || self.taking_over) return reset();
  if (!leaderless_since_) leaderless_since_ = now;
  if (self.force_boot && !forced_since_) {
    forced_since_ = now;
    links_.env.say(fmt::format(
        "force_boot: this node waits {} ms for a majority (warren.force_boot_wait) before it goes "
        "on without the nodes that do not answer",
        wait_ms_));
  }
  const bool due = self.force_boot ? now - *forced_since_ >= wait_ms_ : !self.forget.empty();
  if (asking_ || now < next_round_ || (!due && now - *leaderless_since_ < kElectionsMs)) return;
  next_round_ = now + kForcedRoundMs;
  ask_members(due);
}

void ForcedStart::reset() {
  ++life_;
  leaderless_since_.reset();
  forced_since_.reset();
  asking_ = forces_ = claims_ = false;
}

MetadataCopy ForcedStart::report() const {
  MetadataCopy copy = links_.copy();
  copy.forces = forces_;
  copy.claims = claims_ || links_.env.state().taking_over;
  return copy;
}

void ForcedStart::ask_members(bool due) {
  asking_ = true;
  links_.operations.probe_members(
      [this, due, life = life_](const std::vector<PeerAnswer>& answers) {
        if (life != life_) return;
        asking_ = false;
        decide(due, answers);
      });
}

void ForcedStart::decide(bool due, const std::vector<PeerAnswer>& answers) {
  OperationsEnv& env = links_.env;
  const LocalState& self = env.state();
  const bool claimed = std::exchange(claims_, false);
  const MetadataCopy own = links_.copy();
  if (!own.open) return;
  const Recovery plan = plan_recovery(self, own, answers);
  if (plan.kind == Recovery::Kind::join) {
    forces_ = false;
    if (self.force_boot) links_.restart();
    return;
  }
  forces_ = due && is_requested(self, plan);
  if (!forces_ && !plan.forced_elsewhere) {
    if (!due) return;
    return env.say_of_round(
        "forget_cluster_node --offline: this node waits for a majority, because other disc nodes "
        "than the named ones do not answer either");
  }
  if (plan.kind != Recovery::Kind::take_over)
    return env.say_of_round(fmt::format("{}: {}", request_name(self), plan.text));
  if (claimed) return take_over(plan);
  claims_ = true;
  ask_members(due);
}

void ForcedStart::take_over(const Recovery& plan) {
  OperationsEnv& env = links_.env;
  const std::string request = request_name(env.state());
  if (auto put = env.put_state(taken_over(env.state(), env.new_id(), plan)); !put)
    return env.say_of_round(fmt::format("{}: {}", request, put.error().text));
  env.warn(fmt::format("{}: {}", request, plan.text));
  links_.restart();
}

}  // namespace warren::membership
