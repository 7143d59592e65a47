#include "node/protocols/mqtt/state/sweeper.h"

#include <algorithm>

#include "node/broker/broker.h"
#include "node/broker/owners/local_owners.h"
#include "node/protocols/mqtt/state/sessions.h"

namespace warren::broker::mqtt_state {

namespace {

constexpr std::size_t kSweptPerStep = 16;
constexpr std::size_t kChangesAtOnce = 2'000;
/// A node checks its own entries and connections this often, and less often if they are many.
constexpr Millis kOwnCheckMs = 3'000;
constexpr std::size_t kOwnCheckedPerMs = 10;
/// Each full step of a round over the sessions' timers delays the next round by this much.
constexpr Millis kRoundMsPerStep = 3;
/// A new leader may still suspect nodes from which it was cut off itself.
constexpr Millis kLeaderSettlesMs = 2'000;

}  // namespace

Sweeper::Sweeper(Sessions& sessions, SessionEnds& ends, std::function<bool()> leads)
    : sessions_(sessions), broker_(sessions.broker()), ends_(ends), leads_(std::move(leads)) {}

void Sweeper::tick() {
  const Millis now = broker_.steady_ms();
  if (!leads_())
    leads_since_.reset();
  else if (!leads_since_)
    leads_since_ = now;
  if (leads_since_) groups_.step();
  if (pass_) return;
  const Millis interval =
      std::max(kOwnCheckMs, static_cast<Millis>(sessions_.connection_count() / kOwnCheckedPerMs));
  Pass pass{{}, leads_since_.has_value(), !own_checked_ms_ || now - *own_checked_ms_ >= interval};
  pass.reads_timers = now >= next_round_ms_;
  if (!pass.leads && !pass.own && !pass.reads_timers) return;
  if (pass.reads_timers) next_round_ms_ = now;
  if (pass.own) own_checked_ms_ = now;
  for (const auto& [name, vhost] : broker_.catalogue().vhosts())
    if (!vhost.client_state.by_due().empty() || !vhost.client_state.by_holder().empty())
      pass.vhosts.push_back(name);
  if (pass.vhosts.empty() && !pass.own && ends_.deleted_queues().empty()) return;
  pass_ = std::make_unique<Pass>(std::move(pass));
  if (step()) broker_.env().in_slices("mqtt_sessions", [this] { return step(); });
}

bool Sweeper::step() {
  Pass& pass = *pass_;
  if (pass.checks_deleted_queues && step_deleted_queues()) return true;
  pass.checks_deleted_queues = false;
  if (pass.vhosts.empty()) {
    if (pass.reads_timers && ends_.timers().drop_unread(4 * kSweptPerStep)) return true;
    pass.reads_timers = false;
    if (pass.own && sessions_.check_connections(4 * kSweptPerStep)) return true;
    pass_.reset();
    return false;
  }
  const metadata::ClientState* state = state_of(broker_.catalogue(), pass.vhosts.back());
  if (state != nullptr && step_stage(*state)) return true;
  if (pass.stage == Stage::offline) {
    pass.vhosts.pop_back();
    pass.stage = Stage::due;
  } else {
    pass.stage = pass.stage == Stage::due ? Stage::held : Stage::offline;
  }
  pass.cursor.reset();
  return true;
}

bool Sweeper::step_stage(const metadata::ClientState& state) {
  if (pass_->stage == Stage::due) return step_due(state);
  if (pass_->stage == Stage::held) return step_held(state);
  return pass_->reads_timers && step_offline(state);
}

bool Sweeper::step_deleted_queues() {
  return changing_.size() < kChangesAtOnce &&
         ends_.deleted_queues().visit_some(pass_->leads, kSweptPerStep, [this](const Entry& entry) {
           if (SessionEnds::Done done = begin_change(entry)) ends_.advance(entry, std::move(done));
         });
}

bool Sweeper::step_due(const metadata::ClientState& state) {
  Cursor& cursor = pass_->cursor;
  for (std::size_t n = 0; n < kSweptPerStep; ++n) {
    const auto at = cursor ? state.by_due().upper_bound(*cursor) : state.by_due().begin();
    if (!pass_->leads || at == state.by_due().end() || changing_.size() >= kChangesAtOnce ||
        std::cmp_greater(at->first, broker_.wall_ms()))
      return false;
    cursor = *at;
    const Entry& entry = *state.find(at->second);
    if (entry.key.front() == kSession &&
        (sessions_.returning().holds(entry) || ends_.is_due_too_early(entry)))
      continue;
    SessionEnds::Done done = begin_change(entry);
    if (!done) continue;
    if (entry.key.front() == kSession)
      ends_.advance(entry, std::move(done));
    else
      ends_.commit({{entry.vhost, {{entry.key, entry.revision}}, {entry.key}}}, std::move(done));
  }
  return true;
}

bool Sweeper::step_held(const metadata::ClientState& state) {
  Cursor& cursor = pass_->cursor;
  for (std::size_t n = 0; n < kSweptPerStep; ++n) {
    const auto at = cursor ? state.by_holder().upper_bound(*cursor) : state.by_holder().begin();
    if (at == state.by_holder().end()) return false;
    if (changing_.size() >= kChangesAtOnce) {
      if (pass_->own) own_checked_ms_.reset();  // The next tick continues the check.
      return false;
    }
    cursor = *at;
    const bool own = at->first == own_holder(broker_);
    // The sessions of a holder come behind its outbox.
    if (own ? !pass_->own
            : !is_dead(at->first) ||
                  (at->second.front() == kSession && awaits_clients_of(at->first))) {
      cursor->second = "\xff";  // behind all keys of this holder
      continue;
    }
    const Entry& entry = *state.find(at->second);
    // The clients of a dead member have had their time. After a standby's promotion, the holders
    // are members of another cluster, whose clients have not.
    const bool is_listed = broker_.catalogue().find_member(entry.holder) != nullptr;
    if (entry.key.front() == kOutbox)
      sessions_.outbox().send(entry.vhost, entry.key, {});
    else if (!own || !sessions_.holds(entry))
      take_over(entry, own || !is_listed ? kWillGraceMs : 0);
  }
  return true;
}

/// Every node runs the timers, so that a new leader need not start them again. The leader also
/// ends the sessions whose entries are not due because some wall clock is wrong. It saves at most
/// one timer in a step, which spreads the writes for sessions that went offline together.
bool Sweeper::step_offline(const metadata::ClientState& state) {
  using Timer = SessionEnds::Timer;
  bool may_save = changing_.size() < kChangesAtOnce / 2;
  Cursor& cursor = pass_->cursor;
  for (std::size_t n = 0; n < kSweptPerStep; ++n) {
    const auto at = cursor ? state.upper_bound(cursor->second) : state.lower_bound(session_key(""));
    if (at == state.end() || at->first.front() != kSession) return false;
    cursor.emplace(0, at->first);
    const Entry& entry = at->second;
    const Timer timer = ends_.check_timer(entry);
    if (timer == Timer::nothing_due || !pass_->leads || changing_.size() >= kChangesAtOnce ||
        sessions_.returning().holds(entry))
      continue;
    if (timer == Timer::should_be_saved && !std::exchange(may_save, false)) continue;
    if (SessionEnds::Done done = begin_change(entry)) ends_.advance(entry, std::move(done));
  }
  next_round_ms_ += kRoundMsPerStep;
  return true;
}

bool Sweeper::is_dead(std::uint64_t member) const {
  if (!leads_since_ || broker_.steady_ms() - *leads_since_ < kLeaderSettlesMs) return false;
  if (broker_.catalogue().find_member(member) == nullptr) return true;
  const Millis silent_ms = broker_.env().dead_for_ms(member);
  return silent_ms >= kWillGraceMs && broker_.clients().owners().silent_members.is_due(
                                          membership::Reaction::publish_wills, member, silent_ms);
}

bool Sweeper::awaits_clients_of(std::uint64_t member) const {
  return broker_.catalogue().find_member(member) != nullptr &&
         sessions_.returning().holds_all(broker_.env().dead_for_ms(member) - kWillGraceMs);
}

void Sweeper::take_over(const Entry& entry, Millis grace_ms) {
  if (SessionEnds::Done done = begin_change(entry))
    ends_.disconnect(entry, Ending::node_leaves, std::nullopt, grace_ms, std::move(done));
}

SessionEnds::Done Sweeper::begin_change(const Entry& entry) {
  if (!changing_.insert(entry.revision).second) return {};
  // After a failure, the next pass finds the entry again.
  return
      [this, alive = std::weak_ptr<char>(alive_), revision = entry.revision](const Result<void>&) {
        if (!alive.expired()) changing_.erase(revision);
      };
}

}  // namespace warren::broker::mqtt_state
