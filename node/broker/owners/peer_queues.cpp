#include "node/broker/owners/peer_queues.h"

#include <utility>
#include <variant>

#include "base/bound.h"
#include "cluster/metadata/own.h"
#include "node/broker/broker.h"
#include "node/broker/owners/local_owners.h"
#include "node/queues/pipe/backlog.h"

namespace warren::broker {

namespace {

constexpr Bound<std::size_t> kForgottenPerSlice{"forgotten peer queues", 16, 1};

/// The queues of a silent member stay this long while this node has a majority.
Millis absent_queues_kept_ms(Broker& broker) {
  return broker.clients().owners().silent_members.wait_before(membership::Reaction::delete_queues);
}

/// Returns the queue that a command other than DeclareQueue is about, or null.
const metadata::QueueDef* subject_of(const metadata::Catalogue& catalogue,
                                     const metadata::Command& command) {
  if (const auto* gone = std::get_if<metadata::DeleteQueue>(&command)) {
    const metadata::QueueDef* def = catalogue.find_queue(gone->vhost, gone->name);
    return def != nullptr && (gone->uid == 0 || gone->uid == def->uid) ? def : nullptr;
  }
  if (const auto* bind = std::get_if<metadata::Bind>(&command))
    return catalogue.find_queue(bind->def.vhost, bind->def.destination);
  if (const auto* unbind = std::get_if<metadata::Unbind>(&command))
    return catalogue.find_queue(unbind->def.vhost, unbind->def.destination);
  return nullptr;
}

Owner owner_of_queue(const metadata::QueueDef& def) { return {def.owner_stamp, def.home}; }

}  // namespace

// ---- commands of other members ------------------------------------------------------------------

PeerQueues::Taken PeerQueues::take(std::uint64_t member, const metadata::Command& command) {
  if (const auto* declare = std::get_if<metadata::DeclareQueue>(&command))
    return take_queue(member, *declare);
  const metadata::QueueDef* def = subject_of(broker_.catalogue(), command);
  return def != nullptr && def->own && def->home == member ? apply(command) : Taken::yes;
}

PeerQueues::Taken PeerQueues::take_queue(std::uint64_t member,
                                         const metadata::DeclareQueue& declare) {
  const metadata::QueueDef& def = declare.def;
  if (def.home != member) return Taken::refused;
  clock_.observe(def.owner_stamp);
  if (const metadata::QueueDef* former = broker_.catalogue().find_queue(def.vhost, def.name)) {
    if (former->uid == def.uid && !awaits_sweep(*former)) return Taken::yes;
    if (former->uid == def.uid && former->home == member) {
      // The queue stays with its backlog. Its current bindings follow this command.
      sweeps_.at(member).announced.insert(def.uid);
      for (auto& binding : broker_.catalogue().bindings_to(def.vhost, def.name, true))
        (void)apply(metadata::Unbind{std::move(binding)});
      return Taken::yes;
    }
    // Either this node has yet to apply the deletion of the logged queue, or the member has yet to
    // apply its declaration.
    if (!former->own) return Taken::later;
    if (former->home == member || awaits_sweep(*former)) {
      remove(*former);
    } else if (owner_of_queue(def).is_older_than(owner_of_queue(*former))) {
      tell_superseded(def);
      return Taken::yes;
    } else if (former->home != broker_.options().self) {
      supersede(*former);
    } else {
      give_up(former->uid);
    }
  }
  if (const auto sweep = sweeps_.find(member); sweep != sweeps_.end())
    sweep->second.announced.insert(def.uid);
  if (const auto gaps = unrouted_.find(member);
      gaps != unrouted_.end() && gaps->second.contains(def.uid)) {
    const metadata::ChangeClientState notice{.vhost = "", .expect = {{pipe::kGapNotice, def.uid}}};
    broker_.pipes().tell_own_to(member, metadata::encode_command(notice), {});
  }
  return apply(declare);
}

PeerQueues::Taken PeerQueues::apply(const metadata::Command& command) {
  const auto made = broker_.change(command, false, true);
  // This node may not have heard yet of the vhost or the exchange.
  return !made && made.error().code == Errc::not_found ? Taken::later : Taken::yes;
}

void PeerQueues::on_notice(std::uint64_t member, const metadata::ChangeClientState& notice) {
  for (const auto& [key, number] : notice.expect) {
    if (key == kClockNotice) clock_.observe(number);
    if (key == kSupersededNotice) give_up(number);
    if (key == pipe::kGapNotice) end_after_gap(member, number);
    if (key != kAnnouncedNotice) continue;
    begin_sweep(member);
    unrouted_.erase(member);
  }
}

/// The deletion ends the queue's consumers, which tells their clients that messages are missing.
void PeerQueues::end_after_gap(std::uint64_t member, metadata::QueueUid uid) {
  const metadata::QueueDef* def = broker_.catalogue().find_queue(uid);
  if (def == nullptr || def->home != broker_.options().self || pipe::tolerates_gaps(*def) ||
      !pipe::is_subscription(pipe::lifespan_of(*def)))
    return;
  broker_.log().warning(LogArea::queue,
                        "queue '{}' in vhost '{}' is deleted, because it has missed messages "
                        "while node {} could not reach it",
                        def->name, def->vhost, broker_.env().member_name(member));
  broker_.queue_deleter().end(uid);
}

// ---- queues that lose their name ----------------------------------------------------------------

void PeerQueues::make_room(const std::string& vhost, const std::string& name, std::uint64_t stamp) {
  const std::uint64_t self = broker_.options().self;
  const metadata::QueueDef* def =
      stamp == 0 ? nullptr : broker_.catalogue().find_queue(vhost, name);
  if (def != nullptr && def->own && def->home != self &&
      owner_of_queue(*def).is_older_than({stamp, self}))
    supersede(*def);
}

void PeerQueues::remove(const metadata::QueueDef& def) {
  // A node without a majority must not end the subscribers of the healthy nodes when it returns.
  if (awaits_sweep(def) && !broker_.pipes().answers(def.home) && !broker_.env().lacks_majority())
    unrouted_[def.home].insert(def.uid);
  (void)apply(metadata::DeleteQueue{def.vhost, def.name, def.uid});
}

void PeerQueues::supersede(const metadata::QueueDef& def) {
  tell_superseded(def);
  remove(def);
}

/// The queue's member may be cut off from the member with the newer connection.
void PeerQueues::tell_superseded(const metadata::QueueDef& def) {
  const metadata::ChangeClientState notice{
      .vhost = def.vhost, .expect = {{kClockNotice, clock_.now()}, {kSupersededNotice, def.uid}}};
  broker_.pipes().tell_own_to(def.home, metadata::encode_command(notice), {});
}

/// Closes the connection of one of this node's queues, and deletes the queue.
void PeerQueues::give_up(metadata::QueueUid uid) {
  const metadata::QueueDef* def = broker_.catalogue().find_queue(uid);
  if (def == nullptr || !def->own || def->home != broker_.options().self) return;
  if (ClientStateKeeper* keeper = broker_.clients().state_keeper())
    keeper->displace_owner(def->owner_stamp);
  if (broker_.catalogue().find_queue(uid) != nullptr) broker_.queue_deleter().end(uid);
}

/// The members apply the log at different times. This node may have replaced a queue that is newer
/// than the logged one, and other members may have taken this node's queue after they deleted the
/// logged one.
void PeerQueues::note_replaced(const std::vector<metadata::Effect>& effects) {
  for (const metadata::Effect& effect : effects) {
    const auto* deleted = std::get_if<metadata::QueueDeleted>(&effect);
    if (deleted == nullptr) continue;
    const metadata::QueueDef& def = deleted->def;
    if (!def.own || broker_.catalogue().find_queue(def.vhost, def.name) == nullptr) continue;
    if (def.home != broker_.options().self) {
      broker_.pipes().ask_own(def.home);
      continue;
    }
    const metadata::DeleteQueue gone{def.vhost, def.name, def.uid};
    broker_.pipes().tell_own(metadata::encode_command(gone), false, [](bool) {});
  }
}

// ---- the end of a session -----------------------------------------------------------------------

void PeerQueues::forget(std::uint64_t member) {
  sweeps_[member] = {.waits_until = broker_.env().running_ms() + absent_queues_kept_ms(broker_)};
}

void PeerQueues::tick() {
  const Millis now = broker_.env().running_ms();
  std::vector<std::uint64_t> due;
  for (auto& [member, sweep] : sweeps_) {
    if (!sweep.waits_until) continue;
    if (broker_.env().lacks_majority()) sweep.waits_until = now + absent_queues_kept_ms(broker_);
    if (now >= *sweep.waits_until || broker_.catalogue().find_member(member) == nullptr)
      due.push_back(member);
  }
  for (const std::uint64_t member : due) begin_sweep(member);
  std::erase_if(unrouted_, [this](const auto& entry) {
    return broker_.catalogue().find_member(entry.first) == nullptr;
  });
}

void PeerQueues::begin_sweep(std::uint64_t member) {
  const auto sweep = sweeps_.find(member);
  if (sweep == sweeps_.end() || !std::exchange(sweep->second.waits_until, std::nullopt)) return;
  if (sweep_some(member))
    broker_.env().in_slices("node_local_queues", [this, member] { return sweep_some(member); });
}

bool PeerQueues::sweep_some(std::uint64_t member) {
  if (const auto sweep = sweeps_.find(member); sweep == sweeps_.end() || sweep->second.waits_until)
    return false;  // Another session has ended since.
  const metadata::Catalogue& catalogue = broker_.catalogue();
  const auto some = metadata::NodeLocalQueues::some_of(catalogue, member, sweeps_.at(member).cursor,
                                                       kForgottenPerSlice);
  for (const metadata::QueueUid uid : some.uids)
    if (const auto* def = catalogue.find_queue(uid); def != nullptr && awaits_sweep(*def))
      remove(*def);
  sweeps_.at(member).cursor = some.last;
  if (some.is_end) sweeps_.erase(member);
  return !some.is_end;
}

bool PeerQueues::awaits_sweep(const metadata::QueueDef& def) const {
  const auto sweep = sweeps_.find(def.home);
  return def.own && sweep != sweeps_.end() && !sweep->second.announced.contains(def.uid);
}

}  // namespace warren::broker
