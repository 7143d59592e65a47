#include "node/stats/queue_samples.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <type_traits>

#include "node/stats/figures.h"

namespace warren::server {

namespace {

constexpr std::size_t kStep = 8;          // queues sampled between two reads of the clock
constexpr std::size_t kTrackStep = 64;    // idle tracks are cheaper
constexpr std::size_t kIdleKinds = 16;    // idle queues differ in little but their Raft terms
constexpr std::uint64_t kTrimEvery = 12;  // rounds between trims of idle queues' old samples

const QueueSample kNothing{};

/// Updates a sum after one of its parts has changed from `from` to `to`.
template <class Figures>
void add_change(Figures& sum, const Figures& from, const Figures& to) {
  static_assert(std::is_trivially_copyable_v<Figures>);
  using All = std::array<std::uint64_t, sizeof(Figures) / sizeof(std::uint64_t)>;
  auto all = std::bit_cast<All>(sum);
  const auto before = std::bit_cast<All>(from), now = std::bit_cast<All>(to);
  for (std::size_t i = 0; i < all.size(); ++i) all[i] += now[i] - before[i];
  sum = std::bit_cast<Figures>(all);
}

/// Estimates the earlier values of a queue that has appeared since the last sample. A new queue had
/// no messages; a queue that another node led already had its messages.
QueueValues before_all(const QueueValues& now) {
  using Q = QueueColumns;
  const std::int64_t left =
      now[Q::ack] + now[Q::deliver_no_ack] + now[Q::get_no_ack] + now[Q::died];
  QueueValues then{};
  then[Q::ready] = then[Q::messages] =
      std::max<std::int64_t>(0, now[Q::messages] + left - now[Q::publish]);
  return then;
}

bool consumed(const QueueSample& look) { return look.figures.consumers > 0; }
bool kept_up(const QueueSample& look) { return consumed(look) && look.figures.ready == 0; }
bool idle(const QueueSample& look) {
  return look.figures.ready + look.figures.unacked + look.figures.consumers == 0 &&
         look.counters == broker::QueueCounters{};
}

}  // namespace

std::uint64_t worst_lag(const raft::Core& core, const metadata::QueueDef& def) {
  std::uint64_t worst = 0;
  each_lag(core, def, [&](auto, std::uint64_t entries) { worst = std::max(worst, entries); });
  return worst;
}

const Track* QueueSamples::track(metadata::QueueUid uid) const {
  const auto found = tracks_.find(uid);
  return found == tracks_.end() || found->second.seen < forget_before_ ? nullptr : &found->second;
}

Past QueueSamples::past(metadata::QueueUid uid) const {
  Past past(track(uid));
  const auto row = rows_.find(uid);
  past.since_s =
      row == rows_.end() ? std::numeric_limits<std::int64_t>::max() : row->second.since_s;
  if (row != rows_.end() && past.track == nullptr) {
    const QueueValues values = values_of(row->second.look->figures, row->second.look->counters);
    past.still.assign(values.begin(), values.end());
  }
  return past;
}

void QueueSamples::begin_round(App& app, const SampleRound& round) {
  round_ = round;
  const bool other = app_.expired();
  if (other) {  // a new app, so all queues are new
    app_ = app.life();
    app.broker().queues().watch(true);
  }
  phase_ = other ? 0 : 2;
  changed_ = app.broker().queues().take_changed();
  changed_.insert(changed_.end(), again_.begin(), again_.end());
  again_.clear();
  totals_.lags.clear();
  next_ = 0;
  walk_ = {}, row_walk_ = {}, track_walk_ = {}, copy_walk_ = {};
  next_memory_bytes_ = 0;
}

bool QueueSamples::step(App& app) {
  switch (phase_) {
    case 0:  // sample all queues, once for each broker
      if (!walk_.some(app.broker().queues().served(), kStep,
                      [&](auto uid, const auto&) { look_at(app, uid); }))
        ++phase_;
      return true;
    case 1: {  // drop the previous broker's queues
      std::vector<metadata::QueueUid> gone;
      if (!row_walk_.some(rows_, kTrackStep, [&](auto uid, const auto&) {
            if (!app.broker().queues().served(uid)) gone.push_back(uid);
          }))
        ++phase_;
      for (const auto uid : gone) forget(rows_.find(uid));
      return true;
    }
    case 2:
      for (std::size_t n = 0; n < kStep && next_ < changed_.size(); ++n)
        look_at(app, changed_[next_++]);
      if (next_ == changed_.size()) ++phase_;
      return true;
    case 3: phase_ += look_at_copies(app) ? 0 : 1; return true;
    default:
      if (look_at_tracks()) return true;
      memory_bytes_ = next_memory_bytes_;
      return false;
  }
}

void QueueSamples::look_at(App& app, metadata::QueueUid uid) {
  const auto queue = app.broker().queues().served(uid);
  if (queue && queue->def().delays) return;  // holds an exchange's delayed messages; not listed
  auto found = rows_.find(uid);
  if (!queue) {
    if (found != rows_.end()) forget(found);
    return;
  }
  // A second sample in one round would give a rate over zero time. Later changes are picked up in
  // the next round.
  if (const auto track = tracks_.find(uid);
      track != tracks_.end() && track->second.seen == round_.number)
    return;
  if (!queue->looked_at()) again_.insert(uid);
  const auto& def = queue->def();
  const auto stats = queue->stats();
  QueueSample now{stats,
                  stats.counters,
                  {},
                  static_cast<std::size_t>(def.type) % totals_.by_type.size(),
                  stats.progress};
  const auto* group = app.group();
  if (const raft::Core* core =
          def.moves() && group != nullptr ? group->replica().core(uid) : nullptr) {
    now.log = {core->term(), core->commit_index(), core->applied_index(), core->durable_index(),
               core->log().base_index()};
    note_copies(def, *core);
  }
  // The counters were reset, because another node has led the queue since the last sample or the
  // app has restarted. A queue whose type was altered takes its counters to the new type.
  if (found != rows_.end() && (now.counters.publish < found->second.look->counters.publish ||
                               now.type != found->second.look->type)) {
    forget(found);
    found = rows_.end();
  }
  const QueueSample* before = found == rows_.end() ? nullptr : found->second.look.get();
  follow(uid, before, now);
  VhostQueues& vhost = before == nullptr ? vhosts_[def.vhost] : *found->second.vhost;
  if (before == nullptr) ++totals_.count, ++vhost.queues;
  count(before == nullptr ? kNothing : *before, now, vhost);
  const std::int64_t step = kBasicRetention[0].step_s;
  const std::int64_t since_s =
      before == nullptr ? round_.wall_s / step * step : found->second.since_s;
  rows_.insert_or_assign(uid, Row{kept(now), &vhost, since_s});
}

/// Records the sample in the queue's history.
void QueueSamples::follow(metadata::QueueUid uid, const QueueSample* before,
                          const QueueSample& now) {
  const QueueValues values = values_of(now.figures, now.counters);
  auto found = tracks_.find(uid);
  const bool forgotten = found != tracks_.end() && found->second.seen < forget_before_;
  if (forgotten) {
    tracks_.erase(found);
    found = tracks_.end();
  }
  if (found == tracks_.end()) {
    const QueueValues then =
        before == nullptr ? before_all(values) : values_of(before->figures, before->counters);
    if (values == then) return;
    found =
        tracks_.try_emplace(uid, values.size(), std::span<const Retention>(kBasicRetention)).first;
    // A queue without a track has had the same values all along. During the first round the earlier
    // values are unknown.
    if (!forgotten && phase_ != 0)
      found->second.look(then, 0, round_.before_s - kBasicRetention[1].keep_s);
  }
  found->second.look(values, round_.seconds, round_.wall_s);
  found->second.seen = round_.number;
}

void QueueSamples::count(const QueueSample& before, const QueueSample& now, VhostQueues& vhost) {
  add_change(totals_.figures, before.figures, now.figures);
  add_change(totals_.by_type[now.type], before.counters, now.counters);
  add_change(totals_.log, before.log, now.log);
  if (before.progress != now.progress) count_progress(before.progress, now.progress);
  totals_.consumed += std::uint64_t{consumed(now)} - std::uint64_t{consumed(before)};
  totals_.kept_up += std::uint64_t{kept_up(now)} - std::uint64_t{kept_up(before)};
  vhost.ready += now.figures.ready - before.figures.ready;
  vhost.unacked += now.figures.unacked - before.figures.unacked;
  vhost.consumers += now.figures.consumers - before.figures.consumers;
}

void QueueSamples::count_progress(const broker::QueueProgress& before,
                                  const broker::QueueProgress& now) {
  const auto is_ageing = [](const broker::QueueProgress& progress) {
    return progress.oldest_arrived_ms != 0 && progress.parking == broker::Parking::none;
  };
  if (is_ageing(before)) arrivals_.erase(arrivals_.find(before.oldest_arrived_ms));
  if (is_ageing(now)) arrivals_.insert(now.oldest_arrived_ms);
  totals_.oldest_arrived_ms = arrivals_.empty() ? 0 : *arrivals_.begin();
  if (before.stall != broker::Stall::none) --totals_.stuck[before.stall];
  if (now.stall != broker::Stall::none) ++totals_.stuck[now.stall];
}

void QueueSamples::forget(Rows::iterator row) {
  const auto uid = row->first;
  QueueSample nothing;
  nothing.type = row->second.look->type;
  count(*row->second.look, nothing, *row->second.vhost);
  --totals_.count;
  if (--row->second.vhost->queues == 0)
    std::erase_if(vhosts_, [&](const auto& vhost) { return &vhost.second == row->second.vhost; });
  rows_.erase(row);
  tracks_.erase(uid);
  behind_.erase(behind_.lower_bound({uid, 0}), behind_.upper_bound({uid, ~std::uint64_t{0}}));
}

void QueueSamples::note_copies(const metadata::QueueDef& def, const raft::Core& core) {
  each_lag(core, def, [&](std::uint64_t member, std::uint64_t entries) {
    if (entries != 0)
      behind_.try_emplace({def.uid, member}, Behind{core.log().last_index(), round_.steady_ms});
  });
}

/// Rechecks the replicas that lagged at their queue's last sample, because they can catch up
/// without any change in the queue's figures.
bool QueueSamples::look_at_copies(App& app) {
  std::vector<CopyId> caught_up;
  const bool more = copy_walk_.some(behind_, kTrackStep, [&](const CopyId& copy, Behind& behind) {
    const raft::Core* core = app.group()->replica().core(copy.first);
    const auto* progress = core == nullptr ? nullptr : core->progress(raft::NodeId(copy.second));
    const std::uint64_t last = core == nullptr ? 0 : core->log().last_index();
    if (progress == nullptr || core->role() != raft::Role::leader || progress->match() >= last)
      return caught_up.push_back(copy);
    if (progress->match() >= behind.index) behind = {last, round_.steady_ms};
    CopyLag& worst = totals_.lags[copy.second];
    worst.entries = std::max(worst.entries, last - progress->match());
    worst.since = worst.since == 0 ? behind.since : std::min(worst.since, behind.since);
  });
  for (const CopyId& copy : caught_up) behind_.erase(copy);
  return more;
}

std::shared_ptr<const QueueSample> QueueSamples::kept(const QueueSample& look) {
  if (!idle(look)) return std::make_shared<const QueueSample>(look);
  const auto same =
      std::find_if(idle_.begin(), idle_.end(), [&](const auto& one) { return *one == look; });
  if (same != idle_.end()) return *same;
  if (idle_.size() < kIdleKinds) idle_.emplace_back();
  return idle_[next_idle_++ % idle_.size()] = std::make_shared<const QueueSample>(look);
}

/// Advances the tracks of the queues that were not sampled in this round because they have not
/// changed.
bool QueueSamples::look_at_tracks() {
  std::array<metadata::QueueUid, kTrackStep> gone;
  std::size_t count = 0;
  const bool more = track_walk_.some(tracks_, kTrackStep, [&](auto uid, Track& track) {
    if (track.seen != round_.number) track.rest(round_.wall_s);
    if (round_.share < 1 || (round_.number + uid) % kTrimEvery == 0)
      track.shorten(round_.share, round_.wall_s);
    if (track.still() || track.seen < forget_before_) gone[count++] = uid;
    next_memory_bytes_ += track.memory_bytes() + 64;
  });
  for (std::size_t i = 0; i < count; ++i) tracks_.erase(gone[i]);
  return more;
}

}  // namespace warren::server
