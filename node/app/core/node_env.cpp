#include "node/app/core/node_env.h"

#include <algorithm>
#include <utility>

#include "node/app/core/node_core.h"

namespace warren::server {

Millis NodeEnv::dead_for_ms(std::uint64_t member) const {
  const raft::NodeId node(member);
  const auto& peers = core_.group().replica().peers();
  return peers.suspected(node) ? std::max<Millis>(1, peers.silence_ms(node, steady_ms())) : 0;
}

bool NodeEnv::is_unlinked(std::uint64_t member) const {
  return core_.group().standings().of(member).has(membership::Reason::unlinked);
}

bool NodeEnv::disc_stalls(std::uint64_t member) const {
  const auto& stalls = core_.links().identity.disc_stalls;
  return stalls && stalls(member);
}

bool NodeEnv::is_stopping(std::uint64_t member) const {
  return core_.group().standings().of(member).has(membership::Reason::stopping);
}

bool NodeEnv::rests(std::uint64_t member) const {
  return is_stopping(member) ||
         core_.group().standings().of(member).has(membership::Reason::maintenance);
}

std::string NodeEnv::member_name(std::uint64_t member) const {
  const auto* found = core_.broker().catalogue().find_member(member);
  return found == nullptr ? std::string() : found->name;
}

std::uint64_t NodeEnv::used_elsewhere(std::string_view kind, std::string_view name) const {
  const auto& used = core_.links().identity.used_elsewhere;
  return used ? used(kind, name) : 0;
}

void NodeEnv::estimate_queue(std::uint64_t uid, const OnEstimate& done) {
  const auto& estimate = core_.links().identity.estimate_queue;
  if (!estimate) return done({});
  if (!estimates_.add(uid, done)) return;
  estimate(uid, [this, life = core_.life(), uid](const broker::QueueEstimate& counts) {
    if (life.expired()) return;
    in_slices("estimate", [this, answer_next = estimates_.end(uid, counts)] {
      want_turn();
      return answer_next();
    });
  });
}

bool NodeEnv::lacks_majority() const { return core_.group().without_majority_ms() > 0; }

bool NodeEnv::may_be_behind() const { return core_.group().may_be_behind(); }

void NodeEnv::catch_up(std::function<void(bool)> done) { core_.group().catch_up(std::move(done)); }

metadata::Freshness NodeEnv::freshness() const { return core_.group().gate().freshness(); }

void NodeEnv::await_freshness(std::function<void()> again) {
  core_.group().gate().await(std::move(again));
}

std::int64_t NodeEnv::steady_us() const { return core_.links().shell.steady_us(); }

Millis NodeEnv::running_ms() const { return core_.links().shell.running_ms(); }

void NodeEnv::random(std::span<char> into) { core_.links().shell.random(into); }

/// A queue can cause this call, and must not take a fault of the metadata for its own.
void NodeEnv::propose(std::vector<metadata::Command> commands,
                      std::function<void(std::vector<Result<void>>)> done,
                      const Requester& requester) noexcept {
  core_.placement().propose(std::move(commands), std::move(done), requester);
}

broker::QueueStores& NodeEnv::stores() { return core_.stack().stores(); }

void NodeEnv::in_slices(std::string_view cause, std::function<bool()> step) {
  core_.links().shell.run_in_slices(cause, [this, life = core_.life(), step = std::move(step)] {
    return !life.expired() && !core_.is_down() && step();
  });
}

Logger& NodeEnv::log() { return core_.links().log; }

}  // namespace warren::server
