#include "node/protocols/mqtt/state/session_ends.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "node/broker/broker.h"
#include "node/protocols/mqtt/state/will_rights.h"

namespace warren::broker::mqtt_state {

namespace {

/// An entry that is due so long before its timer gets a new time, so that no pass finds it again.
constexpr Millis kPostponedFromMs = 60'000;

/// How much offline time may pass before it is stored, and thus how much a restart can forget.
Millis saving_period(const SessionRecord& session) {
  constexpr Millis kHourMs = 3'600'000;
  return std::clamp(Millis{1'000} * session.expiry_s / 8, kHourMs, 12 * kHourMs);
}

/// The entry of a discarded session remains only for a will that is due later.
bool is_discarded(const Entry& entry, const SessionRecord& session) {
  return entry.due_ms > session.ends_ms;
}

std::uint64_t offline_revision_of(const Entry& entry, const SessionRecord& session) {
  return session.offline_revision != 0 ? session.offline_revision : entry.revision;
}

}  // namespace

SessionEnds::SessionEnds(Broker& broker, Outbox& outbox)
    : broker_(broker), outbox_(outbox), timers_(broker.env()) {}

Millis SessionEnds::time_offline(const Entry& entry, const SessionRecord& session) {
  if (entry.holder != 0) return 0;
  return timers_.read(offline_revision_of(entry, session), Millis{1'000} * session.offline_s);
}

Millis SessionEnds::time_left(const Entry& entry, const SessionRecord& session) {
  if (session.ends_ms == SessionRecord::kNever) return std::numeric_limits<Millis>::max();
  return Millis{1'000} * session.expiry_s - time_offline(entry, session);
}

bool SessionEnds::has_ended(const Entry& entry, const SessionRecord& session, Millis ago_ms) {
  return is_discarded(entry, session) || time_left(entry, session) <= -ago_ms;
}

SessionEnds::Timer SessionEnds::check_timer(const Entry& entry) {
  if (entry.holder != 0 || entry.due_ms == 0) return Timer::nothing_due;
  const auto session = decode_session(entry.value);
  if (!session || is_discarded(entry, *session) || session->ends_ms == SessionRecord::kNever)
    return Timer::nothing_due;
  const Millis offline_ms = time_offline(entry, *session);
  if (offline_ms >= Millis{1'000} * session->expiry_s) return Timer::expired;
  const Millis unsaved_ms = offline_ms - Millis{1'000} * session->offline_s;
  return unsaved_ms >= saving_period(*session) ? Timer::should_be_saved : Timer::nothing_due;
}

bool SessionEnds::is_due_too_early(const Entry& entry) {
  const auto session = decode_session(entry.value);
  const auto now = static_cast<std::uint64_t>(broker_.wall_ms());
  if (!session || (session->will && session->will_ms <= now)) return false;
  return !has_ended(entry, *session) && time_left(entry, *session) < kPostponedFromMs;
}

void SessionEnds::disconnect(const Entry& entry, Ending ending,
                             std::optional<std::uint32_t> expiry_s, Millis grace_ms, Done done,
                             bool checks_will) {
  SessionRecord session = decode_session(entry.value).value_or(SessionRecord{});
  session.expiry_s = expiry_s.value_or(session.expiry_s);
  const auto now = static_cast<std::uint64_t>(broker_.wall_ms());
  const auto after = [now](std::uint32_t seconds) { return now + std::uint64_t{1'000} * seconds; };
  session.ends_ms =
      session.expiry_s == kNeverExpires ? SessionRecord::kNever : after(session.expiry_s);
  if (ending == Ending::without_will) session.will.reset();
  if (session.will) session.will_ms = std::min(after(session.will->delay_s), session.ends_ms);
  if (session.will && checks_will && session.will_ms > now) session.will_ms += kWillCheckMs;
  session.node_left = ending == Ending::node_leaves;
  if (session.node_left)
    session.will_ms = std::max(session.will_ms, now + static_cast<std::uint64_t>(grace_ms));
  store(entry, std::move(session), std::move(done));
}

void SessionEnds::advance(const Entry& entry, Done done) {
  store(entry, decode_session(entry.value).value_or(SessionRecord{}), std::move(done));
}

void SessionEnds::decide_will(const Entry& entry, bool granted, Done done) {
  SessionRecord session = decode_session(entry.value).value_or(SessionRecord{});
  session.will_ms = 0;
  if (!granted) session.will.reset();
  store(entry, std::move(session), std::move(done));
}

void SessionEnds::store(const Entry& entry, SessionRecord session, Done done) {
  const auto now = static_cast<std::uint64_t>(broker_.wall_ms());
  SessionChange next{{.vhost = entry.vhost, .expect = {{entry.key, entry.revision}}}};
  const bool has_lost_all = deleted_.has_lost_all(entry, session);
  if (has_lost_all && !session.node_left) session.will_ms = std::min(session.will_ms, now);
  if (session.will && session.will_ms <= now) {
    if (may_publish_will(broker_, entry, *session.will))
      next.will_key = outbox_.add(next.change, session.will->message);
    session.will.reset();
  }
  const std::uint64_t revision = new_revision(broker_);
  const bool ended = has_lost_all || has_ended(entry, session);
  if (ended) {
    session.ends_ms = std::min(session.ends_ms, now);
    discard(next, entry.key.substr(1), std::exchange(session.queues, {}));
  } else if (entry.holder != 0) {
    timers_.read(revision);  // The other nodes start their timers when they find the new entry.
  } else {
    session.offline_revision = offline_revision_of(entry, session);
    session.offline_s = static_cast<std::uint32_t>(time_offline(entry, session) / 1'000);
    if (session.ends_ms <= now)
      session.ends_ms = now + static_cast<std::uint64_t>(time_left(entry, session));
  }
  session.has_lost_queue = deleted_.has_lost_any(entry, session);
  const auto queue_count = count_lasting_queues(broker_, entry.vhost, session.queues);
  session.had_queues = queue_count != 0;
  session.had_both_queues = queue_count > 1;
  std::uint64_t due = ended ? SessionRecord::kNever : session.ends_ms;
  if (session.will) due = std::min(due, session.will_ms);
  if (ended && !session.will)
    next.change.erase.push_back(entry.key);
  else
    next.change.put.push_back({.key = entry.key,
                               .revision = revision,
                               .due_ms = due == SessionRecord::kNever ? 0 : due,
                               .value = encode(session)});
  commit(std::move(next), std::move(done));
}

void SessionEnds::discard(SessionChange& to, std::string_view client_id,
                          const std::vector<std::string>& queues) const {
  to.change.erase_prefixes.push_back(packets_prefix(client_id));
  for (const std::string& name : queues)
    if (const metadata::QueueDef* def = broker_.catalogue().find_queue(to.change.vhost, name))
      if (std::ranges::count(to.queues, def->uid) == 0) to.queues.push_back(def->uid);
}

void SessionEnds::commit(SessionChange change, Done done, std::function<bool()> is_wanted) {
  std::string vhost = change.change.vhost;
  std::vector<metadata::Command> commands;
  commands.emplace_back(std::move(change.change));
  for (auto& deletion : broker_.queue_deleter().debts().unsealed_deletions_of(change.queues))
    commands.push_back(std::move(deletion));
  Done committed = [this, vhost = std::move(vhost), will_key = std::move(change.will_key),
                    done = std::move(done)](const Result<void>& result) {
    if (result && !will_key.empty()) outbox_.send(vhost, will_key, {});
    done(result);
  };
  line_.add({std::move(commands), std::move(committed), std::move(is_wanted)});
}

}  // namespace warren::broker::mqtt_state
