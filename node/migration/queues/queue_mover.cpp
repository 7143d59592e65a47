#include "node/migration/queues/queue_mover.h"

#include <algorithm>

#include "node/cluster_access/slice_loads.h"

namespace warren::migration {

namespace {

constexpr std::string_view kTotalsNote = "queues";
/// Each unit stands for a connection and about 3 MiB.
constexpr std::size_t kLaneBudget = 64;
constexpr std::size_t kSourcesMax = 64;

}  // namespace

QueueMover::QueueMover(Context& context)
    : context_(context), stored_(stored_note(context.env.catalogue(), kTotalsNote)) {
  for (const json::value& source : array_in(stored_, "sources"))
    sources_.push_back(source.to_number<std::uint64_t>());
  if (sources_.size() == kSourcesMax) sources_.erase(sources_.begin());
  sources_.push_back((context.env.random() >> 1) | 1);
  earlier_ = {0, number_in(stored_, "moved_into_deleted"), number_in(stored_, "returned"),
              number_in(stored_, "duplicates")};
}

void QueueMover::tick() {
  if (context_.record.phase == Phase::rehearsing) return;
  store_totals();
  if (!source_is_stored_) return;
  follow_vhosts();
  for (auto& [key, poll] : polls_) poll.tick();
  recount_next();
  run_lanes();
  drop_vanished();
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
  queue.tally.source = sources_.back();
  if (is_new && sources_.size() > 1) {
    queue.tally.repeats.note_take_over(kPrefetchMax);
    to_recount_.push_back(name);
  }
  // A broker that has crashed may have lost acknowledgements of a lane that has already ended.
  if (!sample.error.empty() && queue.sample(side).error.empty()) queue.tally.repeats.note_fault();
  queue.observe(side, std::move(sample));
  if (queue.wants_lane() && is_waiting_.insert(name).second) waiting_.push_back(name);
}

/// Each queue's log has the exact number of messages that a source has loaded.
void QueueMover::recount_next() {
  if (recounting_ || to_recount_.empty()) return;
  const ObjectName name = to_recount_.front();
  to_recount_.pop_front();
  const metadata::QueueDef* def = context_.env.catalogue().find_queue(name.vhost, name.name);
  if (def == nullptr) return;
  std::vector<SliceLoad> questions;
  for (std::size_t i = 0; i + 1 < sources_.size(); ++i)
    questions.push_back({def->uid, sources_[i], {}, false});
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
                  queue->second.tally.counts.moved += moved;
                recount_next();
              }));
}

void QueueMover::run_lanes() {
  constexpr int kOpenedPerTick = 8;
  std::size_t used = 0;
  for (const auto& [queue, weight] : running_) used += weight;
  for (int opened = 0; !waiting_.empty() && used < kLaneBudget && opened < kOpenedPerTick;
       waiting_.pop_front()) {
    is_waiting_.erase(waiting_.front());
    const auto queue = queues_.find(waiting_.front());
    if (queue == queues_.end() || !queue->second.wants_lane()) continue;
    queue->second.open_lane();
    used += running_.emplace_back(&queue->second, queue->second.lane_weight()).second;
    ++opened;
  }
  const bool contested = !waiting_.empty() && used >= kLaneBudget;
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
        (old != estate.queues.end() && old->second.kind == QueueKind::ordinary) ||
        (here != nullptr && estate.vhosts.contains(sweep_.vhost) &&
         is_migrated(*here, context_.record))) {
      ++at;
      continue;
    }
    earlier_ += at->second.tally.counts;
    at = queues_.erase(at);
  }
  if (at == queues_.end()) sweep_ = {};
}

void QueueMover::store_totals() {
  constexpr Millis kEveryMs = 1000;
  if (storing_ || context_.env.steady_ms() < store_at_) return;
  store_at_ = context_.env.steady_ms() + kEveryMs;
  Counts totals = earlier_;
  for (const auto& [name, queue] : queues_) totals += queue.tally.counts;
  json::object note{{"sources", json::array(sources_.begin(), sources_.end())},
                    {"moved_into_deleted", earlier_.moved},
                    {"returned", totals.returned},
                    {"duplicates", totals.duplicates}};
  if (note == stored_) return;
  storing_ = true;
  commit_all(context_.env, {put_note(kTotalsNote, note)},
             lifetime_.guard([this, note](const Result<void>& result) {
               storing_ = false;
               if (!result) return;
               stored_ = note;
               source_is_stored_ = true;
             }));
}

void QueueMover::report(Report& report) const {
  if (context_.record.phase == Phase::rehearsing) return;
  report.totals += earlier_;
  if (followed_ != context_.estate->asked_at || recounting_ || !to_recount_.empty())
    ++report.unchecked;
  for (const auto& [key, poll] : polls_)
    if (poll.complete_since() < report.since) ++report.unchecked;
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
