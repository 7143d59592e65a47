#include "node/broker/publish_holds.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "cluster/raft/quorum.h"
#include "node/broker/broker.h"
#include "node/broker/dead_letter.h"
#include "node/broker/quotas/quotas.h"

namespace warren::broker {

// ---- questions ----------------------------------------------------------------------------------

std::optional<Hold> PublishHolds::hold_of(const metadata::QueueDef& queue) const {
  if (const auto found = runaways_.find(queue.uid); found != runaways_.end()) return found->second;
  if (any_full_)
    if (const auto found = limited_.find(queue.vhost);
        found != limited_.end() && found->second.full)
      return Hold{HoldCause::vhost_limit, queue.uid, 0, found->second.limit};
  if (holds_unavailable_ && unconfirmed_.would_wait(queue.uid))
    return Hold{HoldCause::outage, queue.uid, broker_.options().self, 0};
  return alarm_hold_of(queue);
}

/// A queue goes on if a majority of its copies is on nodes that are up and have no alarm.
std::optional<Hold> PublishHolds::alarm_hold_of(const metadata::QueueDef& queue) const {
  if (alarmed_.empty()) return std::nullopt;
  const auto* def = broker_.catalogue().find_queue(queue.uid);  // an endpoint's replicas are stale
  if (def == nullptr) return std::nullopt;
  const std::uint64_t self = broker_.options().self;
  std::optional<Hold> hold;
  std::size_t able = 0;
  const auto count = [&](std::uint64_t member) {
    if (alarmed_.contains(member))
      hold = Hold{HoldCause::node_alarm, queue.uid, member, 0};
    else if (member == self || !broker_.env().suspects(member))
      ++able;
  };
  if (!def->moves()) count(def->home == 0 ? self : def->home);
  for (const std::uint64_t member : def->replicas) count(member);
  return raft::is_majority(able, def->replicas.size()) ? std::nullopt : hold;
}

bool PublishHolds::is_held(metadata::QueueUid queue) const {
  const auto* def = broker_.catalogue().find_queue(queue);
  return def != nullptr && hold_of(*def).has_value();
}

std::string PublishHolds::reason(metadata::QueueUid queue) const {
  const auto* def = broker_.catalogue().find_queue(queue);
  const auto hold = def == nullptr ? std::nullopt : hold_of(*def);
  return hold ? hold_reason(broker_, *def, *hold) : std::string();
}

metadata::QueueUid PublishHolds::first_held(std::string_view vhost, std::string_view exchange,
                                            std::string_view key) const {
  VhostRuntime* runtime = broker_.alarms().has_holds() ? broker_.vhost(vhost) : nullptr;
  if (runtime == nullptr || runtime->router.depends_on_headers(exchange)) return 0;
  std::vector<metadata::QueueUid> queues;
  runtime->router.route(exchange, key, {}, {}, queues);
  const auto held = std::ranges::find_if(queues, [this](auto queue) { return is_held(queue); });
  return held == queues.end() ? 0 : *held;
}

void PublishHolds::wait(Client& client, metadata::QueueUid queue, std::weak_ptr<char> alive,
                        std::function<void()> go_on) {
  publishers_.add(client, queue, reason(queue), std::move(alive), std::move(go_on));
}

/// A move within a virtual host adds nothing to its stored bytes, and may be the only way to a
/// consumer, so the virtual host's limit does not stop it. Neither is a message stopped that
/// returns to a queue, because the queues of a retry cycle would wait for each other.
void PublishHolds::mark_held(const metadata::QueueDef& source, Departure& way) {
  std::optional<QueueNames> visited;
  for (const auto& target : way.targets) {
    const metadata::QueueDef& def = target->def();
    if (!runaways_.contains(def.uid) && (!alarm_hold_of(def) || alarm_hold_of(source))) continue;
    if (!visited) visited = queues_of_deaths(MessageView(way.block->data()).props());
    if (!visited->contains(def.name)) way.held.push_back(def.uid);
  }
  if (way.held.empty()) return;
  std::ranges::sort(way.held);
  Source& waiting = sources_[source.uid];
  waiting.target = way.held.front();
  waiting.active_at = broker_.steady_ms();
}

/// Dead letters count as unacknowledged, and an unused queue has no consumers.
std::uint64_t PublishHolds::letters_of(metadata::QueueUid source) const {
  const auto queue = broker_.queues().served(source);
  return queue ? queue->stats().unacked : 0;
}

std::uint64_t PublishHolds::held_letters(metadata::QueueUid queue) const {
  return sources_.contains(queue) ? letters_of(queue) : 0;
}

/// Visits a few sources in each call, in rotation. Letters that stay long after the hold wait for
/// another reason, such as a missing route, which does not keep a queue from being deleted.
void PublishHolds::review_sources() {
  constexpr int kAtOnce = 128;
  constexpr Millis kPatienceMs = 300'000;  // several times the longest pause between two attempts
  const Millis now = broker_.steady_ms();
  auto at = sources_.upper_bound(reviewed_to_);
  for (int n = 0; n < kAtOnce && at != sources_.end(); ++n) {
    reviewed_to_ = at->first;
    Source& source = at->second;
    const std::uint64_t letters = letters_of(at->first);
    if (letters < std::exchange(source.letters, letters) || is_held(source.target))
      source.active_at = now;
    if (letters != 0 && now - source.active_at < kPatienceMs) {
      ++at;
      continue;
    }
    at = sources_.erase(at);
  }
  if (at == sources_.end()) reviewed_to_ = 0;
}

std::uint64_t PublishHolds::stored_bytes(std::string_view vhost) const {
  const auto own = sizes_.by_vhost().find(vhost);
  return (own == sizes_.by_vhost().end() ? 0 : own->second) +
         broker_.clients().quotas().usage().elsewhere(UsageKind::stored_bytes, vhost);
}

std::vector<PublishHolds::Listed> PublishHolds::list() const {
  auto publishers = publishers_.by_queue();
  broker_.clients().quotas().usage().each_peer(
      UsageKind::held_publishers, [&](std::uint64_t, const UsageFigures& figures) {
        for (const auto& [key, number] : figures) {
          if (key.size() < sizeof(std::uint64_t)) continue;
          PublishersOfQueue& of_queue = publishers[load_be<std::uint64_t>(key.data())];
          const std::string names = key.substr(sizeof(std::uint64_t));
          if (names.empty())
            of_queue.count += number;
          else if (number <= names.size())
            of_queue.named.push_back({names.substr(0, number), names.substr(number)});
        }
      });
  for (const auto& [queue, hold] : runaways_) publishers.try_emplace(queue);
  std::vector<Listed> all;
  for (auto& [queue, waiting] : publishers)
    if (const auto* def = broker_.catalogue().find_queue(queue))
      if (const auto hold = hold_of(*def)) all.push_back({def, *hold, std::move(waiting)});
  return all;
}

// ---- decisions ----------------------------------------------------------------------------------

void PublishHolds::set_headroom(Headroom disc, Headroom memory) {
  disc_headroom_ = disc;
  memory_headroom_ = memory;
}

void PublishHolds::note_feeder(metadata::QueueUid source, metadata::QueueUid target) {
  if (feeders_.size() >= RunawayDetector::kHeldMax || !runaways_.contains(target)) return;
  if (feeders_.try_emplace(source, target).second) usage_version_ = ~std::uint64_t{0};
}

void PublishHolds::reconcile() {
  const Millis now = broker_.steady_ms();
  bool more = false;
  if (now >= measure_at_) {
    more = measure(now);
    if (!more) decide(now);
  }
  if (const std::uint64_t usage = broker_.clients().quotas().usage().version();
      std::exchange(usage_version_, usage) != usage) {
    collect_holds();
    if (check_limits()) holds_changed();
  }
  unconfirmed_.go_on();
  if (const bool full = unconfirmed_.is_full(); std::exchange(holds_unavailable_, full) != full)
    holds_changed();
  if (publishers_.resume_some() || more) broker_.env().want_turn();
}

void PublishHolds::tick() {
  broker_.alarms().apply_scope();
  read_limits();
  collect_holds();
  const bool limits = check_limits();
  // While a node has an alarm, a queue's hold also depends on its replicas and on suspicions.
  if (read_alarms() || limits || !alarmed_.empty() || holds_unavailable_) holds_changed();
  unconfirmed_.log_losses();
  publishers_.review([this](auto queue) { unconfirmed_.on_publisher_left(queue); });
  review_sources();
  publishers_.release([this](auto queue) { return is_held(queue); });
  report_stored_bytes();
  report_publishers();
  reconcile();
}

/// Returns true while the pass over the changed queues is unfinished. The pause between two passes
/// grows with the number of busy queues, of their consumers and of limits.
bool PublishHolds::measure(Millis now) {
  constexpr Millis kLeastPauseMs = 10;
  constexpr std::size_t kQueuesPerMs = 16, kCountedMax = 8'000;
  const bool more = sizes_.measure_some([&](metadata::QueueUid queue, QueueSize size) {
    disc_.note(queue, size.stored, now);
    memory_.note(queue, size.memory, now);
    ++measured_;
  });
  if (more) return true;
  constexpr std::size_t kConsumersPerQueue = 2, kConsumersMax = 3'200;
  measured_ += std::min(sizes_.take_visited_consumers(), kConsumersMax) / kConsumersPerQueue;
  const std::size_t work = std::min(std::exchange(measured_, 0) + limited_.size(), kCountedMax);
  measure_at_ = now + kLeastPauseMs + static_cast<Millis>(work / kQueuesPerMs);
  return false;
}

void PublishHolds::decide(Millis now) {
  const bool enabled = broker_.options().hold_runaway_queues;
  const bool disc = disc_.decide(enabled ? disc_headroom_ : Headroom(), now);
  const bool memory = memory_.decide(enabled ? memory_headroom_ : Headroom(), now);
  if (disc || memory) collect_holds();
  const bool limits = check_limits();
  if (read_alarms() || limits) holds_changed();
}

void PublishHolds::collect_holds() {
  UsageExchange& usage = broker_.clients().quotas().usage();
  const std::uint64_t self = broker_.options().self;
  Holds own;
  for (const auto& [queue, bytes] : disc_.held())
    own.emplace(queue, Hold{HoldCause::disc, queue, self, bytes});
  for (const auto& [queue, bytes] : memory_.held())
    own.emplace(queue, Hold{HoldCause::memory, queue, self, bytes});
  Holds all = own;
  usage.each_peer(UsageKind::held_queues, [&](std::uint64_t, const UsageFigures& figures) {
    for (const auto& [key, bytes] : figures)
      if (const auto hold = decode_hold(key, bytes)) all.insert(*hold);
  });
  // A feeder's hold lasts while the culprit's own does, so feeders cannot keep each other held.
  std::erase_if(feeders_, [&](const auto& feeder) {
    const auto target = all.find(feeder.second);
    const auto culprit = target == all.end() ? target : all.find(target->second.culprit);
    if (culprit == all.end() || culprit->second.culprit != culprit->first) return true;
    own.emplace(feeder.first, culprit->second);
    all.emplace(feeder.first, culprit->second);
    return false;
  });
  if (own != own_) {
    log_changes(own);
    own_ = std::move(own);
    UsageFigures figures;
    for (const auto& [queue, hold] : own_) figures.emplace(encode_hold(queue, hold), hold.bytes);
    usage.report(UsageKind::held_queues, std::move(figures));
    broker_.clients().quotas().send_usage();
  }
  if (all == runaways_) return;
  runaways_ = std::move(all);
  holds_changed();
}

void PublishHolds::log_changes(const Holds& own) {
  const auto to_log = [this](metadata::QueueUid queue, const Holds& others) {
    return others.contains(queue) || !log_limiter_.admits(broker_.steady_ms())
               ? nullptr
               : broker_.catalogue().find_queue(queue);
  };
  for (const auto& [queue, hold] : own)
    if (const auto* def = to_log(queue, own_))
      broker_.log().warning(LogArea::queue, "the publishers of a queue are held back: {}",
                            hold_reason(broker_, *def, hold));
  for (const auto& [queue, hold] : own_)
    if (const auto* def = to_log(queue, own))
      broker_.log().info(
          LogArea::queue,
          "this node no longer holds back the publishers of queue '{}' in vhost '{}'", def->name,
          def->vhost);
}

void PublishHolds::holds_changed() {
  ++version_;
  broker_.alarms().set_has_holds(!runaways_.empty() || any_full_ || !alarmed_.empty() ||
                                 holds_unavailable_);
  publishers_.release([this](auto queue) { return is_held(queue); });
  broker_.queues().sender().retry_held([this](metadata::QueueUid queue) {
    const auto* def = broker_.catalogue().find_queue(queue);
    return def != nullptr && (runaways_.contains(queue) || alarm_hold_of(*def).has_value());
  });
}

/// Returns whether the set of members with an alarm has changed.
bool PublishHolds::read_alarms() {
  std::set<std::uint64_t> alarmed;
  if (broker_.options().node_alarm_scope)
    for (const auto& [node, resource] : broker_.alarms().list())
      for (const auto& [id, member] : broker_.catalogue().members())
        if (member.name == node) alarmed.insert(id);
  return std::exchange(alarmed_, alarmed) != alarmed;
}

// ---- the limits of virtual hosts ----------------------------------------------------------------

void PublishHolds::read_limits() {
  std::map<std::string, Limited, std::less<>> limited;
  for (const auto& [name, vhost] : broker_.catalogue().vhosts()) {
    if (vhost.def.limits.empty()) continue;
    const auto limit = access::limit_of(vhost.def.limits, "max-stored-bytes");
    if (!limit) continue;
    const auto known = limited_.find(name);
    Limited& entry = limited[name] = known == limited_.end() ? Limited() : known->second;
    entry.limit = *limit;
  }
  limited_ = std::move(limited);
}

/// Returns whether a virtual host has become full, or has room again. The other nodes are told at
/// once when this node's share has changed by a noticeable part of a limit.
bool PublishHolds::check_limits() {
  bool changed = false, any_full = false, noticeable = false;
  for (auto& [name, vhost] : limited_) {
    const auto found = sizes_.by_vhost().find(name);
    const std::uint64_t own = found == sizes_.by_vhost().end() ? 0 : found->second;
    const bool full = stored_bytes(name) >= vhost.limit;
    const bool flipped = std::exchange(vhost.full, full) != full;
    changed = changed || flipped;
    any_full = any_full || full;
    const std::uint64_t moved = std::max(own, vhost.reported) - std::min(own, vhost.reported);
    noticeable = noticeable || moved > vhost.limit / 64 || (flipped && moved != 0);
  }
  if (noticeable) {
    report_stored_bytes();
    broker_.clients().quotas().send_usage();
  }
  return std::exchange(any_full_, any_full) != any_full || changed;
}

// ---- reports to other nodes ---------------------------------------------------------------------

void PublishHolds::report_stored_bytes() {
  const QueueSizes::ByVhost& own = sizes_.by_vhost();
  for (auto& [name, vhost] : limited_) {
    const auto found = own.find(name);
    vhost.reported = found == own.end() ? 0 : found->second;
  }
  broker_.clients().quotas().usage().report(UsageKind::stored_bytes, own);
}

/// Shape: a queue's uid has the number of its waiting connections. The uid, a user's name and a
/// connection's name have the length of the user's name.
void PublishHolds::report_publishers() {
  constexpr std::size_t kKeysMax = 1024;
  UsageFigures figures;
  for (const auto& [queue, publishers] : publishers_.by_queue()) {
    if (figures.size() >= kKeysMax) break;
    std::string key;
    ByteWriter(key).u64(queue);
    figures.emplace(key, publishers.count);
    for (const HeldPublisher& publisher : publishers.named)
      figures.emplace(key + publisher.user + publisher.connection, publisher.user.size());
  }
  broker_.clients().quotas().usage().report(UsageKind::held_publishers, std::move(figures));
}

}  // namespace warren::broker
