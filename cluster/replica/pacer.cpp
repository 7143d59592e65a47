// The timers of the groups, and their way through the lines and windows.
#include "cluster/replica/pacer.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace warren::replica {

using storage::GroupUid;

namespace {

constexpr Millis kSoonMs = 20;
constexpr Millis kRestMs = 5'000;          // the interval between checks of an idle group
constexpr std::uint8_t kNominations = 50;  // then the group holds an ordinary election
constexpr std::uint8_t kPromptRests = 1, kRareRests = 2;
constexpr std::uint8_t kMostFailures = 8;
constexpr std::size_t kMostStranded = 4'096;

std::uint8_t bit_of(Work work) {
  return static_cast<std::uint8_t>(1U << static_cast<unsigned>(work));
}

bool is_leaderless(const Group& group) { return group.core().leader() == raft::kNoNode; }

}  // namespace

Pacer::Pacer(Links links, const PacingOptions& options, std::uint64_t seed)
    : links_(std::move(links)),
      slice_(options.slice),
      holds_elections_(options.holds_elections),
      prng_(seed),
      lines_(options.window, links_.raft.heartbeat_ms) {}

void Pacer::add(Group& group) {
  group.pacing.is_paced = links_.raft.quiet && !group.machine().followers_wait();
  if (!group.pacing.is_paced) unpaced_.insert(group.uid());
}

void Pacer::remove(Group& group) {
  unpaced_.erase(group.uid());
  if (group.pacing.is_admitted) release(group);
}

void Pacer::hurry(GroupUid uid) {
  Group* group = find(uid);
  if (group == nullptr || !group->pacing.is_paced) return;
  group->pacing.is_awaited = true;
  const Millis now = links_.clock.steady_ms();
  // The agreed successor hears of the same client, and comes first.
  const bool waits = queueing_ms() != 0 && group->core().role() != raft::Role::leader &&
                     succession_delay(*group, links_.peers) != 0;
  if (waits && has_present_majority(group->core(), links_.peers))
    return arm(*group, now + queueing_ms());
  review(*group, now);
  if (has_work()) links_.wake();
}

GroupUid Pacer::take_stranded() {
  return stranded_.empty() ? 0 : stranded_.extract(stranded_.begin()).value();
}

void Pacer::nominate(Group& group) {
  const Millis now = links_.clock.steady_ms();
  group.pacing.nominations = kNominations;
  if (!group.pacing.is_paced) return tick_unpaced(group, now);
  review(group, now);
  links_.wake();
}

void Pacer::note_proposal(Group& group, Millis now) {
  if (group.pacing.is_paced) recent_.note(links_.raft.self, group.uid(), group.pacing, now);
}

void Pacer::before_message(Group& group, const raft::Message& message, Millis now) {
  if (stand_back_ms_ != 0) step_down(group, now);
  if (!group.pacing.is_paced) return;
  raft::Core& core = group.core();
  if (const auto* append = std::get_if<raft::Append>(&message.payload)) {
    for (std::optional<Pass>* pass : {&pass_, &next_})
      if (*pass && (*pass)->restarted.contains(message.from)) (*pass)->led_anew.insert(group.uid());
    if (!append->entries.empty() && append->entries.back().kind == raft::EntryKind::data)
      recent_.note(message.from, group.uid(), group.pacing, now);
  } else if (const auto* ask = std::get_if<raft::PreVote>(&message.payload)) {
    if (links_.peers.suspected(core.leader()))
      forget_leader(group, succession_delay(group, links_.peers), now);
    if (!is_leaderless(group)) return;
    const raft::LogEnd theirs{ask->last_term, ask->last_index}, ours = core.promised();
    // The candidate cannot get this vote, so this member has to stand instead.
    if (ours > theirs && core.role() == raft::Role::follower && group.pacing.failures == 0)
      group.pacing.nominations = std::max<std::uint8_t>(group.pacing.nominations, 1);
    // Two members that stand at once would split the votes. Each hears the other's question before
    // the answer to its own, so the one that comes later in the succession can give way.
    if (core.role() == raft::Role::pre_candidate && group.pacing.nominations == 0 &&
        (theirs > ours ||
         (theirs == ours && succeeds_before(group.uid(), message.from, core.self())))) {
      advance(group, now);
      core.step_down(0);
    }
    if (group.pacing.nominations != 0) arm(group, now);
  } else if (group.pacing.is_admitted) {
    Place& place = places_.at(group.uid());
    const auto* vote = std::get_if<raft::PreVoteReply>(&message.payload);
    if (vote != nullptr && !vote->granted) place.was_refused = true;
    const auto* read = std::get_if<raft::ReadReply>(&message.payload);
    if (read != nullptr && !read->ok && place.kind == Place::Kind::question &&
        message.from == core.leader())
      forget_leader(group, succession_delay(group, links_.peers), now);
  }
}

