#include "node/migration/queues/queue_mover.h"

#include <algorithm>
#include <array>

#include "node/cluster_access/slice_loads.h"

namespace warren::migration {

namespace {

/// The backlogs that move at once in each direction. Their broker reads a prefetch window of each.
constexpr std::size_t kBacklogBudget = 32;
/// The standing lanes of all virtual hosts. Each has a few KiB here, and a channel on the old
/// broker.
constexpr std::size_t kAllStandingLanesMax = 4 * kStandingLanesMax;

}  // namespace

void QueueMover::tick() {
  if (context_.record.phase == Phase::rehearsing) return;
  if (!std::exchange(was_stopping_, context_.stopping) && context_.stopping) recount_all();
  follow_vhosts();
  for (auto& [key, poll] : polls_) poll.tick();
  recount_next();
  std::erase_if(links_, [](const auto& links) { return links.second.use_count() == 1; });
  for (const auto& [vhost, links] : links_) links->tick();
  open_lanes();
  run_lanes();
  if (context_.record.phase == Phase::returning) context_.moved.clear();
  context_.moved.store();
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
  std::shared_ptr<LaneLinks>& links = links_[name.vhost];
  if (!links) links = std::make_shared<LaneLinks>(context_, name.vhost, budgets_);
  const auto [at, is_new] = queues_.try_emplace(name, context_, name, links);
  QueueMove& queue = at->second;
  queue.tally.source = stored_.source();
  if (is_new && !stored_.other_sources().empty()) to_recount_.push_back(name);
  const Sample& kept = queue.use().sample(side);
  const bool had_consumers = kept.consumers != 0;
  queue.observe(side, std::move(sample));
  // A consumer that comes or goes may be changing over.
  if (had_consumers != (kept.consumers != 0)) hurry(name, opposite(side));
  queue.review_standing(running_.size() < kAllStandingLanesMax);
  if (queue.lane() != nullptr) queue.steer_lane(shortage_);
  if (queue.wants_lane() && is_waiting_.insert(name).second) waiting_.push_back(name);
}

void QueueMover::hurry(const ObjectName& name, Side side) {
  if (const auto poll = polls_.find({name.vhost, side}); poll != polls_.end())
    poll->second.hurry(name.name);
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

/// A queue that has to wait does not hold up those that need less, or use another connection.
void QueueMover::open_lanes() {
  constexpr std::size_t kSeenPerTick = 100, kOpenedPerTick = 16, kOpeningMax = 64;
  constexpr Millis kOpensWithinMs = 3000;
  shortage_ = {};
  if (waiting_.empty()) return;
  std::array<std::size_t, 2> weights{};
  std::size_t opening = 0;
  for (const QueueMove* queue : running_) {
    const Lane& lane = *queue->lane();
    if (lane.is_resting() || !lane.error().empty()) continue;
    if (lane.is_opening() && lane.age_ms() < kOpensWithinMs) ++opening;
    if (lane.is_opening() || lane.held() != 0)
      weights.at(static_cast<std::size_t>(lane.from())) += queue->backlog_weight(lane.from());
  }
  const std::size_t most = std::min(kOpeningMax, opening + kOpenedPerTick);
  for (std::size_t n = std::min(kSeenPerTick, waiting_.size()); n > 0 && opening < most;
       --n, waiting_.pop_front()) {
    const auto found = queues_.find(waiting_.front());
    if (found != queues_.end())
      found->second.review_standing(running_.size() < kAllStandingLanesMax);
    if (found != queues_.end() && found->second.wants_lane()) {
      auto& [name, queue] = *found;
      const Side from = *queue.use().wanted_origin();
      std::size_t& used = weights.at(static_cast<std::size_t>(from));
      const bool fits_budget = used < kBacklogBudget || queue.backlog_weight(from) == 0;
      if (!fits_budget || !queue.has_free_channel()) {
        (fits_budget ? shortage_.of_channels : shortage_.of_budget) = true;
        waiting_.push_back(name);
        continue;
      }
      wake(name, queue);
      queue.open_lane();
      running_.push_back(&queue);
      used += queue.backlog_weight(from);
      ++opening;
    }
    is_waiting_.erase(waiting_.front());
  }
}

/// Deliveries and confirms drive the lanes, so a tick visits only some of them.
void QueueMover::run_lanes() {
  constexpr std::size_t kSteeredPerTick = 64, kTickedPerTick = 256;
  const auto next = [this](std::size_t& position) -> QueueMove& {
    position = (position + 1) % running_.size();
    return *running_[position];
  };
  for (std::size_t n = std::min(kSteeredPerTick, running_.size()); n > 0; --n) {
    QueueMove& queue = next(steered_);
    queue.steer_lane(shortage_);
    if (queue.lane()->is_resting()) queue.tick_lane();
  }
  for (std::size_t n = running_.size(), ticks = 0; n > 0 && ticks < kTickedPerTick; --n) {
    QueueMove& queue = next(ticked_);
    if (queue.lane() == nullptr || !queue.needs_every_tick()) continue;
    queue.tick_lane();
    ++ticks;
  }
  std::erase_if(running_, [this](const QueueMove* queue) {
    if (queue->lane() != nullptr) return false;
    for (const Side side : {Side::old, Side::here}) hurry(queue->use().name(), side);
    return true;
  });
}

void QueueMover::drop_vanished() {
  constexpr int kSweptPerTick = 200;
  const Estate& estate = *context_.estate;
  auto at = queues_.upper_bound(sweep_);
  for (int swept = 0; swept < kSweptPerTick && at != queues_.end(); ++swept) {
    sweep_ = at->first;
    const auto old = estate.queues.find(sweep_);
    const metadata::QueueDef* here = context_.env.catalogue().find_queue(sweep_.vhost, sweep_.name);
    if (at->second.lane() != nullptr ||
        (old != estate.queues.end() &&
         (old->second.kind == QueueKind::ordinary || old->second.of_session)) ||
        (here != nullptr && estate.vhosts.contains(sweep_.vhost) &&
         is_migrated(*here, context_.record))) {
      ++at;
      continue;
    }
    wake(sweep_, at->second);
    awake_.erase(sweep_);
    context_.moved.remove(sweep_, MovedQueues::Reason::used_here);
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
      is_final != is_final_stored_ || std::ranges::any_of(running_, [](const QueueMove* queue) {
        return queue->tally.bound.waits();
      });
  if (stored_.is_storing() || (!is_urgent && context_.env.steady_ms() < store_at_)) return;
  store_at_ = context_.env.steady_ms() + kEveryMs;
  is_final_stored_ = false;
  Counts totals = deleted_;
  for (auto at = awake_.begin(); at != awake_.end();) {
    Tally& tally = at->second->tally;
    if (is_final) tally.bound.settle();
    const bool rests = at->second->lane() == nullptr && tally.bound.is_at_rest();
    (rests ? resting_ : totals) += {0, 0, tally.counts.returned, tally.bound.propose_ceiling()};
    at = rests ? awake_.erase(at) : std::next(at);
  }
  totals += resting_;
  stored_.store(totals, [this, is_final] {
    is_final_stored_ = is_final;
    for (QueueMove* queue : running_) queue->tally.bound.note_ceiling_stored();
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
  for (const auto& [vhost, links] : links_) links->retry();
}

const QueueMove* QueueMover::find(const ObjectName& queue) const {
  const auto found = queues_.find(queue);
  return found == queues_.end() ? nullptr : &found->second;
}

}  // namespace warren::migration
