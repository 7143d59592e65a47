#include "tests/simulation/queues/queue_digests.h"

#include "node/queues/logs/content_comparison.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/state_comparison.h"
#include "node/queues/queue/log_codec.h"

namespace warren::simulation {

using queue_logs::CopyVerdict;

bool Queues::Digests::spoil_a_follower() {
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}}) {
    const Host* leader = all_.leader_of(uid);
    if (leader == nullptr) continue;
    const std::vector<NodeId>& voters = leader->replica->core(uid)->config().voters;
    if (voters.size() < 3) continue;
    const NodeId follower = voters.front() == leader->id ? voters.back() : voters.front();
    spoiled_ = all_.host_of(follower);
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

/// One life of a host. Its peers answer a moment later, when busy copies have moved on.
class Queues::Digests::Comparer final : public queue_logs::ComparisonHost,
                                        public std::enable_shared_from_this<Comparer> {
 public:
  Comparer(Queues& all, Host& host) : all_(all), host_(host), life_(host.life) {}

  bool is_running() override { return host_.up() && host_.life == life_; }
  NodeId self() override { return host_.id; }
  const replica::ReplicaNode& replica() override { return *host_.replica; }
  const metadata::QueueDef* queue(QueueUid uid) override {
    return host_.broker->catalogue().find_queue(uid);
  }
  queue_logs::CopyMachine* copy(QueueUid uid) override {
    return queue(uid) == nullptr ? nullptr : queue_logs::sound_copy(*host_.replica, uid);
  }
  QueueUid next_copy(QueueUid after) override {
    const auto next = host_.replica->groups(after, 1);
    return next.empty() ? 0 : next.front();
  }
  const std::set<QueueUid>& uncompared() override { return host_.groups->changes().uncompared; }
  /// The clients of this scene send no large messages.
  std::uint64_t large_digest(QueueUid, raft::Index) override { return 0; }
  std::int64_t processor_us() override { return 0; }

  std::set<std::uint64_t> peers() override {
    std::set<std::uint64_t> peers;
    for (const auto& other : all_.hosts_)
      if (host_.replica->peers().answers(other->id)) peers.insert(other->id.value);
    return peers;
  }

  void after(Millis ms, std::function<void()> then) override {
    all_.world_.after(ms * 1'000 + 1, [self = shared_from_this(), then = std::move(then)] {
      if (!self->is_running()) return;
      self->all_.on(self->host_, [self, then] {
        if (self->is_running()) then();
      });
    });
  }

  void ask(std::uint64_t peer, const queue_logs::DigestRequest& request, Answer done) override {
    const auto once =
        [done = std::make_shared<Answer>(std::move(done))](const queue_logs::NumberLists& lists) {
          if (*done) std::exchange(*done, nullptr)(lists);
        };
    after(2'000, [once] { once({}); });
    Host& other = *all_.host_of(NodeId(peer));
    if (!other.up() || all_.network_.cut(other.slot, host_.slot)) return;
    const Millis way = all_.network_.distance_us / 1'000 + all_.world_.prng.between(0, 5);
    const auto there = std::make_shared<Comparer>(all_, other);
    const auto reply = [self = shared_from_this(), once, way](queue_logs::NumberLists lists) {
      self->after(way, std::bind_front(once, std::move(lists)));
    };
    there->after(way, [there, request, reply] { answer_digest_request(there, request, reply); });
  }

 private:
  Queues& all_;
  Host& host_;
  const std::uint64_t life_;
};

struct Queues::Digests::Running {
  std::shared_ptr<Comparer> host;
  std::optional<queue_logs::StateComparison> states;
  std::optional<queue_logs::ContentComparison> contents;
};

void Queues::Digests::start_comparisons() {
  constexpr Millis kIntervalMs = 500;
  all_.world_.after(200'000, [this] { start_comparisons(); });
  for (const auto& host : all_.hosts_) {
    std::shared_ptr<Running>& running = running_[host->slot];
    if (!host->up() || (running && running->host->is_running())) continue;
    running = std::make_shared<Running>();
    running->host = std::make_shared<Comparer>(all_, *host);
    const auto on_state = [this, &here = *host](const metadata::QueueDef& def,
                                                CopyVerdict verdict) {
      on_different_state(here, def.uid, verdict);
    };
    const auto on_entry = [id = host->id](const metadata::QueueDef& def, CopyVerdict,
                                          queue_logs::ContentCursor entry) {
      throw Violation{"sound-copies-agree",
                      fmt::format("entry {} of q{} on n{} differs from another", entry.index,
                                  def.uid, id.value)};
    };
    running->states.emplace(
        running->host, kIntervalMs,
        queue_logs::StateComparison::Links{[](std::size_t) {}, on_state, [] { return false; }});
    running->contents.emplace(running->host, kIntervalMs, on_entry);
  }
}

void Queues::Digests::on_different_state(const Host& host, QueueUid uid, CopyVerdict verdict) {
  const bool has_spoiled_copy = uid == uid_ && stage_ != Stage::armed;
  if (!has_spoiled_copy || (verdict == CopyVerdict::outvoted && &host != spoiled_))
    throw Violation{
        "sound-copies-agree",
        fmt::format("the digest of q{} on n{} differs from another", uid, host.id.value)};
  if (verdict != CopyVerdict::outvoted || stage_ != Stage::differs) return;
  stage_ = Stage::outvoted;
  all_.world_.after(1, [this] { rebuild(); });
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
