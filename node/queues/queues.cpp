#include "node/queues/queues.h"

#include <algorithm>
#include <utility>

#include "cluster/metadata/remainder.h"
#include "node/queues/handover/homed_queue.h"
#include "node/queues/queue/alteration/redefinition.h"
#include "node/queues/queue/once/link_source.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

namespace {

/// The in-flight byte limit is divided into this many shares. Unless the options set the share,
/// each other member may hold one, and so may all leaderless queues together.
constexpr std::uint64_t kShares = 8;

/// Exclusive queues are not logged. They end with their connection, and so with the node, and after
/// a crash they would have no owner.
bool is_logged(const metadata::QueueDef& def) { return def.durable && !def.exclusive; }

/// Whether the messages may be lost to their source once they are taken. Dead letters and due
/// messages would end with their target anyway.
bool is_move(const PublishBatch& batch, std::span<const RecordRef> records) {
  if (!batch.terms) return batch.traits.role == PublisherTraits::Role::mover;
  if (batch.terms->commit) return false;
  if (batch.traits.role == PublisherTraits::Role::mover) return true;
  return batch.terms->transfer && !records.empty() &&
         (MessageView(batch.block->data() + records.front().offset).flags() &
          (kDeadLettered | kHasSource)) == 0;
}

}  // namespace

Queues::Queues(const Links& links)
    : links_(links),
      budget_(links.memory),
      stream_routes_(
          {links.clock, links.stores, budget_, [this] { links_.owner.want_turn(); }, links.work}),
      trim_walk_(links.work, served_, kMicrosecondOfWork, [](const auto& queue) { queue->trim(); }),
      pumps_({links.work, timers_, [this](metadata::QueueUid uid) { return served(uid); },
              [this](const ServedQueue& queue) {
                keep_bodies_within_budget();
                links_.owner.size_changed(queue.def().uid);
              }}),
      faults_({*this, links.owner, links.stores, links.pipes, links.clock, links.log, links.work,
               links.self, std::bind_front(&Queues::proxy, this),
               std::bind_front(&Queues::renew_local, this)}) {
  budget_.on_fault = std::bind_front(&QueueFaults::report, &faults_);
  links.work.serve(WorkLane::proxies, [this] { return pump_next_proxy(); });
  links.work.serve(WorkLane::stream_copies, [this] {
    stream_routes_.pump_next();
    keep_bodies_within_budget();
    return stream_routes_.wants_pump();
  });
}

// ---- look-up ------------------------------------------------------------------------------------

std::shared_ptr<ServedQueue> Queues::served(metadata::QueueUid uid) const {
  const auto found = served_.find(uid);
  return found == served_.end() ? nullptr : found->second;
}

std::shared_ptr<Queue> Queues::queue(metadata::QueueUid uid) const {
  return std::dynamic_pointer_cast<Queue>(served(uid));
}

std::shared_ptr<QueueEndpoint> Queues::endpoint(metadata::QueueUid uid) const {
  if (const auto group = groups_.find(uid); group != groups_.end()) return group->second;
  if (auto here = served(uid)) return here;
  const auto found = remotes_.find(uid);
  return found == remotes_.end() ? nullptr : found->second;
}

bool Queues::is_standby() const { return links_.owner.site_role() == metadata::SiteRole::standby; }

/// A node that has not heard of a switchover still has clients, and their messages would not be
/// copied. Dead letters and delayed messages are taken, because they have left their sources.
bool Queues::refuses_client(const metadata::QueueDef& def, const PublishBatch& batch,
                            std::span<const RecordRef> records) const {
  if (links_.owner.may_have_missed_deletion(def)) [[unlikely]]
    return true;
  if (is_move(batch, records) && links_.owner.is_counted_by_deletion(def.uid)) [[unlikely]]
    return true;
  if (links_.owner.site_role() == metadata::SiteRole::primary) [[likely]]
    return false;
  if (batch.terms && batch.terms->transfer && !is_link_source(batch.terms->transfer->source))
    return false;
  return std::ranges::any_of(records, [&batch](const RecordRef& record) {
    const MessageView message(batch.block->data() + record.offset);
    return (message.flags() & (kDeadLettered | kHasSource)) == 0;
  });
}

// ---- catalogue changes --------------------------------------------------------------------------

