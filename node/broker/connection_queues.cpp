// Server-named queues that end with a connection of this node, such as the reply queue of an RPC
// client. This node manages them alone and notifies the other nodes, without a disc write or a
// majority.

#include "cluster/metadata/own.h"
#include "node/broker/broker.h"
#include "node/broker/owners/local_owners.h"
#include "node/broker/quotas/quotas.h"
#include "node/broker/routing/mqtt_bindings.h"

namespace warren::broker {

namespace {

Result<void> check_room(const metadata::Catalogue& catalogue, const metadata::QueueDef& def) {
  const auto* vhost = catalogue.find_vhost(def.vhost);
  if (vhost == nullptr || catalogue.find_queue(def.vhost, def.name) != nullptr) return {};
  const auto limit = vhost->def.limits.find("max-queues");
  if (limit == vhost->def.limits.end() || limit->second < 0 ||
      count_queues(catalogue, *vhost) < static_cast<std::uint64_t>(limit->second))
    return {};
  return make_error(Errc::exhausted, metadata::full_vhost_text(def, limit->second));
}

Result<void> check_unused(const metadata::Catalogue& catalogue,
                          const metadata::DeleteExchange& gone) {
  const auto* vhost = catalogue.find_vhost(gone.vhost);
  if (!gone.if_unused || catalogue.find_exchange(gone.vhost, gone.name) == nullptr) return {};
  for (auto at = vhost->bindings.lower_bound({gone.name, "", false, "", ""});
       at != vhost->bindings.end() && at->first.source == gone.name; ++at)
    if (is_own(catalogue, at->second))
      return make_error(Errc::conflict,
                        fmt::format("exchange '{}' in vhost '{}' in use", gone.name, gone.vhost));
  return {};
}

/// The name must be one that only one connection can have: a random one, or that of an MQTT
/// session.
bool may_be_node_local(const metadata::QueueDef& def) {
  const bool is_random = !def.durable && def.name.starts_with("amq.gen-");
  return def.exclusive && (is_random || routing::is_mqtt_session_queue(def));
}

}  // namespace

/// Reply queues also count towards a vhost's limit and use exchanges. A logged command is checked
/// again when it is applied, without the queues that only some members know.
Result<void> Broker::check_against_own(const metadata::Command& command) const {
  if (const auto* declare = std::get_if<metadata::DeclareQueue>(&command))
    return check_room(catalogue_, declare->def);
  if (const auto* gone = std::get_if<metadata::DeleteExchange>(&command))
    return check_unused(catalogue_, *gone);
  return {};
}

bool Broker::decides(const metadata::Command& command) const {
  const auto ours = [this](const std::string& vhost, const std::string& name) {
    const auto* queue = catalogue_.find_queue(vhost, name);
    return queue != nullptr && queue->own && queue->home == options_.self;
  };
  if (const auto* declare = std::get_if<metadata::DeclareQueue>(&command)) {
    return declare->def.home == options_.self && may_be_node_local(declare->def);
  }
  if (const auto* gone = std::get_if<metadata::DeleteQueue>(&command))
    return ours(gone->vhost, gone->name);
  if (const auto* bind = std::get_if<metadata::Bind>(&command))
    return bind->def.to_queue && ours(bind->def.vhost, bind->def.destination);
  const auto* unbind = std::get_if<metadata::Unbind>(&command);
  return unbind != nullptr && unbind->def.to_queue &&
         ours(unbind->def.vhost, unbind->def.destination);
}

/// Calls `done` when this node and all nodes that answer in time have applied the command.
void Broker::decide(metadata::Command command, std::function<void(Result<void>)> done) {
  if (auto* declare = std::get_if<metadata::DeclareQueue>(&command)) {
    metadata::QueueDef& def = declare->def;
    def.uid = metadata::kOwnUids + env_.random_below(metadata::kOwnUids);
    if (const Client* owner = clients_.find(def.owner_connection))
      def.owner_stamp = owner->owner_stamp;
  }
  if (const auto* bind = std::get_if<metadata::Bind>(&command)) {
    const auto* source = catalogue_.find_exchange(bind->def.vhost, bind->def.source);
    if (source != nullptr && metadata::needs_agreed_bindings(*source))
      return have_agreed(*bind, std::move(done));
  }
  if (auto made = change(command, true, true); !made) return done(made.error());
  pipes_.tell_own(encode_command(command), false, [done = std::move(done)](bool) { done({}); });
}

/// All members must agree on this binding.
/// The queue and its bindings are therefore written to the log first. All later commands for the
/// queue also go through the log, after those that the other nodes have already received.
void Broker::have_agreed(const metadata::Bind& bind, std::function<void(Result<void>)> done) {
  const metadata::QueueDef def = *catalogue_.find_queue(bind.def.vhost, bind.def.destination);
  metadata::NodeLocalQueues(catalogue_).set(def.uid, false);
  const metadata::DeclareQueue declare{def};
  const auto keep_own = [this, def] {
    metadata::NodeLocalQueues(catalogue_).set(def.uid, true);
    // A session that has opened meanwhile has left the queue out, and its deletion was not told.
    const metadata::QueueDef* kept = catalogue_.find_queue(def.uid);
    std::vector<metadata::Command> state{metadata::DeleteQueue{def.vhost, def.name, def.uid}};
    if (kept != nullptr) state = metadata::NodeLocalQueues::commands_for(catalogue_, *kept);
    for (const auto& command : state) pipes_.tell_own(encode_command(command), false, [](bool) {});
  };
  const auto told = [this, declare, bind, keep_own, done = std::move(done)](bool by_all) {
    if (!by_all) {
      keep_own();
      return done(
          make_error(Errc::timeout, "a node of the cluster does not answer; nothing was changed"));
    }
    const auto& [vhost, name] = std::tie(declare.def.vhost, declare.def.name);
    std::vector<metadata::Command> all{declare};
    for (auto& binding : catalogue_.bindings_to(vhost, name, true))
      all.emplace_back(metadata::Bind{std::move(binding)});
    apply_all(std::move(all), [this, bind, keep_own, done](const Result<void>& agreed) {
      if (agreed) return apply(bind, done);
      const Errc code = agreed.error().code;
      if (code == Errc::unavailable || code == Errc::timeout) keep_own();
      done(agreed);
    });
  };
  pipes_.tell_own(encode_command(declare), true, told);
}

/// Deletes the queues that this node manages alone, and removes them from `uids`.
void Broker::end_own(std::vector<metadata::QueueUid>& uids) {
  std::vector<metadata::Command> ends;
  std::erase_if(uids, [&](metadata::QueueUid uid) {
    const auto* def = catalogue_.find_queue(uid);
    if (def == nullptr || !def->own || def->home != options_.self) return false;
    ends.emplace_back(metadata::DeleteQueue{def->vhost, def->name, uid});
    return true;
  });
  for (auto& end : ends) decide(std::move(end), [](const Result<void>&) {});
}

// ---- with the other nodes -------------------------------------------------------

void Broker::ask_own() { pipes_.ask_own(); }

void Broker::own_wanted(pipe::MemberId member, bool opened) {
  OwnerAnnouncer& announcer = clients_.owners().announcer;
  if (opened) return announcer.announce_all(member);
  announcer.announce_queues(member);
}

pipe::PipeHost::OwnTaken Broker::on_own(pipe::MemberId member, std::string_view bytes) {
  const auto command = metadata::decode_command(bytes);
  if (!command) return OwnTaken::refused;
  PeerQueues& peer_queues = clients_.owners().peer_queues;
  if (const auto* notice = std::get_if<metadata::ChangeClientState>(&*command)) {
    peer_queues.on_notice(member, *notice);
    if (ClientStateKeeper* keeper = clients_.state_keeper()) keeper->on_notice(member, *notice);
    return OwnTaken::yes;
  }
  return booting_ ? OwnTaken::later : peer_queues.take(member, *command);
}

void Broker::own_lost(pipe::MemberId member) {
  clients_.quotas().usage().forget(member);
  clients_.owners().peer_queues.forget(member);
}

}  // namespace warren::broker
