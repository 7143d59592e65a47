// Tracks the leaders of replicated queues, on this node and on others.

#include <algorithm>
#include <utility>

#include "cluster/membership/silence.h"
#include "cluster/raft/quorum.h"
#include "node/queues/handover/homed_queue.h"
#include "node/queues/queue/queue.h"
#include "node/queues/queues.h"
#include "node/queues/stream/stream_queue.h"
#include "node/queues/stream/stream_route.h"

namespace warren::broker {

namespace {

std::string named(const metadata::QueueDef& def) {
  return "'" + def.name + "' in vhost '" + def.vhost + "'";
}

}  // namespace

std::shared_ptr<GroupQueue> Queues::group(metadata::QueueUid uid) const {
  const auto found = groups_.find(uid);
  return found == groups_.end() ? nullptr : found->second;
}

WaitingQueues::Links Queues::waiting_links() {
  return {[this](metadata::QueueUid uid, QueueTurn line) {
            const auto queue = group(uid);
            return queue && queue->on_admitted(line);
          },
          [this](metadata::QueueUid uid) {
            if (const auto queue = group(uid)) queue->on_place_expired();
          },
          [this] { links_.owner.want_turn(); }};
}

void Queues::add_group(const metadata::SharedQueueDef& def) {
  GroupQueueHost& host = *this;
  groups_.emplace(def->uid, std::make_shared<GroupQueue>(def, host));
  keep_or_drop_copy(def);
  // The leader may have announced itself before this node knew of the queue.
  if (const auto early = early_leaders_.extract(def->uid); !early.empty())
    on_leads(early.mapped().first, def->uid, early.mapped().second);
  faults_.update_endpoint(def->uid);
}

std::vector<metadata::QueueUid> Queues::awaiting_leader(Millis ms) const {
  constexpr std::size_t kMost = 2'000;
  std::vector<metadata::QueueUid> out;
  if (leaderless().size() > kMost) return out;
  for (const metadata::QueueUid uid : leaderless())
    if (const auto at = groups_.find(uid); at != groups_.end() && at->second->leaderless_ms() < ms)
      out.push_back(uid);
  return out;
}

/// An unwanted replica is dropped only after its group has removed it.
void Queues::keep_or_drop_copy(const metadata::QueueDef& def) {
  if (def.still_has_copy(links_.self)) return links_.stores.keep_copy(def);
  links_.stores.drop_copy(def.uid);
  faults_.forget(def.uid);
}

void Queues::drop_group(const metadata::QueueDef& def) {
  early_leaders_.erase(def.uid);
  leaderships_.deleted(def.uid);
  former_leaders_.forget(def.uid);
  const auto found = groups_.extract(def.uid);
  if (found.empty()) return;
  if (found.mapped()->on_deleted())
    free_in_steps([queue = found.mapped()] { return queue->cancel_some(); });
  leaderless_.remove(def.uid);
  links_.stores.drop_copy(def.uid);
}

// ---- this node leads ----------------------------------------------------------------------------

void Queues::won(metadata::QueueUid uid, std::uint64_t term) {
  const bool has_failed = faults_.own().contains(uid);
  if (!groups_.contains(uid) || (!has_failed && leaderships_.term(uid) >= term)) return;
  deposed(uid);
  if (faults_.own().contains(uid)) return faults_.on_leadership(uid, term);
  leaderships_.won(uid, term);
  on_leads(links_.self, uid, term);
}

void Queues::deposed(metadata::QueueUid uid) {
  // The queue's log is destroyed after this call, which may unblock publishers.
  links_.owner.want_turn();
  leaderships_.lost(uid);
  former_leaders_.forget(uid);
  links_.owner.left(uid);
  faults_.on_leadership(uid, 0);
  const auto found = served_.extract(uid);
  if (found.empty()) return;
  if (++lead_news_.lost == 1 && lead_news_.served == 0)
    lead_news_.first = named(found.mapped()->def());
  timers_.set(uid, 0);
  remember(*found.mapped());
  found.mapped()->on_deposed();
  if (found.mapped()->has_failed())
    free_in_steps([queue = found.mapped()] { return queue->forget_some(); });
  if (const auto group = groups_.find(uid); group != groups_.end())
    group->second->on_deposed(links_.self);
  sender_.forget(uid, TransferSender::Why::deposed);
}

std::shared_ptr<ServedQueue> Queues::make_queue(metadata::QueueUid uid, std::uint64_t term,
                                                std::vector<Holding>& holdings) {
  std::shared_ptr<ServedQueue> queue;
  faults_.guard(uid, [&] { queue = make_led_queue(uid, term, holdings); });
  return queue;
}

std::shared_ptr<ServedQueue> Queues::make_led_queue(metadata::QueueUid uid, std::uint64_t term,
                                                    std::vector<Holding>& holdings) {
  const auto group = groups_.find(uid);
  if (group == groups_.end() || faults_.own().contains(uid)) return nullptr;
  const auto led = links_.stores.lead_log(uid, term);
  if (!led) return nullptr;
  if (led->is_inherited) former_leaders_.note_inherited(uid);
  if (led->ledger)
    leaderships_.void_disputed(uid, {led->disputed, led->ledger->recorded().next}, holdings);
  const metadata::SharedQueueDef& def = group->second->kept_def();
  const QueueSettings settings = links_.owner.settings_for(*def);
  if (led->stream) {
    auto stream =
        std::make_shared<StreamQueue>(*def, settings, *this, *led->log, led->stream, budget_);
    served_.emplace(uid, stream);
    figures_changed(uid);
    links_.stores.attach_stream(uid, stream);
    return stream;
  }
  auto queue = std::make_shared<Queue>(def, settings, *this, *led->log, led->ledger, budget_,
                                       links_.options);
  served_.emplace(uid, queue);
  figures_changed(uid);
  links_.stores.attach_queue(uid, queue);
  may_owe(uid);
  return queue;
}

void Queues::served(ServedQueue& queue, std::uint64_t /*term*/) {
  const QueueStats stats = queue.stats();
  if (++lead_news_.served == 1 && lead_news_.lost == 0) lead_news_.first = named(queue.def());
  lead_news_.messages += stats.ready + stats.unacked;
  lead_news_.held += stats.unacked;
  want_pump(queue);
}

void Queues::tell_lead_news() {
  const LeadNews news = std::exchange(lead_news_, {});
  if (news.served + news.lost == 0) return;
  const std::string which = news.served + news.lost == 1 ? news.first : "among them " + news.first;
  if (news.served != 0)
    links_.log.info(
        LogArea::queue,
        "this node became leader of {} queues, {}: {} messages, {} of them unacknowledged",
        news.served, which, news.messages, news.held);
  if (news.lost != 0)
    links_.log.info(LogArea::queue, "this node is no longer leader of {} queues, {}", news.lost,
                    which);
}

std::vector<pipe::MemberId> Queues::heard() const {
  auto members = links_.pipes.heard();
  std::erase_if(members, [&](pipe::MemberId member) { return cluster().suspects(member); });
  return members;
}

std::vector<pipe::MemberId> Queues::possibly_alive() const {
  return contacts_.possibly_alive(links_.owner.member_ids());
}

void Queues::tell_serves(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) {
  member == links_.self ? on_serves(member, uid, term)
                        : links_.pipes.tell_serves(member, uid, term);
}

void Queues::on_attach(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term,
                       Attachment attachment) {
  if (term != 0 && leaderships_.term(uid) == term && leader_of(uid) != links_.self)
    former_leaders_.hear(uid, member, attachment.former);
  if (term != 0) return leaderships_.on_attach(member, uid, term, std::move(attachment));
  if (const auto queue = served(uid); queue && !queue->def().moves())
    apply_report(*queue, member, std::move(attachment));
}

void Queues::on_session_lost(pipe::MemberId member) {
  contacts_.note_session_lost(member);
  former_leaders_.on_session_lost(member);
  leaderships_.on_session_lost(member);
  faults_.on_session_lost(member);
  lost_sessions_.emplace_back(member, 0);
}

/// The queues are notified in batches, because there may be many.
void Queues::tick_leaderships() {
  contacts_.note_silences(cluster());
  former_leaders_.watch(links_.pipes.heard());
  constexpr int kAtOnce = 2'000;
  leaderships_.tick();
  if (leaderless_.note_members(heard(), steady_ms())) links_.owner.reachable_changed();
  if (lost_sessions_.empty()) return;
  auto& [member, told] = lost_sessions_.front();
  const auto sessions = links_.pipes.heard();
  auto at = groups_.upper_bound(told);
  // The member is back.
  if (std::ranges::find(sessions, member) != sessions.end()) at = groups_.end();
  for (int n = 0; n < kAtOnce && at != groups_.end(); ++n, ++at) {
    told = at->first;
    at->second->on_session_lost(member);
  }
  if (at == groups_.end()) lost_sessions_.erase(lost_sessions_.begin());
}

void Queues::on_who_leads(pipe::MemberId member, metadata::QueueUid uid) {
  if (const std::uint64_t term = leaderships_.term(uid); term != 0)
    return links_.pipes.tell_leads(uid, term, member);
  links_.stores.hurry(uid);
}

// ---- consumers across sessions ------------------------------------------------------------------

std::shared_ptr<QueueProxy> Queues::proxy(metadata::QueueUid uid) const {
  if (auto replicated = group(uid)) return replicated;
  const auto found = remotes_.find(uid);
  return found == remotes_.end() ? nullptr : found->second;
}

void Queues::note_consumed(const metadata::QueueDef& def) {
  if (!def.moves()) proxies_.consumed.emplace(def.home, def.uid);
}

std::vector<std::shared_ptr<HomedQueue>> Queues::consumed_at(pipe::MemberId home) const {
  std::vector<std::shared_ptr<HomedQueue>> queues;
  for (auto at = proxies_.consumed.lower_bound({home, 0});
       at != proxies_.consumed.end() && at->first == home; ++at)
    if (const auto found = remotes_.find(at->second); found != remotes_.end())
      queues.push_back(found->second);
  return queues;
}

void Queues::on_session_opened(pipe::MemberId member, std::uint64_t incarnation, HolderId first) {
  if (contacts_.has_restarted(member, incarnation)) on_process_ended(member);
  contacts_.note_session(member, incarnation, first);
}

void Queues::on_session_changed(pipe::MemberId member) {
  faults_.on_session_changed(member);
  for (const auto& queue : consumed_at(member)) queue->on_session_changed();
}

void Queues::on_process_ended(pipe::MemberId member) {
  if (!contacts_.note_ended(member)) return;
  for (const auto& queue : consumed_at(member)) queue->on_process_ended();
  links_.owner.want_turn();
}

Millis Queues::consumer_grace_ms(const metadata::QueueDef& def) const {
  return links_.owner.settings_for(def).consumer_grace_ms.value_or(default_grace_ms());
}

Millis Queues::cancel_after_ms() const {
  const QueueOptions& options = links_.options;
  return wait_before(membership::Reaction::cancel_consumers,
                     {options.suspect_max_ms, options.consumer_grace_ms, options.net_ticktime_ms});
}

void Queues::want_proxy_pump(metadata::QueueUid uid, Millis at) {
  if (at != 0) {
    proxies_.timers.set(uid, at);
    return links_.owner.want_turn();
  }
  proxies_.pumped.push_back(uid);
  links_.work.wake(WorkLane::proxies);
}

bool Queues::pump_next_proxy() {
  constexpr WorkUnits kProxyPumpCost = 3 * kMicrosecondOfWork;
  note_running();
  const auto queue = proxy(proxies_.pumped.front());
  proxies_.pumped.pop_front();
  if (queue) queue->pump();
  turn_budget().pay(kProxyPumpCost);
  return !proxies_.pumped.empty();
}

// ---- queues without a leader --------------------------------------------------------------------

void Queues::ask_who_leads(metadata::QueueUid uid) {
  links_.stores.hurry(uid);
  links_.pipes.ask_who_leads(uid);
}

void Queues::leader_found(metadata::QueueUid uid, Millis pause) {
  leaderless_.remove(uid);
  if (leaderless_.note_served(pause, steady_ms())) links_.owner.reachable_changed();
}

bool Queues::is_overdue(metadata::QueueUid uid, Millis since) const {
  constexpr int kElectionSyncs = 6;  // each perhaps behind another
  const Millis now = steady_ms();
  const Millis patience = LeaderlessQueues::kPatienceMs + links_.stores.syncs_ms(kElectionSyncs);
  if (now - since < patience) return false;
  const metadata::QueueDef* def = links_.owner.listed(uid);
  if (def == nullptr) return true;
  // Among many queues, a few may wait behind a long backlog while no other queue recovers.
  constexpr std::size_t kMsPerQueue = 5, kMostMoreMs = 50'000;
  const auto members = heard();
  const auto running = std::ranges::count_if(def->replicas, [&](std::uint64_t id) {
    return id == links_.self || std::ranges::count(members, id) != 0;
  });
  const std::size_t more = raft::is_majority(running, def->replicas.size())
                               ? std::min(groups_.size() * kMsPerQueue, kMostMoreMs)
                               : 0;
  return now - leaderless_.patient_from(*def, since, now) >= patience + static_cast<Millis>(more);
}

// ---- leader announcements -----------------------------------------------------------------------

void Queues::on_leads(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) {
  constexpr std::size_t kEarlyMost = 100'000;  // announcements for queues not yet known, or deleted
  // The group may not have deposed this member yet. Requests that its queue has not answered must
  // be repeated at the new leader.
  const std::uint64_t ours = leaderships_.term(uid);
  if (member != links_.self && ours != 0 && ours < term) deposed(uid);
  const auto found = groups_.find(uid);
  std::optional<Attachment> attachment;
  if (found == groups_.end()) {
    if (early_leaders_.size() >= kEarlyMost) early_leaders_.clear();
    early_leaders_[uid] = {member, term};
    // This node has nothing to report, but the leader waits for its attachment.
    attachment.emplace().incarnation = links_.pipes.incarnation();
  } else {
    LeaderWay way;
    if (member != links_.self)
      way.queue = way.remote = links_.pipes.remote(found->second->kept_def(), member);
    std::shared_ptr<StreamRoute> route;
    if (way.remote && is_stream(found->second->def()))
      way.queue = route = std::make_shared<StreamRoute>(stream_routes_, way.remote, term);
    attachment = found->second->on_leads(member, term, way);
    if (route && attachment) route->inherit(attachment->holdings);
    if (attachment && has_lasting_transfers())
      attachment->former = former_leaders_.explain(found->second->former_leader());
  }
  if (attachment) attach(member, uid, term, std::move(*attachment));
}

void Queues::on_serves(pipe::MemberId member, metadata::QueueUid uid, std::uint64_t term) {
  const auto found = groups_.find(uid);
  if (found != groups_.end())
    found->second->on_serves(member, term, member == links_.self ? served(uid) : nullptr);
}

void Queues::leader_serves(const metadata::QueueDef& def, const FormerLeader& former,
                           std::uint64_t member, std::uint64_t term) {
  const FormerLeader replaced =
      member == links_.self ? former_leaders_.conclude(def, former) : former;
  if (replaced.member != 0 && replaced.member != member)
    links_.owner.leader_changed(def, replaced, member, term);
}

std::uint64_t Queues::leader_of(metadata::QueueUid uid) const {
  const auto found = groups_.find(uid);
  return found == groups_.end() ? 0 : found->second->leader();
}

std::uint64_t Queues::term_of(metadata::QueueUid uid) const {
  const auto found = groups_.find(uid);
  return found == groups_.end() ? 0 : found->second->term();
}

void Queues::attach(std::uint64_t leader, metadata::QueueUid uid, std::uint64_t term,
                    Attachment attachment) {
  if (leader == links_.self)
    leaderships_.on_attach(leader, uid, term, std::move(attachment));
  else
    links_.pipes.attach(leader, uid, term, attachment);
}

void Queues::waiting_for_leader(std::int64_t bytes) {
  unsent_.bytes = static_cast<std::uint64_t>(static_cast<std::int64_t>(unsent_.bytes) + bytes);
  if (bytes >= 0) return;
  unsent_.has_shrunk = true;
  links_.owner.want_turn();
}

void Queues::tick() {
  tell_lead_news();
  faults_.tick();
  leaderless_.log_progress(links_.log, groups_.size(), steady_ms());
  waiting_.tick(steady_ms());
  shrink_idle();
  came_to_.review.tick(served_);
  if (came_to_.review.step(served_)) links_.owner.want_turn();
  follow_memory_limit();
  budget_.recent().sweep();
  release_departures();
  sender_.retry_returned();
  constexpr std::size_t kAtOnce = 2'000;
  for (std::size_t n = std::min(kAtOnce, proxies_.ticking.size());
       n > 0 && !proxies_.ticking.empty(); --n) {
    const auto next = proxies_.ticking.upper_bound(came_to_.ticked);
    came_to_.ticked = next == proxies_.ticking.end() ? *proxies_.ticking.begin() : *next;
    const auto queue = proxy(came_to_.ticked);
    if (!queue || !queue->tick()) proxies_.ticking.erase(came_to_.ticked);
  }
  // Only the first queues of a tick may ask for their leaders, so the next tick begins with others.
  constexpr std::size_t kShift = 64;
  if (waiting_.may_ask_idly()) return;
  auto next = proxies_.ticking.upper_bound(came_to_.ticked);
  for (std::size_t n = 0; n < kShift && !proxies_.ticking.empty(); ++n, ++next) {
    if (next == proxies_.ticking.end()) next = proxies_.ticking.begin();
    came_to_.ticked = *next;
  }
}

}  // namespace warren::broker
