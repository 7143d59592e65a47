#include "node/stats/queue_reasons.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace warren::server {

namespace {

constexpr double kSlow_s = 0.1;     // a confirm latency that clients notice
constexpr double kRateNoise = 0.1;  // messages a second
constexpr std::size_t kNamed = 3;   // consumers in one reason

std::string milliseconds(double seconds) { return fmt::format("{:.1f} ms", seconds * 1000); }

std::string held_by(const ConsumerFacts& one) {
  std::string out = fmt::format("{} holds {}", one.who, one.held);
  if (one.oldest_ms > 0) out += ", the oldest for " + span_text(one.oldest_ms);
  return out;
}

/// Names the consumers, starting with the one that has held a message longest.
std::string named_holders(std::vector<const ConsumerFacts*> all) {
  std::stable_sort(all.begin(), all.end(),
                   [](const auto* a, const auto* b) { return a->oldest_ms > b->oldest_ms; });
  std::string out;
  for (std::size_t i = 0; i < std::min(all.size(), kNamed); ++i)
    out += (i == 0 ? "" : "; ") + held_by(*all[i]);
  return all.size() <= kNamed ? out : fmt::format("{}; and {} more", out, all.size() - kNamed);
}

std::string messages_wait(std::uint64_t ready) {
  return ready == 1 ? "1 message waits" : fmt::format("{} messages wait", ready);
}

std::string nobody_consumes(const QueueFacts& facts) {
  std::string out = messages_wait(facts.ready) + " and nobody consumes";
  if (!facts.former) return out;
  const auto& [tag, channel, cancelled, left_ms] = *facts.former;
  const std::string ago = span_text(std::max<Millis>(0, facts.now_ms - left_ms));
  return out + fmt::format(": the last consumer, '{}' on {}, {} {} ago", tag, channel,
                           cancelled ? "was cancelled" : "ended with its channel", ago);
}

/// Says why a queue without consumers is in order; null if it is not.
const char* purpose_of(const QueueFacts& facts) {
  if (!facts.consumers.empty()) return nullptr;
  switch (facts.parking) {
    case broker::Parking::retry: return "its messages wait to expire into the dead-letter exchange";
    case broker::Parking::dead_letters: return "it collects dead letters";
    case broker::Parking::offline_session: return "it keeps messages for a client that is offline";
    case broker::Parking::copy: return "it is a restored copy, or a copy in a standby cluster";
    case broker::Parking::policy: return "a policy sets stuck-after to 0";
    default: return nullptr;
  }
}

/// Requires: a limit is reached.
std::string pace_wait(const QueueFacts& facts) {
  const PaceFacts& pace = facts.pace;
  const std::string wait = messages_wait(facts.ready);
  if (pace.reached == broker::PaceLimit::rate)
    return fmt::format("{}: a policy limits the deliveries to {} a second (max-delivery-rate)",
                       wait, pace.limits.max_rate);
  std::string out =
      fmt::format("{}: a policy limits the unacknowledged messages to {} (max-unacked)", wait,
                  pace.limits.max_unacked);
  if (pace.unacked < pace.limits.max_unacked)
    return out + ", and the clients of a node that has not reported to this leader may hold some";
  std::vector<const ConsumerFacts*> holders;
  for (const auto& one : facts.consumers)
    if (one.held != 0) holders.push_back(&one);
  if (!holders.empty()) out += ": " + named_holders(holders);
  return out;
}

/// Explains why the consumers are not taking the ready messages.
std::string consumers_wait(const QueueFacts& facts) {
  std::vector<const ConsumerFacts*> active, full, sharing, unread;
  for (const auto& one : facts.consumers) {
    if (!one.active) continue;
    active.push_back(&one);
    if (one.prefetch != 0 && one.held >= one.prefetch)
      full.push_back(&one);
    else if (one.shares_prefetch)
      sharing.push_back(&one);
    else if (one.unread_bytes > 0)
      unread.push_back(&one);
  }
  const std::string wait = messages_wait(facts.ready);
  if (active.empty()) return wait + " until one of the consumers becomes the single active one";
  if (full.size() == active.size() && facts.single_active)
    return fmt::format(
        "{} for the single active consumer, which holds as many unacknowledged messages as its "
        "prefetch allows ({}): {}; {} others stand by",
        wait, active[0]->prefetch, held_by(*active[0]), facts.consumers.size() - 1);
  if (full.size() == active.size())
    return fmt::format(
        "{}: each active consumer ({}) holds as many unacknowledged messages as its prefetch "
        "allows: {}",
        wait, active.size(), named_holders(full));
  if (const auto& groups = facts.groups; groups && !groups->look_ahead.has_free) {
    if (groups->look_ahead.is_full) return wait + ": every key within the look-ahead is busy";
    if (groups->look_ahead.unread == 0)
      return wait +
             ": every key is busy with an earlier message, so more consumers would not help" +
             largest_key_clause(*groups);
    if (sharing.empty() && unread.empty())
      return wait + ": the queue is still searching for a free key, or the consumers take no more" +
             largest_key_clause(*groups);
  }
  if (!sharing.empty())
    return fmt::format("{}: the prefetch of a whole channel is used up: {}", wait,
                       named_holders(sharing));
  if (!unread.empty())
    return fmt::format("{}: {} does not read from its connection, {} KiB wait to be sent", wait,
                       unread[0]->who, unread[0]->unread_bytes / 1024);
  return wait +
         " although the consumers' prefetch allows more: clients do not read from their "
         "connections, or the "
         "prefetch of a whole channel is used up";
}

std::string sync_time_text(const QueueFacts& facts) {
  return "a synced write to this node's disc takes " + milliseconds(facts.sync_s);
}

/// A confirm waits until a majority of the replicas has the message on disc.
std::string confirm_time_text(const QueueFacts& facts) {
  return "a confirm takes " + milliseconds(facts.confirm_s);
}

}  // namespace

