#include "tests/simulation/queue_digests.h"

#include "node/queues/logs/group_members.h"
#include "node/queues/queue/log_codec.h"
#include "tests/simulation/queues_machine.h"

namespace warren::simulation {

using queue_logs::CopyVerdict;
using queue_logs::StateDigest;

bool Queues::Digests::spoil_a_follower() {
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}}) {
    const Host* leader = all_.leader_of(uid);
    if (leader == nullptr) continue;
    const std::vector<NodeId>& voters = leader->replica->core(uid)->config().voters;
    if (voters.size() < 3) continue;
    const NodeId follower = voters.front() == leader->id ? voters.back() : voters.front();
    spoiled_ = all_.hosts_[static_cast<std::size_t>(slot_of(follower))].get();
    uid_ = uid;
    stage_ = Stage::armed;
    return true;
  }
  return false;
}

bool Queues::Digests::drops(const Host& host, QueueUid uid, std::string_view record) {
  if (stage_ != Stage::armed || &host != spoiled_ || uid != uid_) return false;
  const auto kind = broker::codec::kind_of(record);
  if (!kind || *kind != broker::codec::Kind::remove) return false;
  all_.world_.trace("n{} drops a removal of q{}", host.id.value, uid);
  stage_ = Stage::differs;
  return true;
}

std::string Queues::Digests::pending() const {
  if (stage_ == Stage::sound || stage_ == Stage::armed) return "";
  const raft::Core* core = spoiled_->up() ? spoiled_->replica->core(uid_) : nullptr;
  if (stage_ == Stage::renewed && core != nullptr && core->config().is_voter(spoiled_->id))
    return "";
  return fmt::format("the copy of q{} on n{}, which dropped a removal, is not {}", uid_,
                     spoiled_->id.value, stage_ == Stage::differs ? "outvoted" : "rebuilt");
}

std::vector<StateDigest> Queues::Digests::digests_on(const Host& host, QueueUid uid) {
  const raft::Core* core = host.awake() ? host.replica->core(uid) : nullptr;
  if (core == nullptr) return {};
  return queue_logs::digests_of(*core,
                                static_cast<WatchedMachine*>(host.replica->machine(uid))->copy());
}

/// One host asks the others. They answer a moment later, when busy copies have moved on.
void Queues::Digests::pass() {
  all_.world_.after(200'000, [this] { pass(); });
  const Host& host = *all_.hosts_[all_.world_.prng.below(all_.hosts_.size())];
  const Micros way = all_.network_.distance_us + all_.world_.prng.between(300, 5'000);
  for (const QueueUid uid : all_.all_groups())
    if (auto own = digests_on(host, uid); !own.empty())
      all_.world_.after(way, [this, &host, life = host.life, uid, own = std::move(own)] {
        if (life == host.life) compare(host, uid, own);
      });
}

void Queues::Digests::compare(const Host& host, QueueUid uid, const std::vector<StateDigest>& own) {
  const auto* def = host.broker->catalogue().find_queue(uid);
  if (def == nullptr || !def->has_copy(host.id.value)) return;
  std::vector<std::vector<StateDigest>> theirs;
  for (const auto& other : all_.hosts_)
    if (other.get() != &host && def->has_copy(other->id.value) &&
        !all_.network_.cut(other->slot, host.slot))
      theirs.push_back(digests_on(*other, uid));
  const CopyVerdict verdict = queue_logs::judge_copy(own, theirs, def->replicas.size());
  if (verdict == CopyVerdict::unknown || verdict == CopyVerdict::agrees) return;
  const bool has_spoiled_copy = uid == uid_ && stage_ != Stage::armed;
  if (!has_spoiled_copy || (verdict == CopyVerdict::outvoted && &host != spoiled_))
    throw Violation{"sound-copies-agree",
                    fmt::format("the digest of q{} on n{} differs from another at {} or before",
                                uid, host.id.value, own.front().index)};
  if (verdict != CopyVerdict::outvoted || stage_ != Stage::differs) return;
  stage_ = Stage::outvoted;
  rebuild();
}

/// The group first agrees to go on without the copy.
void Queues::Digests::rebuild() {
  Host* leader = all_.leader_of(uid_);
  if (leader == nullptr || !leader->groups->members().set_aside(uid_, spoiled_->id))
    return all_.world_.after(100'000, [this] { rebuild(); });
  all_.world_.trace("n{} rebuilds its outvoted copy of q{}", spoiled_->id.value, uid_);
  all_.on(*spoiled_, [this] { spoiled_->groups->renew_copy(uid_); });
  stage_ = Stage::renewed;
  ++all_.outvoted_;
}

}  // namespace warren::simulation
