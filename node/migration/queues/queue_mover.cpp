#include "node/migration/queues/queue_mover.h"

#include <algorithm>

#include "node/cluster_access/slice_loads.h"

namespace warren::migration {

namespace {

/// Each unit stands for a connection and about 5 MiB.
constexpr std::size_t kLaneBudget = 64;

}  // namespace

void QueueMover::tick() {
  if (context_.record.phase == Phase::rehearsing) return;
  if (!std::exchange(was_stopping_, context_.stopping) && context_.stopping) recount_all();
  follow_vhosts();
  for (auto& [key, poll] : polls_) poll.tick();
  recount_next();
  run_lanes();
  drop_vanished();
  store_totals();
  digest_.tick(polled_since());
}

Millis QueueMover::polled_since() const {
  Millis since = followed_;
  for (const auto& [key, poll] : polls_) since = std::min(since, poll.complete_since());
  return since;
}

void QueueMover::follow_vhosts() {
  const Estate& estate = *context_.estate;
  if (std::exchange(followed_, estate.asked_at) == estate.asked_at) return;
  std::erase_if(polls_,
                [&](const auto& poll) { return !estate.vhosts.contains(poll.first.first); });
  for (const std::string& vhost : estate.vhosts)
    for (const Side side : {Side::old, Side::here})
      polls_.try_emplace({vhost, side}, context_, side, vhost,
                         [this, side](const ObjectName& name, Sample sample) {
                           observe(side, name, std::move(sample));
                         });
}

void QueueMover::observe(Side side, const ObjectName& name, Sample sample) {
  const auto [at, is_new] = queues_.try_emplace(name, context_, name);
  QueueMove& queue = at->second;
  queue.tally.source = stored_.source();
  if (is_new && !stored_.other_sources().empty()) to_recount_.push_back(name);
  queue.observe(side, std::move(sample));
  if (!queue.needs_standing_lane())
    standing_.erase(name);
  else if (standing_.size() < kStandingLanesMax)
    standing_.insert(name);
  queue.allow_standing_lane(standing_.contains(name));
  if (queue.wants_lane() && is_waiting_.insert(name).second)
    queue.has_standing_lane() ? waiting_.push_front(name) : waiting_.push_back(name);
}

/// A deposed leader may have loaded messages after the first count.
void QueueMover::recount_all() {
  stored_.refresh();
  to_recount_.clear();
  if (stored_.other_sources().empty()) return;
  for (const auto& [name, queue] : queues_) to_recount_.push_back(name);
}

/// Each queue's log has the exact number of messages that a source has loaded.
void QueueMover::recount_next() {
  if (recounting_ || to_recount_.empty()) return;
  const ObjectName name = to_recount_.front();
  to_recount_.pop_front();
  const metadata::QueueDef* def = context_.env.catalogue().find_queue(name.vhost, name.name);
  if (def == nullptr) return;
  std::vector<SliceLoad> questions;
  for (const std::uint64_t source : stored_.other_sources())
    questions.push_back({def->uid, source, {}, false});
  recounting_ = true;
  load_slices(context_.env, std::move(questions),
              lifetime_.guard([this, name](const std::vector<Result<Loaded>>& answers) {
                recounting_ = false;
                std::uint64_t moved = 0;
                for (const Result<Loaded>& answer : answers) {
                  if (!answer) return to_recount_.push_back(name);
                  moved += answer->next - 1;
                }
                if (const auto queue = queues_.find(name); queue != queues_.end())
                  queue->second.tally.moved_by_others = moved;
                recount_next();
              }));
}

void QueueMover::run_lanes() {
  constexpr int kOpenedPerTick = 8;
  // The lanes that wait for the end of an alarm must leave room for those that lead outwards.
  const std::size_t budget = (context_.env.has_alarm() ? 2 : 1) * kLaneBudget + standing_.size();
  std::size_t used = 0;
  for (const auto& [queue, weight] : running_) used += weight;
  for (int opened = 0; !waiting_.empty() && used < budget && opened < kOpenedPerTick;
       waiting_.pop_front()) {
    is_waiting_.erase(waiting_.front());
    const auto queue = queues_.find(waiting_.front());
    if (queue == queues_.end() || !queue->second.wants_lane()) continue;
    wake(queue->first, queue->second);
    queue->second.open_lane();
    used += running_.emplace_back(&queue->second, queue->second.lane_weight()).second;
    ++opened;
  }
  const bool contested = !waiting_.empty() && used >= budget;
  std::erase_if(running_,
                [contested](const auto& lane) { return !lane.first->tick_lane(contested); });
}

void QueueMover::drop_vanished() {
  constexpr int kSweptPerTick = 200;
  const Estate& estate = *context_.estate;
  auto at = queues_.upper_bound(sweep_);
  for (int swept = 0; swept < kSweptPerTick && at != queues_.end(); ++swept) {
    sweep_ = at->first;
    const auto old = estate.queues.find(sweep_);
    const metadata::QueueDef* here = context_.env.catalogue().find_queue(sweep_.vhost, sweep_.name);
    if (at->second.has_lane() ||
        (old != estate.queues.end() &&
         (old->second.kind == QueueKind::ordinary || old->second.of_session)) ||
        (here != nullptr && estate.vhosts.contains(sweep_.vhost) &&
         is_migrated(*here, context_.record))) {
      ++at;
      continue;
    }
    wake(sweep_, at->second);
    awake_.erase(sweep_);
    standing_.erase(sweep_);
    deleted_ += at->second.tally.total();
    at = queues_.erase(at);
  }
  if (at == queues_.end()) sweep_ = {};
}

void QueueMover::wake(const ObjectName& name, QueueMove& queue) {
  if (!awake_.emplace(name, &queue).second) return;
  resting_.returned -= queue.tally.counts.returned;
  resting_.duplicates -= queue.tally.bound.duplicates();
}

void QueueMover::store_totals() {
  constexpr Millis kEveryMs = 1000;
  const bool is_final = context_.stopping && running_.empty();
  const bool is_urgent =
      is_final != is_final_stored_ || std::ranges::any_of(running_, [](const auto& lane) {
        return lane.first->tally.bound.waits();
      });
  if (stored_.is_storing() || (!is_urgent && context_.env.steady_ms() < store_at_)) return;
  store_at_ = context_.env.steady_ms() + kEveryMs;
  is_final_stored_ = false;
  Counts totals = deleted_;
  for (auto at = awake_.begin(); at != awake_.end();) {
    Tally& tally = at->second->tally;
    if (is_final) tally.bound.settle();
    const bool rests = !at->second->has_lane() && tally.bound.is_at_rest();
    (rests ? resting_ : totals) += {0, 0, tally.counts.returned, tally.bound.propose_ceiling()};
    at = rests ? awake_.erase(at) : std::next(at);
  }
  totals += resting_;
  stored_.store(totals, [this, is_final] {
    is_final_stored_ = is_final;
    for (const auto& [queue, weight] : running_) queue->tally.bound.note_ceiling_stored();
  });
}

void QueueMover::report(Report& report) const {
  if (context_.record.phase == Phase::rehearsing) return;
  report.totals += deleted_;
  report.totals += stored_.of_others();
  const bool recounts = recounting_ || !to_recount_.empty();
  if (context_.stopping && (recounts || !is_final_stored_)) ++report.busy;
  if (followed_ != context_.estate->asked_at || recounts) ++report.unchecked;
  for (const auto& [key, poll] : polls_)
    if (poll.complete_since() < report.since) ++report.unchecked;
  // The last check and the account must not rest on a digest that is some seconds old.
  if (digest_.is_ready() && !context_.stopping) return digest_.report(report);
  for (const auto& [name, queue] : queues_) queue.report(report);
}

void QueueMover::retry() {
  for (auto& [name, queue] : queues_) queue.retry();
}

const QueueMove* QueueMover::find(const ObjectName& queue) const {
  const auto found = queues_.find(queue);
  return found == queues_.end() ? nullptr : &found->second;
}

}  // namespace warren::migration
