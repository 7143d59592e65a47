#include "node/clients/topology.h"

#include <fmt/format.h>

#include <utility>

#include "base/feature_list.h"
#include "base/plumbing/probe.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/attribution.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/deletion/plain_deletion.h"
#include "node/broker/memory/object_costs.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/broker/owners/local_owners.h"
#include "node/broker/routing/exchange_types.h"
#include "node/clients/client_session.h"
#include "node/clients/stranded_queue.h"

namespace warren::broker {

namespace {

Topology::Done<> as_made(const Topology::Done<bool>& done) {
  return [done](const Result<void>& result) {
    done(result ? Result<bool>(true) : Result<bool>(result.error()));
  };
}

std::size_t kept_size(const FieldTable& arguments) { return arguments.encode().size(); }

/// A protocol may not read its socket while a request waits. The messages behind a declaration may
/// need it, so a declaration goes on until the protocol has read the end.
Requester requester_of(const Caller& caller, RequestKind kind, const Operation& operation) {
  if (!operation.is_awaited) return {};
  const ClientSession* watched = kind == RequestKind::declaration ? nullptr : caller.connection();
  const auto has_left = [watched, has_given_up = operation.has_given_up] {
    return (has_given_up && has_given_up()) || (watched != nullptr && watched->has_hung_up());
  };
  return caller.actor(has_left).requester;
}

/// The connection's consumers of the queue will repeat the declaration when they reconnect.
void remember_declaration(const Caller& caller, const metadata::QueueDef& queue,
                          const metadata::QueueDef& requested) {
  ClientSession* connection = caller.connection();
  if (connection == nullptr || requested.exclusive) return;
  const auto accepted = accepted_declaration(queue, requested);
  if (connection->declarations().note(requested.name, accepted))
    count_objects(*connection, RecentDeclarations::kEntryCost);
}

}  // namespace

/// Begins each attempt. Returns false if it has answered the operation.
template <class T>
bool Topology::begin(RequestKind kind, Operation& operation, const Done<T>& done) {
  if (operation.request.kind() == RequestKind::unlisted)
    operation.request = {kind, requester_of(caller_, kind, operation)};
  if (!operation.request.is_abandoned()) return true;
  done(abandoned_error());
  return false;
}

/// Returns false if the operation has been answered, or waits until its target is certain.
template <class T>
bool Topology::has_target(RequestTarget::Verdict verdict, const Operation& operation,
                          const Done<T>& done, const Caller::Retry& again) {
  const bool must_be_current =
      operation.has_waited() && operation.request.safeguard() == Safeguard::watched_object;
  if (verdict == RequestTarget::Verdict::replaced)
    done(Result<T>());
  else if (verdict == RequestTarget::Verdict::doubtful)
    done(make_error(Errc::unavailable,
                    "the request has waited for an outage, and the object of that name may have "
                    "been declared since; it is left as it is"));
  else if (must_be_current && caller_.may_catch_up(operation.attempt))
    caller_.catch_up(operation.attempt, again);
  else if (must_be_current && operation.attempt.in_vain)
    repeat_if_safe(make_error(Errc::unavailable, "no_majority: this node cannot ask the cluster"),
                   operation, done, again);
  else
    return true;
  return false;
}

/// Handles a failed check, after which this attempt has sent nothing.
template <class T>
void Topology::fail_or_retry(const Error& error, const Operation& operation, const Done<T>& done,
                             const Caller::Retry& again) {
  const Attempt& attempt = operation.attempt;
  if (!caller_.may_retry(error, attempt)) return done(final_error(caller_, error, attempt));
  caller_.retry(error, attempt, again);
}

/// Handles an answer of the cluster or of a queue, which a catch-up would not change.
template <class T>
void Topology::repeat_if_safe(const Error& error, const Operation& operation, const Done<T>& done,
                              const Caller::Retry& again) {
  if (!operation.request.is_safe_to_repeat())
    return done(make_error(error.code,
                           error.text + "; whether the request was carried out is not known",
                           error.cause));
  WARREN_PROBE("a change of the topology fails in an outage, and may be repeated");
  Attempt attempt = operation.attempt;
  attempt.in_vain = false;
  if (!caller_.outage_wait.admits(error, attempt)) return done(error);
  caller_.retry(error, attempt, again);
}

template <class T>
void Topology::nothing_to_delete(const Operation& operation, const Done<T>& done,
                                 const Caller::Retry& again) {
  if (caller_.may_catch_up(operation.attempt)) return caller_.catch_up(operation.attempt, again);
  if (!operation.attempt.in_vain) return done(Result<T>());
  repeat_if_safe(
      make_error(Errc::unavailable,
                 "no_majority: this node does not know the object and cannot ask the cluster; "
                 "nothing was changed"),
      operation, done, again);
}

Actor Topology::actor_for(const Operation& operation) const {
  Actor actor = caller_.actor();
  actor.requester = Requester([request = operation.request, target = operation.target] {
    return !request.is_abandoned() && !target.has_changed();
  });
  return actor;
}

void Topology::apply(const metadata::Command& command, const Operation& operation, Done<> done,
                     Caller::Retry again) {
  const bool deletes = std::holds_alternative<metadata::DeleteExchange>(command);
  apply_as(caller_.broker(), actor_for(operation), command,
           [this, alive = caller_.alive(), deletes, operation, done = std::move(done),
            again = std::move(again)](const Result<void>& result) {
             if (alive.expired()) return;
             // If another client has deleted the object first, the deletion counts as a success.
             const bool gone = deletes && !result && result.error().code == Errc::not_found;
             if (result || gone) return done({});
             if (operation.target.has_changed()) return again(operation.attempt);
             repeat_if_safe(result.error(), operation, done, again);
           });
}

// ---- exchanges and bindings ---------------------------------------------------------------------

void Topology::declare_exchange(const metadata::ExchangeDef& def, const Done<bool>& done,
                                Operation operation) {
  if (!begin(RequestKind::declaration, operation, done)) return;
  operation.attempt.kept_bytes = kept_size(def.arguments);
  const auto again = [=, this](Attempt next) { declare_exchange(def, done, operation.with(next)); };
  const auto exists = may_declare_exchange(caller_.broker(), caller_.asker(), def);
  if (!exists) return fail_or_retry(exists.error(), operation, done, again);
  if (*exists) return done(false);
  metadata::DeclareExchange declare{def};
  declare.def.hash_algorithm = routing::new_hash_algorithm(def);
  declare.def.hashes_native_ids =
      metadata::hashes_an_id(def) && caller_.broker().catalogue().has_flag(Feature::hash_inputs);
  apply(declare, operation, as_made(done), again);
}

void Topology::delete_exchange(const std::string& name, bool if_unused, const Done<>& done,
                               Operation operation) {
  if (!begin(RequestKind::deletion_by_name, operation, done)) return;
  const std::string& vhost = caller_.vhost_name();
  const bool exists = caller_.broker().catalogue().find_exchange(vhost, name) != nullptr;
  const auto verdict =
      operation.target.check(caller_.broker().removal_watches, RemovalWatches::key_of(vhost, name),
                             exists, operation.has_waited());
  const auto again = [=, this](Attempt next) {
    delete_exchange(name, if_unused, done, operation.with(next));
  };
  if (!has_target(verdict, operation, done, again)) return;
  if (auto allowed = may_delete_exchange(caller_.broker(), caller_.asker(), vhost, name); !allowed)
    return fail_or_retry(allowed.error(), operation, done, again);
  if (!exists) return nothing_to_delete(operation, done, again);
  apply(metadata::DeleteExchange{vhost, name, if_unused}, operation, done, again);
}

void Topology::bind(const metadata::BindingDef& def, const Done<>& done, Operation operation) {
  if (!begin(RequestKind::declaration, operation, done)) return;
  operation.attempt.kept_bytes = kept_size(def.arguments);
  const auto again = [=, this](Attempt next) { bind(def, done, operation.with(next)); };
  if (auto allowed = may_bind(caller_.broker(), caller_.asker(), def); !allowed)
    return fail_or_retry(allowed.error(), operation, done, again);
  apply(metadata::Bind{def}, operation, done, again);
}

void Topology::unbind(const metadata::BindingDef& def, const Done<>& done, Operation operation) {
  if (!begin(RequestKind::deletion_by_name, operation, done)) return;
  const auto allowed = may_unbind(caller_.broker(), caller_.asker(), def);
  operation.attempt.kept_bytes = kept_size(def.arguments);
  const auto& catalogue = caller_.broker().catalogue();
  const bool exists = binding_exists(catalogue, def);
  const auto verdict =
      operation.target.check(caller_.broker().removal_watches, RemovalWatches::key_of(def), exists,
                             operation.has_waited());
  const auto again = [=, this](Attempt next) { unbind(def, done, operation.with(next)); };
  if (!has_target(verdict, operation, done, again)) return;
  if (allowed) return apply(metadata::Unbind{def}, operation, done, again);
  const bool has_ends =
      catalogue.find_exchange(def.vhost, def.source) != nullptr &&
      (def.to_queue ? catalogue.find_queue(def.vhost, def.destination) != nullptr
                    : catalogue.find_exchange(def.vhost, def.destination) != nullptr);
  // A binding whose source or destination is missing does not exist. If the binding does not exist,
  // it does not matter that the queue is exclusive to another connection.
  const Errc code = allowed.error().code;
  if ((code == Errc::not_found && !has_ends) || (code == Errc::already_exists && !exists))
    return nothing_to_delete(operation, done, again);
  fail_or_retry(allowed.error(), operation, done, again);
}

// ---- queues -------------------------------------------------------------------------------------

/// The leader takes touched() for a declaration, which can keep an unused auto-delete queue. A
/// queue with x-expires needs the call, and still ends when it expires.
void note_passive_declaration(const Broker& broker, QueueEndpoint& queue) {
  const metadata::QueueDef* const def = broker.catalogue().find_queue(queue.def().uid);
  if (def == nullptr || !def->auto_delete ||
      obeyed_settings(broker, *def, broker.policies_for(*def)).expires_ms)
    queue.touched();
}

/// Returns true if a queue of that name may be about to be deleted. The declare is then either
/// retried once the deletion is decided, or has already been refused.
bool Topology::wait_for_end(const QueueDeclaration& queue, const Done<bool>& done,
                            const Operation& operation) {
  Broker& broker = caller_.broker();
  Attempt attempt = operation.attempt;
  const auto* def = broker.catalogue().find_queue(queue.def.vhost, queue.def.name);
  if (def == nullptr || !queue.waits_for_end) return false;
  if (find_stranded_queue(broker, queue.def) != nullptr) return false;
  const auto state = broker.queue_deleter().state(def->uid);
  // If a queue's node hangs, it takes a minute to learn whether the queue will be deleted. No
  // client waits that long, so the number of waits is limited.
  constexpr int kOften = 5;
  const bool elsewhere = !def->moves() && def->home != broker.options().self;
  const bool judged =
      broker.queue_deleter().judges(def->uid) && (!elsewhere || attempt.waited < kOften);
  if (state == QueueDeleter::State::open && !judged) return false;
  if (state == QueueDeleter::State::stuck) {
    repeat_if_safe(
        make_error(caller_.asker().is_application ? Errc::unavailable : Errc::conflict,
                   caller_.where("queue", def->name) +
                       " is being deleted, and the cluster has no majority to agree to it"),
        operation, done,
        [=, this](Attempt next) { declare_queue(queue, done, operation.with(next)); });
    return true;
  }
  ++attempt.waited;
  attempt.caught_up = attempt.in_vain = false;
  broker.queue_deleter().when_gone(def->uid, [=, this, alive = caller_.alive()] {
    if (!alive.expired()) declare_queue(queue, done, operation.with(attempt));
  });
  return true;
}

/// Only the leader knows whether an auto-delete queue lingers for its dead letters. It answers a
/// question for the depth when that is decided. Returns true if the declaration waits for that.
bool Topology::wait_for_leaders_verdict(QueueEndpoint& existing, const QueueDeclaration& queue,
                                        const Done<bool>& done, const Operation& operation) {
  constexpr int kMostQuestions = 5;
  Broker& broker = caller_.broker();
  const metadata::QueueDef& def = existing.def();
  if (!def.auto_delete || !queue.waits_for_end || operation.attempt.waited >= kMostQuestions ||
      !may_await_letters(broker, def.uid))
    return false;
  const std::uint64_t leader = def.moves() ? broker.queues().leader_of(def.uid) : def.home;
  if (leader == 0 || leader == broker.options().self || !existing.reachable() ||
      broker.env().suspects(leader) || broker.env().lacks_majority())
    return false;
  Attempt attempt = operation.attempt;
  ++attempt.waited;
  const auto alive = caller_.alive();
  const auto again = [=, this](bool) {
    if (!alive.expired()) declare_queue(queue, done, operation.with(attempt));
  };
  existing.ask_depth([&broker, uid = def.uid, alive, done, again](const Asked<QueueDepth>& depth) {
    if (alive.expired()) return;
    const metadata::QueueDef* const listed = broker.catalogue().find_queue(uid);
    if (depth.error != QueueError::none || listed == nullptr || metadata::is_remainder(*listed))
      return broker.env().catch_up(again);
    // A hold may have ended the wait. The queue then stays only if it hears of the declaration now.
    if (const auto declared = broker.queues().endpoint(uid)) declared->touched();
    ++broker.totals.queues_redeclared;
    done(false);
  });
  return true;
}

void Topology::declare_queue(const QueueDeclaration& queue, const Done<bool>& done,
                             Operation operation) {
  if (!begin(RequestKind::declaration, operation, done)) return;
  if (const ClientSession* connection = caller_.connection())
    caller_.broker().clients().owners().peer_queues.make_room(queue.def.vhost, queue.def.name,
                                                              connection->owner_stamp);
  operation.attempt.kept_bytes = kept_size(queue.def.arguments);
  if (wait_for_end(queue, done, operation)) return;
  const auto again = [=, this](Attempt next) { declare_queue(queue, done, operation.with(next)); };
  metadata::QueueDef def = queue.def;
  def.level = level_of_new_queue(def.level, caller_.broker().catalogue().cluster());
  const auto existing = may_declare_queue(caller_.broker(), caller_.asker(), def, queue.generated);
  if (!existing) return fail_or_retry(existing.error(), operation, done, again);
  remember_declaration(caller_, *existing ? (*existing)->def() : def, def);
  if (*existing) {
    (*existing)->touched();
    if (wait_for_leaders_verdict(**existing, queue, done, operation)) return;
    ++caller_.broker().totals.queues_redeclared;
    return done(false);
  }
  // RabbitMQ treats this as an internal error, which closes the connection.
  if (!def.durable && !def.exclusive && caller_.connection() != nullptr)
    if (auto ok = caller_.broker().options().access.restrictions.permit("transient_nonexcl_queues");
        !ok)
      return done(make_error(Errc::internal, ok.error().text));
  if (find_stranded_queue(caller_.broker(), def) == nullptr)
    return apply(metadata::DeclareQueue{std::move(def)}, operation, as_made(done), again);
  delete_stranded_queue(caller_.broker(), def,
                        [=, this, alive = caller_.alive()](const Result<void>& deleted) {
                          if (alive.expired()) return;
                          if (deleted) return again(operation.attempt);
                          repeat_if_safe(deleted.error(), operation, done, again);
                        });
}

void Topology::delete_queue(const std::string& name, const DeleteIf& condition,
                            const Done<Figure>& done, Operation operation) {
  if (!begin(RequestKind::queue_deletion, operation, done)) return;
  if (auto serves = check_primary(caller_.broker().catalogue()); !serves)
    return done(serves.error());
  const auto verdict = operation.target.check(
      caller_.broker().catalogue().find_queue(caller_.vhost_name(), name), operation.has_waited());
  const auto again = [=, this](Attempt next) {
    delete_queue(name, condition, done, operation.with(next));
  };
  if (!has_target(verdict, operation, done, again)) return;
  const auto found =
      may_delete_queue(caller_.broker(), caller_.asker(), caller_.vhost_name(), name);
  if (!found) return fail_or_retry(found.error(), operation, done, again);
  if (!*found) return nothing_to_delete(operation, done, again);
  const auto& queue = *found;
  const auto type = queue->def().type;
  // The first release kept a stream as a plain queue.
  const bool old_stream = type == metadata::QueueType::stream && !queue->def().moves();
  // RabbitMQ refuses the conditions in queue.delete. The HTTP API honours them for every type.
  if (type != metadata::QueueType::classic && !old_stream && condition.any() &&
      caller_.connection() != nullptr)
    return done(make_error(
        Errc::unsupported,
        fmt::format("cannot delete {}. queue.delete operations with {} flag set are not supported "
                    "by {} queues",
                    caller_.where("queue", name), condition.unused ? "if-unused" : "if-empty",
                    metadata::queue_type_name(type))));
  auto ended = [=, this, alive = caller_.alive()](const DeletionWithDebts& end) {
    if (alive.expired()) return;
    if (end.refused != QueueError::none)
      return repeat_if_safe(caller_.error_of(end.refused, queue->def()), operation, done, again);
    if (!end.result) return repeat_if_safe(end.result.error(), operation, done, again);
    // The protocols would report an unknown number as 1, although the queue was empty.
    done(end.found_none ? Figure() : end.messages);
  };
  delete_queue_as(caller_.broker(), actor_for(operation), queue, condition, std::move(ended));
}

void Topology::purge(const std::string& name, const Done<std::uint64_t>& done,
                     Operation operation) {
  if (!begin(RequestKind::purge, operation, done)) return;
  if (auto serves = check_primary(caller_.broker().catalogue()); !serves)
    return done(serves.error());
  const auto verdict = operation.target.check(
      caller_.broker().catalogue().find_queue(caller_.vhost_name(), name), operation.has_waited());
  const auto again = [=, this](Attempt next) { purge(name, done, operation.with(next)); };
  if (!has_target(verdict, operation, done, again)) return;
  const auto found = caller_.readable_queue(name);
  if (!found) return fail_or_retry(found.error(), operation, done, again);
  const auto& queue = *found;
  if (queue->def().type == metadata::QueueType::stream)
    return done(
        make_error(Errc::unsupported, "purge of a stream: " + caller_.where("queue", name)));
  if (const auto allowed = check_unprotected(caller_.broker(), queue->def()); !allowed)
    return done(allowed.error());
  purge_as(caller_.broker(), actor_for(operation), *queue, operation.request,
           [=, this, alive = caller_.alive()](const Asked<std::uint64_t>& removed) {
             if (alive.expired()) return;
             if (removed.error != QueueError::none)
               return repeat_if_safe(caller_.error_of(removed.error, queue->def()), operation, done,
                                     again);
             done(removed.value);
           });
}

}  // namespace warren::broker