void Queues::put(const metadata::SharedQueueDef& kept) {
  const metadata::QueueDef& def = *kept;
  const auto is_outdated = [&def](const QueueEndpoint& known) {
    return known.def().revision != def.revision && known.def().moves() == def.moves();
  };
  if (const auto known = proxy(def.uid); known && is_outdated(*known)) known->redefine(kept);
  if (const auto known = queue(def.uid); known && is_outdated(*known))
    faults_.guard(def.uid, [&, settings = links_.owner.settings_for(def)] {
      Redefinition::apply(*known, kept, settings);
    });
  if (const auto replicated = group(def.uid)) {
    if (metadata::is_remainder(def)) replicated->dismiss_consumers();
    if (const auto queue = served(def.uid)) {
      if (def.type == metadata::QueueType::stream)
        queue->apply_settings(links_.owner.settings_for(def));
      queue->set_paused(def.paused);
    }
    return keep_or_drop_copy(def);
  }
  if (served_.contains(def.uid)) return;
  if (const auto remote = remotes_.find(def.uid); remote != remotes_.end()) {
    if (!def.moves()) return;
    const auto former = remotes_.extract(remote).mapped();
    proxies_.consumed.erase({former->def().home, def.uid});
    add_group(kept);
    links_.owner.reachable_changed();
    return former->on_replaced();
  }
  if (def.moves()) return add_group(kept);
  if (is_home(def)) return make_local(kept);
  ProxyHost& host = *this;
  remotes_.emplace(def.uid, std::make_shared<HomedQueue>(kept, host, links_.pipes.remote(kept)));
  faults_.update_endpoint(def.uid);
}

void Queues::make_local(const metadata::SharedQueueDef& def) {
  QueueLog* log = is_logged(*def) ? links_.stores.open_log(def->uid) : nullptr;
  const auto make = [&](QueueSettings settings) {
    return std::make_shared<Queue>(def, std::move(settings), *this, log, budget_, links_.options);
  };
  std::shared_ptr<Queue> queue;
  QueueSettings settings = links_.owner.settings_for(*def);
  const auto fault = confine_faults([&] { queue = make(std::move(settings)); });
  if (fault) queue = make({});  // This object only refuses the clients.
  served_.emplace(def->uid, queue);
  if (fault) queue->halt(*fault);
  figures_changed(def->uid);
  if (log != nullptr) links_.stores.attach_queue(def->uid, queue);
  want_pump(*queue);  // the constructor's request came before the queue was registered
  links_.pipes.queue_appeared(def->uid);
}

/// Channels may keep the failed object, which ignores their settlements.
void Queues::renew_local(metadata::QueueUid uid) {
  const auto failed = queue(uid);
  served_.erase(uid);
  failed->on_deposed();
  make_local(metadata::SharedQueueDef(*links_.owner.listed(uid)));
  Redefinition::continue_positions(*queue(uid), *failed);
  links_.owner.reachable_changed();
}

void Queues::drop(const metadata::QueueDef& def) {
  faults_.forget(def.uid);
  proxies_.consumed.erase({def.home, def.uid});
  if (const auto remote = remotes_.extract(def.uid); !remote.empty()) remote.mapped()->on_deleted();
  leaderships_.lost(def.uid);
  links_.pipes.queue_deleted(def, served_.contains(def.uid));
  const auto found = served_.extract(def.uid);
  if (found.empty()) {
    sender_.forget(def.uid, TransferSender::Why::deleted);
    return drop_group(def);
  }
  const auto& queue = found.mapped();
  remember(*queue);
  const QueueStats left = def.delays ? queue->stats() : QueueStats();
  if (left.ready + left.unacked != 0)
    links_.log.info(LogArea::queue,
                    "exchange '{}' in vhost '{}' was deleted with {} delayed messages", def.name,
                    def.vhost, left.ready + left.unacked);
  timers_.set(def.uid, 0);
  queue->on_deleted();
  free_in_steps([queue] { return queue->forget_some(); });
  sender_.forget(def.uid, TransferSender::Why::deleted);
  if (def.moves()) return drop_group(def);
  if (is_logged(def)) links_.stores.close_log(def.uid, true);
}

void Queues::free_in_steps(const std::function<bool()>& step) {
  const auto paid_step = [&budget = turn_budget(), step] {
    const bool has_more = step();
    if (has_more && budget.has_room()) budget.pay(kSliceOfWork);
    return has_more;
  };
  if (!turn_budget().has_room() || paid_step()) links_.work.add(paid_step);
}

void Queues::post(const std::function<void()>& task) {
  links_.work.add([task] {
    task();
    return false;
  });
}

/// Keeps the counters of a departing queue in the node's totals.
void Queues::remember(const ServedQueue& former) {
  const auto& def = former.def();
  figures_changed(def.uid);
  if (!def.delays)
    former_[static_cast<std::size_t>(def.type) % former_.size()] += former.stats().counters;
}

void Queues::watch(bool watched) {
  watched_ = watched;
  changed_ = {};
}

// ---- turns and time -----------------------------------------------------------------------------

void Queues::want_pump(QueueEndpoint& queue) {
  const auto found = served_.find(queue.def().uid);
  if (found != served_.end()) pumps_.add(found->second);
}

void Queues::want_timer(QueueEndpoint& queue, Millis at) {
  timers_.set(queue.def().uid, at);
  links_.owner.want_turn();
}

