#include "node/protocols/mqtt/state/session_handle.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/protocols/mqtt/state/kept_deliveries.h"
#include "node/protocols/mqtt/state/sessions.h"

namespace warren::broker::mqtt_state {

namespace {

using ConnectionRef = std::shared_ptr<Connection>;

/// A change that fails once the connection has lost its session.
Change change_of_session(const Connection& connection) {
  return {.vhost = connection.vhost,
          .expect = {{session_key(connection.client_id), connection.revision}}};
}

/// Calls `done` unless the connection has been closed meanwhile. In that case, a change that has
/// succeeded calls `after_close`.
void commit_for(const ConnectionRef& connection, Change change, SessionHandle::Done done,
                std::function<void()> after_close = {}) {
  Broker& broker = connection->sessions->broker();
  if (auto room = check_budget(broker, change); !room) return done(room);
  if (auto room = apply_vhost_limits(broker.catalogue(), change); !room) return done(room);
  std::vector<metadata::Command> commands;
  commands.emplace_back(std::move(change));
  broker.apply_all(std::move(commands),
                   [connection, done = std::move(done),
                    after_close = std::move(after_close)](const Result<void>& result) {
                     if (connection->sessions != nullptr) return done(result);
                     if (result && after_close) after_close();
                   });
}

Error queue_refusal() { return make_error(resource_refused, "a queue has refused the message"); }

/// Answers when the message of a received packet id has reached its queues. Returns false if the
/// packet id has not been received.
bool await_received(const ConnectionRef& connection, const std::string& key,
                    const Outbox::Done& done) {
  Sessions& sessions = *connection->sessions;
  const Entry* received = find_entry(sessions.broker(), connection->vhost, key);
  if (received == nullptr || decode_refusal(received->value)) return false;
  if (find_entry(sessions.broker(), connection->vhost, received->value) == nullptr) {
    done(true);
    return true;
  }
  const auto answer = [connection, key, done,
                       outgoing = received->value](const Result<bool>& routed) {
    if (connection->sessions == nullptr) return;
    const Entry* now = find_entry(connection->sessions->broker(), connection->vhost, key);
    if (now == nullptr || now->value == outgoing) return done(routed);
    // A queue has refused the message, perhaps on another node. The client may have repeated it
    // since.
    if (!await_received(connection, key, done)) done(queue_refusal());
  };
  sessions.outbox().send(connection->vhost, received->value, answer);
  return true;
}

}  // namespace

SessionHandle::~SessionHandle() { close(Ending::with_will); }

void SessionHandle::open(Sessions& sessions, Connect connect,
                         std::function<void(const Result<bool>&)> done,
                         std::function<void(Displaced)> displaced) {
  const auto connection = connection_ = std::make_shared<Connection>();
  connection->vhost = connect.vhost;
  connection->client_id = connect.client_id;
  connection->displaced = std::move(displaced);
  connection->backend_login = std::move(connect.backend_login);
  connection->opening = std::make_unique<Connection::Opening>(
      Connection::Opening{std::move(connect), std::move(done)});
  sessions.open(connection);
}

void SessionHandle::close(Ending ending, std::optional<std::uint32_t> expiry_s) {
  const auto connection = std::exchange(connection_, nullptr);
  if (connection != nullptr && connection->sessions != nullptr)
    connection->sessions->close(*connection, ending, expiry_s);
}

std::uint64_t SessionHandle::stamp() const {
  return connection_ == nullptr ? 0 : connection_->stamp;
}

void SessionHandle::note_disconnect(Ending ending, std::uint32_t expiry_s) {
  if (connection_ != nullptr) connection_->asked_end.emplace(ending, expiry_s);
}

bool SessionHandle::has_just_lost_queue() const {
  if (connection_ == nullptr || connection_->sessions == nullptr) return false;
  const Broker& broker = connection_->sessions->broker();
  const Entry* entry = find_entry(broker, connection_->vhost, session_key(connection_->client_id));
  const auto session = entry == nullptr ? std::nullopt : decode_session(entry->value);
  return session && lacks_recorded_queue(broker, connection_->vhost, *session);
}

bool SessionHandle::is_incomplete() const {
  return connection_ != nullptr && connection_->is_incomplete;
}

bool SessionHandle::outlives() const { return connection_ != nullptr && connection_->outlives; }

bool SessionHandle::has_successor() const {
  if (connection_ == nullptr || connection_->sessions == nullptr) return false;
  const Broker& broker = connection_->sessions->broker();
  const Entry* entry = find_entry(broker, connection_->vhost, session_key(connection_->client_id));
  if (entry == nullptr || entry->revision == connection_->revision) return false;
  const auto session = decode_session(entry->value);
  return session && session->stamp > connection_->stamp;
}

// ---- QoS 2 from the client ----------------------------------------------------------------------

// NOLINTNEXTLINE(performance-unnecessary-value-param): callers hand the message over.
void SessionHandle::receive(std::uint16_t packet_id, StoredMessage message,
                            std::function<void(const Result<bool>&)> done) {
  const ConnectionRef connection = connection_;
  if (connection == nullptr || connection->sessions == nullptr) return;
  std::string key = received_key(connection->client_id, packet_id);
  if (await_received(connection, key, done)) return;
  Change change = change_of_session(*connection);
  const Entry* refused = find_entry(connection->sessions->broker(), change.vhost, key);
  change.expect.emplace_back(key, refused == nullptr ? 0 : refused->revision);
  Sessions& sessions = *connection->sessions;
  // The message is also routed at once if the connection closes before the answer, because the
  // will and the client's next connection must not overtake it.
  auto route = [&sessions, life = sessions.life(), vhost = connection->vhost,
                outgoing = sessions.outbox().add(change, message, key)] {
    if (!life.expired()) sessions.outbox().send(vhost, outgoing, {});
  };
  // A conflict may mean that the client has sent the packet twice.
  commit_for(
      connection, std::move(change),
      [connection, key = std::move(key), done = std::move(done)](const Result<void>& result) {
        if (!result && result.error().code != Errc::conflict) return done(result.error());
        if (await_received(connection, key, done)) return;
        done(result ? queue_refusal() : result.error());
      },
      std::move(route));
}

void SessionHandle::release(std::uint16_t packet_id,
                            std::function<void(const Result<bool>&)> done) {
  const ConnectionRef connection = connection_;
  if (connection == nullptr || connection->sessions == nullptr) return;
  Change change = change_of_session(*connection);
  change.erase.push_back(received_key(connection->client_id, packet_id));
  if (find_entry(connection->sessions->broker(), change.vhost, change.erase.front()) == nullptr)
    return done(false);
  commit_for(connection, std::move(change), [done = std::move(done)](const Result<void>& result) {
    done(result ? Result<bool>(true) : result.error());
  });
}

// ---- QoS 2 to the client ------------------------------------------------------------------------

void SessionHandle::note_released(const Released& delivery, Done done) {
  const ConnectionRef connection = connection_;
  if (connection == nullptr || connection->sessions == nullptr) return;
  Change change = change_of_session(*connection);
  change.put.push_back({.key = released_key(connection->client_id, delivery.packet_id),
                        .revision = new_revision(connection->sessions->broker()),
                        .value = encode(delivery)});
  commit_for(connection, std::move(change), std::move(done));
}

std::shared_ptr<AckProof> SessionHandle::note_acknowledged(const Released& delivery) {
  if (connection_ == nullptr || connection_->sessions == nullptr) return nullptr;
  const auto queue = connection_->sessions->broker().queues().endpoint(delivery.queue);
  if (!queue) return nullptr;
  auto proof = std::make_shared<AckProof>();
  queue->ask_settled([proof](const Asked<bool>& settled) {
    proof->is_durable = cannot_return(settled);
    if (proof->is_durable && proof->when_durable) proof->when_durable();
  });
  return proof;
}

/// The entry stays until the acknowledgement is durable and the latest releases are stored, because
/// the queue could otherwise deliver the message again. If either is in doubt, the next connection
/// repeats the PUBREL. The erasure does not depend on the connection.
void SessionHandle::note_completed(const Released& delivery, Change latest,
                                   std::shared_ptr<AckProof> proof) {
  if (connection_ == nullptr || connection_->sessions == nullptr) return;
  Broker& broker = connection_->sessions->broker();
  const std::string key = released_key(connection_->client_id, delivery.packet_id);
  const Entry* entry = find_entry(broker, connection_->vhost, key);
  if (entry == nullptr) return;
  const auto queue = broker.queues().endpoint(delivery.queue);
  const auto step_done = [&broker, life = connection_->sessions->life(),
                          steps_left = std::make_shared<int>(queue ? 2 : 1),
                          change = Change{connection_->vhost, {{key, entry->revision}}, {key}}] {
    if (--*steps_left == 0 && !life.expired()) broker.apply(change, [](const Result<void>&) {});
  };
  if (!queue) return step_done();
  latest.vhost = connection_->vhost;
  latest.expect.emplace_back(session_key(connection_->client_id), connection_->revision);
  // A session at its limits does without the latest releases, or its entries would pile up.
  if (check_budget(broker, latest) && apply_vhost_limits(broker.catalogue(), latest))
    broker.apply(latest, [step_done](const Result<void>& stored) {
      if (stored || stored.error().code == Errc::exhausted) step_done();
    });
  else
    step_done();
  if (!proof) proof = note_acknowledged(delivery);
  if (!proof) return;
  if (proof->is_durable) return step_done();
  proof->when_durable = step_done;
}

std::vector<Released> SessionHandle::released() const {
  std::vector<Released> all;
  if (connection_ == nullptr || connection_->sessions == nullptr) return all;
  const metadata::ClientState* state =
      state_of(connection_->sessions->broker().catalogue(), connection_->vhost);
  if (state == nullptr) return all;
  const std::string prefix = released_prefix(connection_->client_id);
  for (auto at = state->lower_bound(prefix); at != state->end() && at->first.starts_with(prefix);
       ++at)
    if (const auto delivery = decode_released(at->second.value)) all.push_back(*delivery);
  std::ranges::stable_sort(all, {}, &Released::position);
  return all;
}

void SessionHandle::commit(Change change, Done done) {
  const ConnectionRef connection = connection_;
  if (connection == nullptr || connection->sessions == nullptr) return;
  change.vhost = connection->vhost;
  change.expect.emplace_back(session_key(connection->client_id), connection->revision);
  commit_for(connection, std::move(change), std::move(done));
}

}  // namespace warren::broker::mqtt_state