// ---- timers -------------------------------------------------------------------------------------

void Pacer::arm(Group& group, Millis at) {
  if (at >= group.pacing.due_ms) return;  // the existing timer fires first
  group.pacing.due_ms = at;
  timers_.add(at, group.uid());
}

/// This runs for every message of a busy group, so it decides nothing that can wait for the timer.
void Pacer::schedule(Group& group, Millis now) {
  GroupPacing& pacing = group.pacing;
  pacing.rests = 0;
  if (!is_leaderless(group)) pacing.nominations = pacing.failures = 0;
  if (pacing.is_admitted) {
    const Place& place = places_.at(group.uid());
    if (!is_finished(group, place)) return arm(group, place.retry_at);
    lines_.note_finished(pacing.work, now - place.since);
    release(group);
  } else if (pacing.work != Work::none) {
    return void(review(group, now));
  }
  const bool soon = group.busy() || pacing.nominations != 0 || pacing.hands_over;
  const Millis at = std::min(group.core().deadline(), soon ? now + kSoonMs : kNever);
  if (at >= pacing.due_ms) return;
  arm(group, pacing.is_paced ? std::max(at, now) + queueing_ms() : at);
}

void Pacer::tick() {
  const Millis now = links_.clock.steady_ms();
  if (links_.peers.doubts(now) || stand_back_ms_ != 0) {
    next_pass();
    for (const GroupUid uid : unpaced_) {
      Group& group = *find(uid);
      if (stand_back_ms_ != 0) step_down(group, now);
      arm(group, std::max(now, group.core().deadline()));
    }
  }
  timers_are_behind_ = true;
  run();
  if (has_work()) links_.wake();
}

void Pacer::run() {
  const Millis now = links_.clock.steady_ms();
  note_changed_peers(now);
  continue_pass(now);
  for (std::size_t n = 0; timers_are_behind_ && n < slice_; ++n) {
    if (!(timers_are_behind_ = timers_.any_due(now))) break;
    const Timers::Timer timer = timers_.take();
    Group* group = find(timer.uid);
    if (group == nullptr || group->pacing.due_ms != timer.at) continue;
    group->pacing.due_ms = kNever;
    on_timer(*group, now);
  }
  if (!lines_.has_ready(now)) return;
  for (std::size_t work = 0; work < kKindsOfWork; ++work) admit(static_cast<Work>(work), now);
}

bool Pacer::has_work() const {
  return timers_are_behind_ || pass_ || (next_ && next_->is_urgent) ||
         lines_.has_ready(links_.clock.steady_ms());
}

void Pacer::on_timer(Group& group, Millis now) {
  if (!group.pacing.is_paced) return tick_unpaced(group, now);
  if (group.pacing.is_admitted) return follow_up(group, places_.at(group.uid()), now);
  if (group.pacing.work != Work::none && group.busy()) links_.touch(group);
  if (!review(group, now)) return;
  group.on_rest();
  group.pacing.rests = std::min<std::uint8_t>(group.pacing.rests + 1, kRareRests);
}

/// The time until an idle group is checked again. The first checks release its memory. The later
/// ones are a precaution: all groups together get at most 2,000 of them in a second at first, and
/// then 125.
Millis Pacer::rest_ms(const Group& group) const {
  const auto groups = static_cast<Millis>(links_.groups.size());
  const Millis rare = group.pacing.rests < kRareRests ? groups / 2 : groups * 8;
  const Millis interval = group.pacing.rests < kPromptRests ? kRestMs : std::max(kRestMs, rare);
  // The checks of groups that came to rest together are spread out, in steps that share a list.
  constexpr std::uint64_t kSteps = 64;
  return interval + interval / 5 * static_cast<Millis>(group.uid() % kSteps) / Millis{kSteps};
}

void Pacer::tick_unpaced(Group& group, Millis now) {
  raft::Core& core = group.core();
  if (group.pacing.nominations != 0 && is_leaderless(group)) {
    --group.pacing.nominations;
    core.tick(now);
    core.stand();
  } else if (!group.busy() && core.deadline() > now) {
    return schedule(group, now);  // the group has heard from its peers meanwhile
  } else if (!group.busy() && core.rests(now)) {
    group.on_rest();
    return arm(group, now + kRestMs);
  }
  group.tick(now);
  links_.touch(group);  // draining reschedules the group
}