void Queues::begin_pumps() {
  pumps_.begin_turn();
  stream_routes_.on_time(steady_ms());
  keep_bodies_within_budget();
  if (came_to_.review.step(served_)) links_.owner.want_turn();
}

void Queues::go_on() {
  sender_.answer();
  if (contacts_.announce_ends(served_)) links_.owner.want_turn();
  waiting_.go_on(steady_ms());
  for (const auto uid : std::exchange(proxies_.soon, {}))
    if (const auto queue = group(uid)) (void)queue->tick();
}

void Queues::want_tick_soon(metadata::QueueUid uid) {
  proxies_.soon.insert(uid);
  links_.owner.want_turn();
}

Millis Queues::next_timer() const {
  Millis next = 0;
  for (const Millis at : {timers_.next(), proxies_.timers.next(), stream_routes_.next_timer()})
    if (at != 0 && (next == 0 || at < next)) next = at;
  return next;
}

void Queues::on_time(Millis now) {
  stream_routes_.on_time(now);
  for (const metadata::QueueUid uid : proxies_.timers.take_due(now)) want_proxy_pump(uid, 0);
  pumps_.on_time(now);
}

void Queues::keep_bodies_within_budget() {
  budget_.relieve();
  links_.node_memory.account(MemoryUse::resident_bodies)
      .set_used(budget_.used() + budget_.loading_bytes());
}

/// The limit shrinks in the same proportion as the share, when the node nears the end of its
/// memory.
void Queues::follow_memory_limit() {
  constexpr std::uint64_t kParts = 64;
  const NodeMemory& node = links_.node_memory;
  const std::uint64_t part = memory_share(MemoryUse::resident_bodies, node.budget()) / kParts;
  const std::uint64_t parts =
      node.account(MemoryUse::resident_bodies).share() / std::max<std::uint64_t>(part, 1);
  budget_.set_limit(parts >= kParts ? links_.memory : links_.memory / kParts * parts);
  budget_.set_time(steady_ms());
  keep_bodies_within_budget();
}

void Queues::relieve_memory() {
  // A queue that has given up bodies reports its new figures when it is trimmed.
  if (!budget_.take_relieved() && !budget_.over()) return;
  trim_walk_.start();
}

/// Shrinks some idle queues on each tick, in rotation.
void Queues::shrink_idle() {
  constexpr int kAtOnce = 1'000;
  auto at = served_.upper_bound(came_to_.shrunk);
  for (int n = 0; n < kAtOnce && at != served_.end(); ++n, ++at) at->second->shrink_if_idle();
  came_to_.shrunk = at == served_.end() ? 0 : std::prev(at)->first;
}

// ---- bytes in flight ----------------------------------------------------------------------------

/// Publishes that wait for a leader block only their own publishers. They count here only beyond
/// the node's limit, which many clients together can exceed before they are blocked.
std::uint64_t Queues::waiting_bytes() const {
  const bool others = !remotes_.empty() || !groups_.empty();
  const std::uint64_t leaderless =
      unsent_.bytes - std::min(unsent_.bytes, links_.options.flow_bytes);
  return links_.stores.log_bytes_in_flight() + leaderless +
         (others ? links_.pipes.unanswered_bytes() : 0);
}

/// The share is capped, so that one unresponsive member cannot block the publishers to all others.
std::uint64_t Queues::share_bytes() const {
  const QueueOptions& options = links_.options;
  if (options.share_bytes == 0) return options.flow_bytes / kShares;
  return std::min(options.share_bytes, options.flow_bytes / 2);
}

bool Queues::holds_publishers(metadata::QueueUid uid, std::uint64_t limit) const {
  if (unsent_.bytes > limit && leaderless().contains(uid)) return true;
  const auto found = groups_.find(uid);
  // One queue may use half of the limit. The rest is for other queues with the same leader.
  return found != groups_.end() && std::max(found->second->unanswered_bytes(),
                                            links_.stores.bytes_for_all_copies(uid)) > limit / 2;
}

/// Applies back-pressure to dead letters. A backlog that expires at once is read faster than a disc
/// or the network can take it, or than a leader is elected.
bool Queues::takes_dead_letters(QueueEndpoint& queue) {
  if (holds_back(queue)) return false;
  if (waiting_bytes() <= links_.options.flow_bytes && unsent_.bytes <= share_bytes()) return true;
  sender_.wait(queue.def().uid);
  return false;
}

bool Queues::holds_back(QueueEndpoint& queue) {
  if (!sender_.holds_back(queue.def())) return false;
  sender_.wait(queue.def().uid);
  return true;
}

void Queues::release_departures() {
  sender_.follow_freshness();
  if (!sender_.anybody_waits() || sender_.holds_back() ||
      waiting_bytes() > links_.options.flow_bytes / 2 || unsent_.bytes > share_bytes() / 2)
    return;
  for (const auto uid : sender_.take_waiting())
    if (const auto queue = this->queue(uid)) want_pump(*queue);
}

}  // namespace warren::broker
