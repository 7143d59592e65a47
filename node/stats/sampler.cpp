#include "node/stats/sampler.h"

#include <algorithm>
#include <bit>
#include <chrono>

#include "node/broker/client.h"
#include "node/stats/copy_survey.h"

namespace warren::server {

namespace {

// For all tracks; beyond it the oldest samples are dropped.
constexpr std::size_t kMemoryMax = 64 << 20;
constexpr Millis kUnaskedMs = 60'000;

std::int64_t steady_us() {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

/// Raises each counter to at least its previous value.
void keep_up(broker::QueueCounters& counters, const broker::QueueCounters& before) {
  using All = std::array<std::uint64_t, sizeof(before) / sizeof(std::uint64_t)>;
  auto all = std::bit_cast<All>(counters);
  const auto least = std::bit_cast<All>(before);
  std::transform(all.begin(), all.end(), least.begin(), all.begin(),
                 [](auto one, auto other) { return std::max(one, other); });
  counters = std::bit_cast<broker::QueueCounters>(all);
}

}  // namespace

double RecentMean::take(std::span<const Durations> all) {
  double count = 0, sum_s = 0;
  for (const Durations& times : all) {
    for (std::size_t i = 0; i <= Durations::kBoundsUs.size(); ++i)
      count += static_cast<double>(times.count(i));
    sum_s += times.sum_s();
  }
  const double more = count - std::exchange(count_, count);
  const double took_s = sum_s - std::exchange(sum_s_, sum_s);
  return more > 0 ? took_s / more : 0;
}

Sampler::Sampler(Node& node)
    : node_(node), timer_(node.loop().io()), history_(std::make_shared<TotalsPoll>(node)) {}

Sampler::~Sampler() {
  // A slow listing may have kept this sampler alive after the next one started.
  if (node_.sampler == nullptr && !app_.expired() && node_.app() != nullptr)
    node_.app()->broker().queues().watch(false);
}

Sampler& Sampler::of(Node& node) {
  if (!node.sampler) {
    node.sampler = std::make_shared<Sampler>(node);
    node.sampler->begin_round();
  }
  node.sampler->asked_ms_ = node.loop().steady_ms();
  return *node.sampler;
}

void Sampler::forget() {
  forget_before_ = round_ + 1;
  queues_.forget_tracks();
  history_->forget();
  node_track_ = Track(NodeColumns::count, kGlobalRetention);
}

void Sampler::stop() {
  running_ = false;
  if (node_.sampler.get() == this) node_.sampler = nullptr;
}

void Sampler::arm() {
  // Fires just after the next multiple of the interval, so that all nodes sample at the same
  // moments and no step of a series is skipped.
  constexpr Millis kBehindMs = 50;
  const Millis interval = std::max<Millis>(1, node_.settings().http.sample_interval_ms);
  timer_.expires_after(
      std::chrono::milliseconds(interval - node_.loop().wall_ms() % interval + kBehindMs));
  timer_.async_wait([weak = weak_from_this()](boost::system::error_code ec) {
    const auto self = weak.lock();
    if (ec || !self || !self->running_) return;
    self->node_.loop().refresh();
    if (!self->kept_ && self->node_.loop().steady_ms() - self->asked_ms_ > kUnaskedMs)
      return self->stop();
    self->begin_round();
  });
}

void Sampler::begin_round() {
  const std::int64_t now = steady_us();
  seconds_ = steady_us_ == 0 ? 0 : static_cast<double>(now - steady_us_) / 1e6;
  steady_us_ = now;
  before_ms_ = std::exchange(wall_ms_, node_.loop().wall_ms());
  if (app_.expired()) {  // a new app reuses the connection numbers
    connections_.clear(), channels_.clear(), traffic_.clear();
    totals_ = {};
    if (node_.app() != nullptr) app_ = node_.app()->life();
  }
  ++round_;
  phase_ = 0;
  cursors_ = {};
  next_sums_.clear();
  next_totals_ = {};
  if (App* app = node_.app(); app != nullptr) {
    state_walk_ = metadata::VhostWalk<>(app->broker().catalogue());
    former_queues_ = app->broker().queues().former();
    queues_.begin_round(*app, {round_, seconds_, wall_ms_ / 1000, before_ms_ / 1000,
                               node_.loop().steady_ms(), share_});
  }
  next_memory_bytes_ = 0;
  node_.loop().background_tasks().add(
      "samples", [weak = weak_from_this(), unserved = Uids()]() mutable {
        const auto self = weak.lock();
        if (!self || !self->running_) return false;
        if (self->node_.app() == nullptr) {
          self->arm();
          return false;
        }
        if (self->step(unserved)) return true;
        unserved.empty() ? self->end_round() : self->add_estimates(std::move(unserved));
        return false;
      });
}

/// Runs one small part of the round. Returns false when all objects have been sampled.
bool Sampler::step(Uids& unserved) {
  switch (phase_) {
    case 0: phase_ += queues_.step(*node_.app()) ? 0 : 1; return true;
    case 1: phase_ += look_at_sessions() ? 0 : 1; return true;
    case 2: phase_ += look_at_vhosts() ? 0 : 1; return true;
    case 3: phase_ += look_at_exchanges() ? 0 : 1; return true;
    case 4: phase_ += look_at_states(unserved) ? 0 : 1; return true;
    case 5: phase_ += sweep(connections_, cursors_.connection_sweep) ? 0 : 1; return true;
    case 6: phase_ += sweep(channels_, cursors_.channel_sweep) ? 0 : 1; return true;
    case 7: phase_ += sweep(exchanges_, cursors_.exchange_sweep) ? 0 : 1; return true;
    case 8: phase_ += sweep(vhosts_, cursors_.vhost_sweep) ? 0 : 1; return true;
    default: return false;
  }
}

template <class Map, class Key>
void Sampler::look(Map& map, const Key& key, std::span<const std::int64_t> values) {
  auto found = map.find(key);
  const bool forgotten = found != map.end() && found->second.seen < forget_before_;
  if (forgotten) {
    map.erase(found);
    found = map.end();
  }
  if (found == map.end()) {
    // An object whose counters are all zero needs no track.
    if (std::all_of(values.begin(), values.end(), [](std::int64_t value) { return value == 0; }))
      return;
    found = map.try_emplace(key, values.size(), std::span<const Retention>(kBasicRetention)).first;
    // The object was created since the last sample, so it started from zero. In the first round its
    // rate is unknown.
    if (round_ > 1 && !forgotten)
      found->second.look(std::vector<std::int64_t>(values.size()), 0,
                         before_ms_ / 1000 - kBasicRetention[1].keep_s);
  }
  found->second.look(values, seconds_, wall_ms_ / 1000);
  found->second.seen = round_;
}

template <class Map, class Key>
bool Sampler::sweep(Map& map, metadata::Walk<Key>& walk) {
  constexpr std::size_t kStep = 32;
  std::array<std::optional<Key>, kStep> gone;
  std::size_t count = 0;
  const bool more = walk.some(map, kStep, [&](const Key& key, Track& track) {
    if (track.seen != round_) gone[count++] = key;
    if (share_ < 1) track.shorten(share_, wall_ms_ / 1000);
    next_memory_bytes_ += track.memory_bytes() + 64;
  });
  for (std::size_t i = 0; i < count; ++i) map.erase(*gone[i]);
  return more;
}

bool Sampler::look_at_states(Uids& unserved) {
  const auto& broker = node_.app()->broker();
  const auto* group = node_.app()->group();
  const auto& members = broker.catalogue().members();
  const auto stand_in = [&](const metadata::QueueDef& def) {
    if (stands_in_for_leader(*node_.app(), def) && !queues_.rows().contains(def.uid))
      unserved.push_back(def.uid);
  };
  if (group == nullptr || std::none_of(members.begin(), members.end(), [&](const auto& member) {
        return raft::NodeId(member.first) != group->self() &&
               !group->standings().can(raft::NodeId(member.first), membership::Ability::run);
      })) {
    std::uint64_t queues = 0;  // no queue is down, and the broker lists the leaderless ones
    for (const auto& [name, vhost] : broker.catalogue().vhosts()) queues += vhost.queues.size();
    next_totals_.without_majority = broker.queues().leaderless().size();
    next_totals_.running = queues - std::min(queues, next_totals_.without_majority);
    return next_totals_.without_majority != 0 &&
           state_walk_.some(broker.catalogue(), &metadata::Vhost::queues, 64,
                            [&](const auto&, const auto& def) { stand_in(def); });
  }
  return state_walk_.some(
      broker.catalogue(), &metadata::Vhost::queues, 64, [&](const auto&, const auto& def) {
        stand_in(def);
        const std::uint64_t there = def.moves() ? broker.queues().leader_of(def.uid) : def.home;
        if (def.moves() && there == 0)
          ++next_totals_.without_majority;
        else if (there != 0 && group != nullptr && raft::NodeId(there) != group->self() &&
                 !group->standings().can(raft::NodeId(there), membership::Ability::run))
          ++next_totals_.down;
        else
          ++next_totals_.running;
      });
}

bool Sampler::look_at_sessions() {
  return cursors_.session_walk.some(
      node_.app()->broker().sessions(), 1, [&](std::uint64_t id, broker::Client* session) {
        const auto& traffic = session->traffic();
        if (session->vhost_name().empty()) return;  // not opened yet
        VhostSums& sum = next_sums_[session->vhost_name()];
        ++sum.connections;
        const broker::ClientInfo client = session->info();
        sum.channels += client.channels;
        ++next_totals_.connections;
        next_totals_.blocked_by_alarm += client.gate == broker::PublishGate::alarm ? 1 : 0;
        next_totals_.blocked_by_flow += client.gate == broker::PublishGate::flow ? 1 : 0;
        const std::array bytes{static_cast<std::int64_t>(traffic.recv_oct),
                               static_cast<std::int64_t>(traffic.send_oct)};
        const Track* before = connection(id);
        auto& all = traffic_[session->vhost_name()];
        for (std::size_t i = 0; i < bytes.size(); ++i)
          all[i] += bytes[i] - (before == nullptr ? 0 : before->value(i));
        look(connections_, id, bytes);
        session->each_channel([&](const broker::ChannelInfo& info) {
          const std::uint16_t number = info.number;
          const auto counts = values_of(info.counts);
          // A lower count means that the channel number was reused since the last sample.
          if (const Track* old = this->channel(id, number);
              old != nullptr &&
              old->value(MessageColumns::publish) > counts[MessageColumns::publish])
            channels_.erase(ChannelId{id, number});
          look(channels_, ChannelId{id, number}, counts);
          ++next_totals_.channels;
          next_totals_.unacked += info.unacked;
          next_totals_.unconfirmed += info.unconfirmed;
          next_totals_.uncommitted += info.uncommitted;
          next_totals_.acks_uncommitted += info.acks_uncommitted;
          next_totals_.prefetch += info.prefetch;
          next_totals_.channel_consumers += info.consumers;
          if (const Millis since = info.unacked_since;
              since != 0 && (next_totals_.unacked_since == 0 || since < next_totals_.unacked_since))
            next_totals_.unacked_since = since;
        });
      });
}

bool Sampler::look_at_vhosts() {
  auto& broker = node_.app()->broker();
  return cursors_.vhost_walk.some(
      broker.catalogue().vhosts(), 1, [&](const std::string& name, const auto&) {
        const auto* runtime = broker.vhost(name);
        if (runtime == nullptr) return;
        VhostSums& sum = next_sums_[name];
        if (const auto found = queues_.vhosts().find(name); found != queues_.vhosts().end()) {
          const VhostQueues& held = found->second;
          sum.ready = held.ready, sum.unacked = held.unacked;
          sum.consumers = held.consumers, sum.queues = held.queues;
        }
        std::array<std::int64_t, VhostColumns::count> values{};
        values[VhostColumns::ready] = static_cast<std::int64_t>(sum.ready);
        values[VhostColumns::unacked] = static_cast<std::int64_t>(sum.unacked);
        values[VhostColumns::messages] = static_cast<std::int64_t>(sum.ready + sum.unacked);
        const auto messages = values_of(runtime->messages);
        std::copy(messages.begin(), messages.end(),
                  values.begin() + VhostColumns::first_message_count);
        const auto traffic = traffic_.find(name);
        if (traffic != traffic_.end())
          std::copy(traffic->second.begin(), traffic->second.end(),
                    values.begin() + VhostColumns::recv_oct);
        auto found = vhosts_.find(name);
        if (found != vhosts_.end() && found->second.seen < forget_before_) {
          vhosts_.erase(found);
          found = vhosts_.end();
        }
        if (found == vhosts_.end())
          found = vhosts_
                      .try_emplace(name, VhostColumns::count,
                                   std::span<const Retention>(kGlobalRetention))
                      .first;
        found->second.look(values, seconds_, wall_ms_ / 1000);
        found->second.seen = round_;
      });
}

bool Sampler::look_at_exchanges() {
  return cursors_.exchange_walk.some(
      node_.app()->broker(), [this](const auto& vhost, const auto& exchange, const auto& counts) {
        look(exchanges_, ExchangeName{vhost, exchange},
             std::array{static_cast<std::int64_t>(counts.publish_in),
                        static_cast<std::int64_t>(counts.publish_out)});
      });
}

void Sampler::add_estimates(Uids unserved) {
  const auto add = [weak = weak_from_this()](const auto&, const broker::QueueEstimate& estimate,
                                             const auto&) {
    const auto self = weak.lock();
    if (!self) return false;
    if (!estimate.messages.is_known()) return true;
    ++self->next_totals_.estimated;
    self->next_totals_.queues.figures.ready += *estimate.messages.value();
    self->next_totals_.queues.figures.ready_bytes += estimate.bytes.value().value_or(0);
    return true;
  };
  const auto done = [weak = weak_from_this()](const auto&) {
    const auto self = weak.lock();
    if (!self || !self->running_) return;
    self->node_.app() != nullptr ? self->end_round() : self->arm();
  };
  survey_copies(node_, {"samples", std::move(unserved), {}, add, done});
}

void Sampler::end_round() {
  next_totals_.commit_s = confirms_.take(node_.app()->broker().totals.confirm_times);
  if (const Durations* syncs = node_.app()->committer().sync_times())
    next_totals_.sync_s = syncs_.take({syncs, 1});
  node_track_.look(values_of(node_), seconds_, wall_ms_ / 1000);
  const broker::QueueFigures of_copies = next_totals_.queues.figures;  // see add_estimates()
  next_totals_.queues = queues_.totals();
  next_totals_.queues.figures.ready += of_copies.ready;
  next_totals_.queues.figures.ready_bytes += of_copies.ready_bytes;
  // A queue deleted during the round may be missing from both the live and the former sums. A sum
  // may therefore lag, but it never decreases.
  for (std::size_t type = 0; type < former_queues_.size(); ++type) {
    auto& sum = next_totals_.queues.by_type[type];
    sum += former_queues_[type];
    keep_up(sum, totals_.queues.by_type[type]);
  }
  next_memory_bytes_ += queues_.memory_bytes() + history_->memory_bytes();
  totals_ = next_totals_;
  sums_ = std::move(next_sums_);
  next_sums_.clear();
  memory_bytes_ = next_memory_bytes_;
  // The history shrinks by a tenth each round until it fits, and grows back slowly.
  if (memory_bytes_ > kMemoryMax)
    share_ = std::max(0.05, share_ * 0.9);
  else if (memory_bytes_ < kMemoryMax / 2)
    share_ = std::min(1.0, share_ * 1.05);
  history_->sampled(wall_ms_);
  // A sampler that runs only to answer other nodes does not poll them, or the samplers would keep
  // each other alive.
  if (kept_) history_->poll(share_);
  arm();
}

}  // namespace warren::server