/// As need_of(), with the reasons of the whole node to hold a campaign back.
Need Pacer::need(Group& group, Millis now) {
  Need need = need_of(group, links_.peers, links_.raft, now);
  // A queue in use does not wait behind the long rebuilds of idle ones.
  if (need.work == Work::refill && RecentGroups::is_busy(group.pacing, now))
    need.work = Work::catch_up;
  const bool campaigns = need.work != Work::none && !group.busy() &&
                         (is_leaderless(group) || !links_.peers.is_present(group.core().leader()));
  const bool is_held = holds_elections_ || !is_permitted_;
  if (need.forgets_leader || (campaigns && is_held)) forget_leader(group, 0, now);
  // A time-out does not count the time that the awaited message may be spending in a queue.
  const bool is_time_out = need.at != kNever && need.at == group.core().deadline();
  if (is_time_out || need.work == Work::stand_in) need.at += queueing_ms();
  if (!campaigns || group.pacing.nominations != 0) return need;
  if (is_held) return {};
  // A campaign that the others refuse is repeated less and less often, at the latest after half a
  // millisecond for each group of the node. That bounds the rate of all such campaigns together.
  if (group.pacing.failures != 0 && !group.pacing.is_awaited)
    need.at += std::min(Millis{125} << group.pacing.failures,
                        static_cast<Millis>(links_.groups.size() / 2));
  return need;
}

/// Puts the group into the line that it belongs in, or sets its timer. Returns true if it rests.
bool Pacer::review(Group& group, Millis now) {
  GroupPacing& pacing = group.pacing;
  if (pacing.is_admitted) return schedule(group, now), false;
  if (group.core().role() != raft::Role::leader) pacing.hands_over = false;
  if (pacing.is_awaited && stranded_.size() < kMostStranded &&
      !has_present_majority(group.core(), links_.peers))
    stranded_.insert(group.uid());
  const Need next = need(group, now);
  if (next.work != Work::none && next.at <= now) {
    pacing.work = next.work;
    if ((pacing.listed & bit_of(next.work)) == 0) lines_.add(next.work, group.uid());
    pacing.listed |= bit_of(next.work);
    // A snapshot that has begun holds a part of the node's budget, and must go on or give it back.
    // All waiting groups together get about four such turns in a millisecond.
    if (group.busy())
      arm(group, now + std::max<Millis>(250, static_cast<Millis>(lines_.size(next.work) / 4)));
    return false;
  }
  pacing.work = Work::none;
  if (next.at != kNever) return arm(group, next.at), false;
  if (!is_leaderless(group)) pacing.is_awaited = false;
  if (group.core().deadline() != kNever) arm(group, now + rest_ms(group));
  return true;
}

void Pacer::forget_leader(Group& group, Millis delay, Millis now) {
  raft::Core& core = group.core();
  if (core.role() != raft::Role::follower || is_leaderless(group)) return;
  core.peer_suspected(core.leader(), delay, now);
  links_.touch(group);
}

void Pacer::step_down(Group& group, Millis now) {
  if (const raft::Config& config = group.core().config();
      group.core().role() == raft::Role::leader && config.voters.size() == 1 && !config.joint() &&
      (config.single() || has_unlogged_state(group.uid())))
    return;  // No other member could take over.
  const bool follows = group.core().role() == raft::Role::follower;
  group.core().tick(now, raft::Core::Timers::hold);
  group.core().step_down(stand_back_ms_);
  if (!follows) links_.touch(group);
}

// ---- windows ------------------------------------------------------------------------------------

void Pacer::admit(Work work, Millis now) {
  constexpr std::size_t kCostOfWork = 8;  // in looks at a stale entry
  for (std::size_t cost = 0; cost < slice_; ++cost) {
    const auto uid = lines_.take(work, now);
    if (!uid) return;
    Group* group = find(*uid);
    if (group == nullptr) continue;
    GroupPacing& pacing = group->pacing;
    pacing.listed &= static_cast<std::uint8_t>(~bit_of(work));
    if (pacing.is_admitted || pacing.work != work) continue;
    // A node may have come or gone while the group waited.
    if (const Need next = need(*group, now); next.work != work || next.at > now) {
      review(*group, now);
      continue;
    }
    pacing.is_admitted = true;
    lines_.enter(work, now);
    Place& place = places_[*uid] = Place{.since = now, .progress_at = now};
    if (work == Work::catch_up || work == Work::refill)
      place.target = group->core().log().last_index();
    act(*group, place, now);
    cost += kCostOfWork;
  }
}

