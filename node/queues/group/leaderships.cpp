#include "node/queues/group/leaderships.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/bound.h"
#include "base/plumbing/probe.h"

namespace warren::broker {

namespace {

/// A client may have got a returned message again, so all other claims go first.
void put_returns_last(std::vector<Holding>& holdings) {
  std::stable_partition(holdings.begin(), holdings.end(),
                        [](const Holding& holding) { return holding.claim != Claim::returned; });
}

/// The first claim to a message wins. One client may have acknowledged a message that another still
/// claims, and a client that has lost a message after the grace goes on claiming it. Acknowledgements
/// therefore go first, and then the latest deliveries.
void order_rival_claims(std::vector<Holding>& holdings) {
  const auto rank = [](const Holding& holding) { return holding.is_acknowledged() ? 0 : std::uint64_t{holding.age_ms} + 1; };
  if (std::ranges::is_sorted(holdings, {}, rank)) return;
  std::map<std::uint64_t, std::size_t> places;  // There are few ranks, so this sorts by counting.
  for (const Holding& holding : holdings) ++places[rank(holding)];
  std::size_t next = 0;
  for (auto& entry : places) next += std::exchange(entry.second, next);
  std::vector<Holding> ordered(holdings.size());
  for (const Holding& holding : holdings) ordered[places[rank(holding)]++] = holding;
  holdings = std::move(ordered);
}

}  // namespace

void apply_report(ServedQueue& queue, pipe::MemberId member, Attachment report) {
  put_returns_last(report.holdings);
  queue.reclaim(member, report.holdings);
  queue.resume_node(member, report.subscribers);
}

void Leaderships::won(metadata::QueueUid uid, std::uint64_t term) {
  ++count_won_;
  Led& led = led_[uid];
  led = {};
  led.term = term;
  led.until = host_.steady_ms() + options_.holders_wait_ms;
  unserved_.insert(uid);
  led.awaited.insert(self_);
  for (const pipe::MemberId member : host_.heard()) led.awaited.insert(member);
  host_.tell_leads(uid, term);
}

void Leaderships::on_attach(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term, Attachment attachment) {
  attached_at_[member] = host_.steady_ms();
  const auto found = led_.find(uid);
  if (found == led_.end() || found->second.term != term) return;
  Led& led = found->second;
  if (attachment.first == 0) return led.served ? apply_report(*led.queue, member, std::move(attachment)) : void();
  if (led.served && !attachment.reports_consumers) return led.queue->expect_from(member, attachment.incarnation, attachment.first);
  if (led.served && attachment.holdings.empty() && !led.attached.contains(member)) {
    led.queue->resume_node(member, attachment.subscribers);
    led.queue->expect_from(member, attachment.incarnation, attachment.first);
    return host_.tell_serves(member, uid, term);
  }
  led.awaited.erase(member);
  if (led.queue) {
    WARREN_PROBE("a node reports its deliveries after the take-over has begun");
    put_returns_last(attachment.holdings);
    led.late[member] = 0;
  }
  led.attached[member] = std::move(attachment);
  led.served ? admit_attached(uid, led) : serve_if_ready(uid);
}

void Leaderships::serve_if_ready(metadata::QueueUid uid) {
  const auto found = led_.find(uid);
  if (found == led_.end() || found->second.queue || !found->second.awaited.empty()) return;
  Led& led = found->second;
  std::vector<Holding> holdings;
  NodeReports reports;
  for (auto& [member, attachment] : led.attached) {
    reports.reported.emplace_back(member, attachment.subscribers);
    reports.had_consumer |= attachment.subscribers.ever;
    const auto theirs = std::exchange(attachment.holdings, {});
    holdings.insert(holdings.end(), theirs.begin(), theirs.end());
  }
  order_rival_claims(holdings);
  led.queue = host_.make_queue(uid, led.term, holdings);
  if (!led.queue) return lost(uid);
  // A node that is heard and has not answered in time may have consumers.
  const auto answered = [&led](pipe::MemberId member) { return led.attached.contains(member); };
  reports.missing = host_.possibly_alive();
  std::erase_if(reports.missing, answered);
  if (!reports.missing.empty()) WARREN_PROBE("a take-over lacks the report of a node");
  reports.had_consumer = (reports.had_consumer || led.queue->remembers_consumer()) && std::ranges::all_of(host_.heard(), answered);
  if (led.queue->take_over(std::move(holdings), std::move(reports))) return serve(uid, led);
  go_on_later(uid);
}

void Leaderships::void_disputed(metadata::QueueUid uid, Range now, std::vector<Holding>& holdings) {
  if (now.first < now.end) {
    Range& all = disputed_.try_emplace(uid, now).first->second;
    all = {std::min(all.first, now.first), std::max(all.end, now.end)};
  }
  // Clients name what they hold to every later leader, too.
  if (const auto found = disputed_.find(uid); found != disputed_.end())
    std::erase_if(holdings, [range = found->second](const Holding& held) {
      return held.position >= range.first && held.position < range.end;
    });
  // The queue gives no position up to an acknowledged one again.
  if (now.first != ~Position{0}) holdings.push_back(Holding::acknowledged(now.end + kLostLead, 0));
}

void Leaderships::go_on_later(metadata::QueueUid uid) {
  WARREN_PROBE("a take-over needs a further turn");
  taken_over_.insert(uid);
  if (std::exchange(is_in_line_, true)) return;
  work_.add([this] {
    while (!taken_over_.empty() && work_.budget().has_room()) take_next_step();
    return is_in_line_ = !taken_over_.empty();
  });
}

void Leaderships::take_next_step() {
  const metadata::QueueUid uid = *taken_over_.begin();
  const auto found = led_.find(uid);
  if (found == led_.end() || !found->second.queue) {
    taken_over_.erase(uid);
  } else if (Led& led = found->second; led.served || led.queue->take_over()) {
    taken_over_.erase(uid);
    led.served ? admit_attached(uid, led) : serve(uid, led);
  }
  work_.budget().pay(10 * kMicrosecondOfWork);
}

void Leaderships::serve(metadata::QueueUid uid, Led& led) {
  WARREN_ASSERT(led.queue && !led.served);
  led.served = true;
  led.awaited.clear();
  host_.served(*led.queue, led.term);
  admit_attached(uid, led);
}

/// Holdings that are still here have missed the take-over. They are applied in steps, before their
/// node's consumers can subscribe and get the same messages again.
void Leaderships::admit_attached(metadata::QueueUid uid, Led& led) {
  constexpr WorkUnits kHoldingCost = 500;
  static constexpr Bound<std::uint64_t> kAssuredHoldings{"assured holdings", 256, 1};
  for (; !led.late.empty(); led.late.erase(led.late.begin())) {
    auto& [member, applied] = *led.late.begin();
    const Attachment& attachment = led.attached.at(member);
    const std::size_t most = std::max<std::uint64_t>(kAssuredHoldings, work_.budget().room_for(kHoldingCost));
    const std::size_t count = std::min(attachment.holdings.size() - applied, most);
    work_.budget().pay(static_cast<WorkUnits>(count) * kHoldingCost);
    led.queue->reclaim(member, std::span(attachment.holdings).subspan(applied, count));
    applied += count;
    if (applied < attachment.holdings.size()) return go_on_later(uid);
    led.queue->resume_node(member, attachment.subscribers);
  }
  led.late.rest();
  const std::uint64_t term = led.term;
  const auto attached = std::exchange(led.attached, {});
  for (const auto& [member, attachment] : attached)
    led.queue->expect_from(member, attachment.incarnation, attachment.first);
  for (const auto& [member, attachment] : attached) host_.tell_serves(member, uid, term);
}

void Leaderships::on_session_lost(pipe::MemberId member) {
  attached_at_.erase(member);
  std::vector<metadata::QueueUid> ready;
  for (auto& [uid, led] : led_) {
    if (led.attached.contains(member)) led.attached.erase(member);
    led.late.erase(member);
    if (led.served) continue;
    led.awaited.erase(member);
    ready.push_back(uid);
  }
  for (const auto uid : ready) serve_if_ready(uid);
}

void Leaderships::tick() {
  if (unserved_.empty()) return;
  const auto heard = host_.heard();
  for (const auto uid : std::vector(unserved_.begin(), unserved_.end())) {
    const auto found = led_.find(uid);
    if (found == led_.end() || found->second.queue) {
      unserved_.erase(uid);
      continue;
    }
    Led& led = found->second;
    led.awaited.erase_if([&](pipe::MemberId member) {
      // Its answer may be queued behind those for other queues.
      constexpr Millis kMostWaits = 10;
      const Millis wait = options_.holders_wait_ms;
      const Millis until = std::clamp(attached_at_[member] + wait, led.until, led.until + kMostWaits * wait);
      return until <= host_.steady_ms() || (member != self_ && std::find(heard.begin(), heard.end(), member) == heard.end());
    });
    serve_if_ready(uid);
  }
}

std::vector<std::pair<metadata::QueueUid, std::uint64_t>> Leaderships::led(metadata::QueueUid behind, std::size_t most) const {
  std::vector<std::pair<metadata::QueueUid, std::uint64_t>> out;
  for (auto at = led_.upper_bound(behind); at != led_.end() && out.size() < most; ++at)
    out.emplace_back(at->first, at->second.term);
  return out;
}

std::uint64_t Leaderships::term(metadata::QueueUid uid) const {
  const auto found = led_.find(uid);
  return found == led_.end() ? 0 : found->second.term;
}

}  // namespace warren::broker
