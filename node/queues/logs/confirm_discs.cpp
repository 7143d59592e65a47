#include "node/queues/logs/confirm_discs.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "cluster/raft/mutant.h"
#include "cluster/replica/health/health_monitor.h"
#include "node/queues/logs/all_copies.h"

namespace warren::queue_logs {

using metadata::QueueUid;

namespace {

/// A confirm always waits for the majority. It also waits for two discs, or `least` if that is
/// more, provided that so many replicas are in sync.
std::size_t discs_to_await(const raft::Config& config, std::size_t in_sync, std::size_t least) {
  return std::max(discs_of_majority(config), std::min(in_sync, std::max<std::size_t>(least, 2)));
}

bool is_out_for_its_disc(const ConfirmDiscs::Links& links, raft::NodeId node, Millis limit_ms) {
  if (!links.replica.health().has_failed_disc(node, limit_ms)) return false;
  const auto* member = links.owner.catalogue().find_member(node.value);
  return member != nullptr && !member->out_marks.empty();
}

}  // namespace

void ConfirmDiscs::lead(QueueUid uid) {
  end(uid);
  constexpr raft::Index kEmptyLog = 4;  // the entries of the group's founding and first elections
  Led& led = led_[uid];
  led.since = links_.clock.steady_ms();
  const raft::Core* core = links_.replica.core(uid);
  led.is_new = core != nullptr && core->config().single() && core->log().last_index() <= kEmptyLog;
  look_at(uid);
}

void ConfirmDiscs::end(QueueUid uid) {
  const auto ended = led_.extract(uid);
  if (ended.empty()) return;
  awaited_.erase(uid);
  watched_.erase(uid);
  note(ended.mapped(), false);
  for (const Waiting& waiting : ended.mapped().waiting) {
    waiting.batch->lost = true;
    waiting.batch->answered();
  }
}

void ConfirmDiscs::look_at(QueueUid uid) {
  if (led_.contains(uid)) watched_.insert(uid);
}

ConfirmDiscs::Led* ConfirmDiscs::find(QueueUid uid) {
  const auto found = led_.find(uid);
  if (found == led_.end()) return nullptr;
  Led& led = found->second;
  if (led.policy_epoch == links_.owner.policy_epoch()) return &led;
  const auto* def = links_.owner.catalogue().find_queue(uid);
  if (def == nullptr) return &led;
  led.policy_epoch = links_.owner.policy_epoch();
  const std::string after = links_.owner.confirm_after(*def);
  led.all_copies = after.empty() ? options_.all_copies : after == "all-disc";
  std::size_t least = links_.owner.min_confirm_discs(*def);
  if (least == 0 && options_.least_discs > 1)
    least = std::min(options_.least_discs, links_.wanted_copies(*def));
  led.least = static_cast<std::uint8_t>(std::clamp<std::size_t>(least, 1, raft::kMaxMembers));
  return &led;
}

const raft::Core* ConfirmDiscs::leading_core(QueueUid uid) const {
  const raft::Core* core = links_.replica.core(uid);
  return core != nullptr && core->role() == raft::Role::leader ? core : nullptr;
}

/// A queue that has just been declared gets its other copies within a moment, if there are nodes
/// for them. Its first publishes wait for those copies instead of being refused.
bool ConfirmDiscs::expects_copies(QueueUid uid, const Led& led, std::size_t least) const {
  if (links_.clock.steady_ms() - led.since >= options_.patience_ms) return false;
  const auto& catalogue = links_.owner.catalogue();
  const auto* def = catalogue.find_queue(uid);
  if (def == nullptr || links_.wanted_copies(*def) < least) return false;
  const auto running = std::ranges::count_if(catalogue.members(), [this](const auto& member) {
    return member.second.holds_copies() && links_.connected(raft::NodeId(member.first));
  });
  return static_cast<std::size_t>(running) >= least;
}

/// Whether a publish to a new queue, which has waited for so long, still waits for a second
/// replica. It does while a node runs that has this replica or can be given it.
bool ConfirmDiscs::awaits_second_copy(QueueUid uid, const raft::Core& leader, Millis waited) const {
  const auto& catalogue = links_.owner.catalogue();
  const auto* def = catalogue.find_queue(uid);
  return def != nullptr && std::ranges::any_of(catalogue.members(), [&](const auto& member) {
           const raft::NodeId node(member.first);
           return node != leader.self() && member.second.holds_copies() &&
                  (def->replicas.size() < 2 || def->has_copy(member.first)) &&
                  links_.connected(node) && waited < patience_with(node);
         });
}

bool ConfirmDiscs::takes(QueueUid uid, const broker::PublishBatch& batch,
                         std::span<const broker::RecordRef> records) {
  Led* const led = find(uid);
  if (led == nullptr || led->least == 1 || batch.is_unconfirmed) return true;
  const raft::Core* core = leading_core(uid);
  if (core == nullptr) return true;  // The next leader decides.
  const std::size_t in_sync = led->copies.count(*core, links_.connected);
  // No publisher would send a refused dead letter again.
  return discs_to_await(core->config(), in_sync, led->least) >= led->least ||
         (!records.empty() && AllCopies::are_dead(batch, records)) ||
         expects_copies(uid, *led, led->least);
}

void ConfirmDiscs::add(QueueUid uid, broker::LogIndex index, broker::PublishBatch& batch,
                       std::span<const broker::RecordRef> records) {
  Led* const led = find(uid);
  const raft::Core* core = links_.replica.core(uid);
  if (led == nullptr || core == nullptr) return;
  const std::size_t least = led->least > 1 && !AllCopies::are_dead(batch, records) ? led->least : 1;
  const raft::Config& config = core->config();
  if (led->is_new && led->waiting.empty())
    led->is_new = awaits_second_copy(uid, *core, 0) &&
                  links_.wanted_copies(*links_.owner.catalogue().find_queue(uid)) > 1;
  if (least == 1 && ((config.single() && !led->is_new) || WARREN_MUTANT(66))) return;
  // Two voters may become one before the entry is committed; three or more cannot.
  if (least <= 2 && config.voters.size() > 2) return;
  batch.expect();
  Waiting& waiting = led->waiting.emplace_back(
      Waiting{index, links_.clock.steady_ms(), least, broker::PublishBatchRef(&batch), {}});
  if (least > 1)
    for (const broker::RecordRef& record : records) waiting.records.push_back(record.number);
  awaited_.insert(uid);
}

/// A node that is stopping, or whose disc has already stalled for longer than `patience_ms`, gets
/// only a brief wait. Otherwise each of a thousand queues would wait the full time for it. The same
/// holds for a failed disc whose node the witness has recorded as out of sync.
Millis ConfirmDiscs::patience_with(raft::NodeId node) const {
  constexpr Millis kBrief = 100;
  const bool hopeless = is_out_for_its_disc(links_, node, options_.failed_disc_ms) ||
                        (links_.stops && links_.stops(node)) ||
                        links_.replica.peers().disc_ms(node) >= options_.patience_ms - kBrief;
  return hopeless ? std::min(kBrief, options_.patience_ms) : options_.patience_ms;
}

void ConfirmDiscs::take_answered(QueueUid uid, Led& led,
                                 std::vector<broker::PublishBatchRef>& done) {
  const raft::Core* core = leading_core(uid);
  if (core == nullptr) return;  // end() follows.
  std::size_t in_sync = led.copies.count(*core, links_.connected);
  if (led.is_new && !led.waiting.empty()) {
    const Waiting& first = led.waiting.front();
    if (in_sync < 2 || index_on_discs(*core, 2) < first.index) {
      if (awaits_second_copy(uid, *core, links_.clock.steady_ms() - first.since)) return;
    }
    led.is_new = false;
  }
  const auto is_stored = [&](const Waiting& waiting) {
    const std::size_t discs = discs_to_await(core->config(), in_sync, waiting.least);
    return index_on_discs(*core, std::max(discs, waiting.least)) >= waiting.index;
  };
  auto at = led.waiting.begin();
  for (; at != led.waiting.end(); ++at) {
    if (!is_stored(*at)) {
      const Millis waited = links_.clock.steady_ms() - at->since;
      led.copies.give_up(*core, at->index,
                         [&](raft::NodeId node) { return waited >= patience_with(node); });
      in_sync = led.copies.count(*core, links_.connected);
    }
    if (!is_stored(*at)) {
      if (discs_to_await(core->config(), in_sync, at->least) >= at->least ||
          expects_copies(uid, led, at->least))
        break;
      using broker::RefusalReason;
      const RefusalReason reason =
          at->batch->is_unconfirmed ? RefusalReason::unconfirmable : RefusalReason::outage;
      for (const std::uint32_t number : at->records) at->batch->reject(number, uid, reason);
    }
    done.push_back(std::move(at->batch));
  }
  led.waiting.erase(led.waiting.begin(), at);
}

void ConfirmDiscs::answer() {
  constexpr std::size_t kKept = 4;            // Idle queues are many.
  std::vector<broker::PublishBatchRef> done;  // A confirmed publisher may publish again at once.
  constexpr std::size_t kHurriedPerTurn = 32;
  std::vector<QueueUid> hurried;
  for (auto at = awaited_.begin(); at != awaited_.end();) {
    Led& led = led_.at(*at);
    take_answered(*at, led, done);
    if (led.is_new && links_.hurry && hurried.size() < kHurriedPerTurn)
      if (const raft::Core* core = leading_core(*at); core != nullptr && core->config().single())
        hurried.push_back(*at);
    if (led.waiting.empty() && led.waiting.capacity() > kKept) led.waiting.shrink_to_fit();
    at = led.waiting.empty() ? awaited_.erase(at) : std::next(at);
  }
  for (const QueueUid uid : hurried) links_.hurry(uid);
  for (const broker::PublishBatchRef& batch : done) batch->answered();
}

void ConfirmDiscs::note(Led& led, bool on_one_disc) {
  if (std::exchange(led.on_one_disc, on_one_disc) == on_one_disc) return;
  on_one_disc ? ++on_one_disc_ : --on_one_disc_;
}

std::optional<QueueDiscs> ConfirmDiscs::discs_of(QueueUid uid) {
  Led* const led = find(uid);
  const raft::Core* core = leading_core(uid);
  const auto* def = links_.owner.catalogue().find_queue(uid);
  if (led == nullptr || core == nullptr || def == nullptr) return std::nullopt;
  QueueDiscs out{discs_of_majority(core->config()), led->least};
  if (out.discs < std::max<std::size_t>(out.least, 2))
    out.discs =
        discs_to_await(core->config(), led->copies.count(*core, links_.connected), out.least);
  if (led->all_copies && out.discs >= out.least)
    out.discs = std::max(out.discs, def->replicas.size());
  out.on_one_disc = out.discs == 1 && def->replicas.size() > 1;
  note(*led, out.on_one_disc);
  return out;
}

void ConfirmDiscs::tick() {
  constexpr std::size_t kLooks = 100;
  for (std::size_t n = std::min(kLooks, watched_.size()); n > 0; --n) {
    auto at = watched_.upper_bound(watched_to_);
    if (at == watched_.end()) at = watched_.begin();
    watched_to_ = *at;
    if (!discs_of(watched_to_)) continue;  // end() follows.
    const raft::Config& config = leading_core(watched_to_)->config();
    const auto* def = links_.owner.catalogue().find_queue(watched_to_);
    if (config.voters.size() > 1 || def->replicas.size() < 2) watched_.erase(at);
  }
}

}  // namespace warren::queue_logs
