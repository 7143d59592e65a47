#include "tests/simulation/keys/queue_keys.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

Queues::Keys::Keys(Queues& all, std::uint64_t seed, bool groups,
                   std::vector<metadata::Command>& first)
    : all_(all), prng_(mix(seed, 0x6E75)), grace_ms_(grace_ms(seed)) {
  const auto declare = [&](const char* name, std::uint32_t window, bool retries) {
    metadata::QueueDef def = add_queue(name, window, retries);
    if (groups) def.arguments.set("x-group-by", FieldValue(std::string("routing-key")));
    if (groups && window > 1) def.arguments.set("x-group-window", FieldValue(std::int64_t{window}));
    first.emplace_back(metadata::DeclareQueue{std::move(def)});
  };
  const auto wide = static_cast<std::uint32_t>(prng_.between(2, 6));
  declare("serial", 1, false);
  declare("retrying", 1, true);
  declare("windowed", wide, prng_.chance(1, 3));
  const std::uint32_t late_window = prng_.chance(2, 3) ? 1 : wide;
  first.emplace_back(
      metadata::DeclareQueue{add_queue("converted", late_window, prng_.chance(1, 3))});
  queues_.back().awaits_policy = true;
  all_.world_.after(prng_.between(1'000'000, 12'000'000),
                    [this, late_window] { put_policy(late_window); });
  all_.world_.after(1, [this] {
    work();
    if (grace_ms_ == kShortGraceMs) watch_grace();
  });
}

metadata::QueueDef Queues::Keys::add_queue(const char* name, std::uint32_t window, bool retries) {
  metadata::QueueDef def;
  def.uid = kFirstUid + queues_.size();
  def.vhost = "/";
  def.name = name;
  const bool is_classic_queue = !retries && prng_.chance(1, 2);
  def.type = is_classic_queue ? metadata::QueueType::classic : metadata::QueueType::quorum;
  def.copies =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(all_.size_, prng_.chance(1, 6) ? 1 : 3));
  const std::uint64_t first = prng_.below(all_.size_);
  for (std::uint64_t i = 0; i < def.copies; ++i)
    def.replicas.push_back(1 + (first + i) % all_.size_);
  def.home = def.replicas.front();
  // The truth is made before the arguments, because none of them lets a message leave unsettled.
  all_.truths_[def.uid] = std::make_shared<QueueTruth>(all_.world_, def, false);
  const bool has_priorities = prng_.chance(1, 3);
  if (has_priorities && is_classic_queue)
    def.arguments.set("x-max-priority", FieldValue(std::int64_t{3}));
  if (has_priorities && !is_classic_queue) {
    def.level = prng_.chance(1, 2) ? metadata::CompatLevel::v4_2 : metadata::CompatLevel::v4_3;
    def.arguments.set("x-delivery-limit", FieldValue(std::int64_t{-1}));
  }
  const bool is_single = prng_.chance(1, 6);
  if (is_single) def.arguments.set("x-single-active-consumer", FieldValue(true));
  if (retries) {
    def.arguments.set("x-delayed-retry-type", FieldValue(std::string("all")));
    def.arguments.set("x-delayed-retry-min", FieldValue(prng_.between(20, 800)));
    def.arguments.set("x-delayed-retry-max", FieldValue(std::int64_t{1'500}));
  }
  all_.world_.trace("q{} is {}: classic={} copies={} priorities={} single={} retries={} grace={}",
                    def.uid, name, is_classic_queue, def.copies, has_priorities, is_single, retries,
                    grace_ms_);
  queues_.push_back(
      {all_.truth(def.uid), KeyChecker(fmt::format("q{}", def.uid), window), 3 + prng_.below(20)});
  return def;
}

void Queues::Keys::put_policy(std::uint32_t window) {
  constexpr Micros kRetryPause = 100'000;
  const auto has_policy = [](const metadata::Catalogue& catalogue) {
    return catalogue.find_vhost("/")->policies.contains("groups");
  };
  if (!has_policy(all_.catalogue_))
    all_.propose({metadata::PutPolicy{
        {"/", "groups", "^converted$", "queues",
         fmt::format(R"({{"group-by":"routing-key","group-window":{}}})", window)}}});
  const auto lags = [&](const auto& host) {
    return host->up() && !has_policy(host->broker->catalogue());
  };
  if (!has_policy(all_.catalogue_) || std::ranges::any_of(all_.hosts_, lags))
    return all_.world_.after(kRetryPause, [this, window] { put_policy(window); });
  KeyedQueue& queue = queues_.back();
  all_.world_.trace("q{} has its policy on all nodes", queue.truth.queue());
  queue.awaits_policy = false;
  queue.counts["backlog at the policy"] = queue.truth.live();
}

void Queues::Keys::connect(Host& host) {
  for (KeyedQueue& queue : queues_)
    for (auto n = prng_.between(1, 2); n > 0; --n)
      site_of(host).workers.push_back(
          std::make_unique<KeyWorker>(all_.world_, *host.broker, queue, all_.next_client_++));
}

void Queues::Keys::work() {
  all_.world_.after(prng_.between(1, 6'000), [this] { work(); });
  Host& host = *all_.hosts_[prng_.below(all_.size_)];
  if (!host.awake()) return;
  all_.on(host, [this, &host] {
    const auto& workers = site_of(host).workers;
    if (workers.empty()) return;
    KeyWorker& worker = *workers[prng_.below(workers.size())];
    all_.quiet_ ? worker.drain() : worker.act();
  });
}

/// A host's grace may have ended if it has been frozen, or cut off from any host, for that long.
void Queues::Keys::watch_grace() {
  constexpr Micros kReconnect = 2'000'000;
  all_.world_.after(10'000, [this] { watch_grace(); });
  const Micros now = all_.world_.now();
  for (const auto& host : all_.hosts_) {
    Site& site = site_of(*host);
    const auto is_apart = [&](const auto& other) {
      return all_.network_.cut(host->slot, other->slot) ||
             all_.network_.cut(other->slot, host->slot);
    };
    if (!host->awake() || std::ranges::any_of(all_.hosts_, is_apart)) {
      if (now > site.troubled_until) site.troubled_from = now;
      site.troubled_until = now + kReconnect + 8 * all_.network_.distance_us;
    }
    const bool may_be_past =
        now <= site.troubled_until && site.troubled_until - site.troubled_from >= grace_ms_ * 1000;
    for (const auto& worker : site.workers) worker->set_past_grace(may_be_past);
  }
}

void Queues::Keys::leave_backlogs() {
  for (const auto& host : all_.hosts_)
    all_.on(*host, [this, &host] {
      for (const auto& worker : site_of(*host).workers) worker->leave_backlog();
    });
}

std::string Queues::Keys::pending() const {
  for (const Site& site : sites_)
    for (const auto& worker : site.workers)
      if (worker->awaits_answer()) return "a worker waits for an answer";
  return "";
}

void Queues::Keys::add_to(RunResult& result) const {
  for (const KeyedQueue& queue : queues_)
    for (const auto& [event, times] : queue.counts) result.protocol_counts[event] += times;
}

}  // namespace warren::simulation