std::string span_text(Millis span) {
  constexpr Millis kSecond = 1000, kMinute = 60 * kSecond, kHour = 60 * kMinute, kDay = 24 * kHour;
  for (const auto& [unit, name] : {std::pair{kDay, "d"}, {kHour, "h"}, {kMinute, "min"}})
    if (span >= 2 * unit) return fmt::format("{} {}", span / unit, name);
  return fmt::format("{} s", span / kSecond);
}

namespace wait_checks {

Lines waiting_publishers(const QueueFacts& facts) {
  Lines out;
  if (!facts.alarm.empty()) out.push_back("publishers to all queues are blocked: " + facts.alarm);
  if (!facts.hold.empty()) out.push_back("its publishers are held back: " + facts.hold);
  for (const WaitFacts& wait : facts.waits)
    out.push_back(fmt::format("{} in its virtual host {} on {}: {} ({}{})",
                              wait.count == 1
                                  ? "1 publishing connection"
                                  : fmt::format("{} publishing connections", wait.count),
                              wait.count == 1 ? "waits" : "wait", wait.node, wait.text,
                              wait.count == 1 ? "" : "such as ", wait.example));
  return out;
}

Lines missing_consumers(const QueueFacts& facts) {
  if (facts.ready == 0 || !facts.consumers.empty() || purpose_of(facts) != nullptr) return {};
  return {nobody_consumes(facts)};
}

Lines busy_consumers(const QueueFacts& facts) {
  if (facts.ready == 0 || facts.consumers.empty() || facts.state != "running" ||
      facts.pace.reached != broker::PaceLimit::none)
    return {};
  return {consumers_wait(facts)};
}

Lines paced_deliveries(const QueueFacts& facts) {
  const PaceFacts& pace = facts.pace;
  Lines out;
  if (pace.reached != broker::PaceLimit::none) out.push_back(pace_wait(facts));
  if (pace.limits.max_unacked != 0 && pace.auto_ack_consumer)
    out.push_back(fmt::format(
        "consumer {} acknowledges automatically, so max-unacked does not limit its work; let it "
        "subscribe with manual acknowledgements",
        printable(*pace.auto_ack_consumer)));
  return out;
}

Lines full_look_ahead(const QueueFacts& facts) {
  if (!facts.groups) return {};
  const broker::LookAheadReport& ahead = facts.groups->look_ahead;
  // A look-ahead that is full of small, free keys holds nothing up.
  const bool has_large_key = ahead.largest && ahead.largest->waiting >= ahead.messages / 10;
  if (!ahead.is_full || (ahead.has_free && !has_large_key)) return {};
  return {full_look_ahead_reason(*facts.groups)};
}

Lines dying_messages(const QueueFacts& facts) {
  if (purpose_of(facts) != nullptr || facts.died <= std::max(kRateNoise, facts.out)) return {};
  return {fmt::format(
      "more messages leave unconsumed ({:.1f}/s: expired, dropped or rejected) than consumers "
      "get ({:.1f}/s)",
      facts.died, facts.out)};
}

Lines waiting_dead_letters(const QueueFacts& facts) {
  if (facts.dead_letters == 0) return {};
  return {fmt::format("{} dead letters are kept until the queues behind exchange '{}' have them",
                      facts.dead_letters, facts.dead_letter_exchange)};
}

Lines slow_confirms(const QueueFacts& facts) {
  if (facts.sync_s > kSlow_s) return {sync_time_text(facts) + " on average: it holds confirms up"};
  if (facts.confirm_s <= kSlow_s) return {};
  return {confirm_time_text(facts) + " on average" +
          (facts.behind.empty() ? "" : ", and copies hold it up: " + facts.behind.front())};
}

Lines higher_inflow(const QueueFacts& facts) {
  const double outflow = facts.out + facts.died;
  if (purpose_of(facts) != nullptr || facts.ready == 0 || facts.in <= outflow + kRateNoise)
    return {};
  return {
      fmt::format("more messages come in ({:.1f}/s) than go out ({:.1f}/s)", facts.in, outflow)};
}

Lines waiting_commits(const QueueFacts& facts) {
  if (facts.waiting_commits == 0) return {};
  return {fmt::format(
      "{} committed transactions wait here for a target queue that is unavailable or full; their "
      "deliveries count as unacknowledged",
      facts.waiting_commits)};
}

}  // namespace wait_checks

std::vector<std::string> ruled_out_causes(const QueueFacts& facts) {
  std::vector<std::string> out;
  if (const char* purpose = purpose_of(facts))
    out.push_back(fmt::format("it needs no consumer, because {}", purpose));
  if (facts.confirm_s > 0 && facts.confirm_s <= kSlow_s) out.push_back(confirm_time_text(facts));
  if (facts.sync_s > 0 && facts.sync_s <= kSlow_s) out.push_back(sync_time_text(facts));
  return out;
}

}  // namespace warren::server