/// Does the group's work, for the first time or again.
void Pacer::act(Group& group, Place& place, Millis now) {
  raft::Core& core = group.core();
  GroupPacing& pacing = group.pacing;
  if (stand_back_ms_ != 0) step_down(group, now);
  advance(group, now);
  links_.touch(group);
  if (core.role() == raft::Role::follower && !is_leaderless(group) && !group.busy() &&
      links_.peers.is_present(core.leader())) {
    // A leader answers a read with a heartbeat, and any other member refuses it.
    core.read(0);
    place.kind = Place::Kind::question;
    place.deadline = core.deadline();
    place.retry_at = now + queueing_ms() + links_.peers.patience_ms(core.leader()) +
                     links_.peers.round_trip_ms(core.leader());
    return;
  }
  if (core.role() != raft::Role::leader) {
    if (!links_.peers.is_present(core.leader())) forget_leader(group, 0, now);
    place.kind = Place::Kind::campaign;
    if (pacing.nominations != 0) {
      --pacing.nominations;
      if (core.deadline() > now) core.stand();
    }
  } else if (pacing.hands_over) {
    pacing.hands_over = false;
    place.kind = Place::Kind::transfer;
    if (now < hand_over_.until && !hand_over_.disc_stalls) before_transfer(group.uid());
    if (now < hand_over_.until) hand_over_.begin(group.uid(), core, links_.peers);
  }
  group.tick(now);
  const bool soon = group.busy() || pacing.nominations != 0;
  place.retry_at = soon ? now + kSoonMs : std::max(core.deadline(), now + kSoonMs);
  if (pacing.work == Work::refill) return;
  // A lone leader has no deadline, but its place must expire like any other.
  if (place.retry_at == kNever) place.retry_at = now + lines_.patience_ms(pacing.work);
  place.retry_at += queueing_ms();
}

/// The timer of an admitted group is due. While other groups wait, an answer is more likely queued
/// than lost, so the intervals between the repetitions double.
void Pacer::follow_up(Group& group, Place& place, Millis now) {
  if (now < place.retry_at || is_finished(group, place)) return schedule(group, now);
  const Work work = group.pacing.work;
  const bool crowded = lines_.is_crowded(work);
  if (place.target != 0) {
    const raft::Index matches = sum_of_matches(group.core());
    if (std::exchange(place.matches, matches) != matches) place.progress_at = now;
  }
  const Millis expires_at = crowded ? place.progress_at + lines_.patience_ms(work) : now;
  // The queues may have grown since the timer was set.
  if (const Millis answered_by = place.since + queueing_ms();
      now < answered_by && work != Work::refill)
    return arm(group, place.retry_at = answered_by);
  const bool asks = place.kind == Place::Kind::question;
  if (asks && (now < expires_at || links_.peers.crowded(group.core().leader())))
    return arm(group, place.retry_at = std::max(expires_at, now + kSoonMs));
  if (!asks && (!crowded || now < expires_at)) {
    act(group, place, now);
    if (crowded && work != Work::refill)
      place.retry_at = std::max(place.retry_at, std::min(2 * now - place.progress_at, expires_at));
    return;
  }
  if (crowded) lines_.note_expired(work, now);
  if (asks) forget_leader(group, succession_delay(group, links_.peers), now);
  release(group);
  schedule(group, now);
}

bool Pacer::is_finished(const Group& group, const Place& place) const {
  using Kind = Place::Kind;
  const raft::Core& core = group.core();
  if (core.role() == raft::Role::leader) {
    if (place.kind == Kind::transfer) return core.transferee() == raft::kNoNode;
    if (place.kind == Kind::campaign) return core.effective();
    return members_have_answered(core, links_.peers, links_.raft, place.since, place.target);
  }
  if (!is_leaderless(group))
    return place.kind != Kind::question || core.deadline() != place.deadline ||
           links_.peers.heard_ms(core.leader()) >= place.since ||
           !links_.peers.is_present(core.leader());
  if (!has_present_majority(core, links_.peers)) return true;
  if (core.role() == raft::Role::follower) return place.kind != Kind::transfer;
  return place.was_refused && core.role() == raft::Role::pre_candidate;
}

void Pacer::release(Group& group) {
  GroupPacing& pacing = group.pacing;
  const bool campaigned = places_.extract(group.uid()).mapped().kind == Place::Kind::campaign;
  lines_.leave(std::exchange(pacing.work, Work::none));
  pacing.is_admitted = false;
  if (!is_leaderless(group)) {
    pacing.is_awaited = pacing.is_awaited && pacing.hands_over;
  } else if (campaigned && pacing.nominations == 0) {
    pacing.failures = std::min<std::uint8_t>(pacing.failures + 1, kMostFailures);
    // A client that still waits says so again.
    if (pacing.failures > 1) pacing.is_awaited = false;
  }
}

}  // namespace warren::replica
