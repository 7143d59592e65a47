#include "node/protocols/mqtt/state/sessions.h"

#include <algorithm>
#include <limits>
#include <tuple>

#include "node/broker/broker.h"
#include "node/broker/owners/local_owners.h"
#include "node/protocols/mqtt/state/sweeper.h"
#include "node/protocols/mqtt/state/will_rights.h"

namespace warren::broker::mqtt_state {

namespace {

/// A node that runs has this long to give a session up. After that it is treated as dead.
constexpr Millis kHandOverMs = 3'000;
/// A resumed session waits this long for the consumers of its former connection to go.
constexpr Millis kConsumersGoneMs = 10'000;
/// A CONNECT that has waited longer in its socket is ordered by the time of its arrival.
constexpr Millis kUsualUnreadMs = 250;
/// A node tells the others when a connection has waited this long for its session.
constexpr Millis kLongWaitMs = 500;
/// The key of that notice.
constexpr const char* kWaitingNotice = "w";
/// The key of a notice about a connection that is not new begins with this. The notice about a new
/// one has the session's key.
constexpr char kConnectedNotice = 'c';

/// The stamp of the last connection that has claimed the entry, which may be null; 0 = unknown.
std::uint64_t stamp_of_entry(const Entry* entry) {
  const auto session = entry == nullptr ? std::nullopt : decode_session(entry->value);
  return session ? session->stamp : 0;
}

Change take_over_notice(const Connection& connection) {
  return {.vhost = connection.vhost,
          .expect = {{kClockNotice, connection.stamp},
                     {session_key(connection.client_id), connection.stamp}}};
}

/// Whether a connection that needs no entry must yield to the entry of another one. The entry of
/// an older connection is about to go, unless it has a session that the clean start must discard.
bool yields_to_entry(const Connection& connection, const Entry* entry) {
  if (entry == nullptr || entry->holder == 0 || connection.opening != nullptr) return false;
  const auto session = decode_session(entry->value);
  return !session || session->stamp == 0 || session->stamp > connection.stamp ||
         session->expiry_s > 0;
}

}  // namespace

void install_sessions(Broker& broker, std::function<bool()> leads, StateBytes budgets) {
  broker.clients().set_state_keeper(std::make_unique<Sessions>(broker, std::move(leads), budgets));
}

Sessions& sessions_of(Broker& broker) {
  auto* sessions = dynamic_cast<Sessions*>(broker.clients().state_keeper());
  WARREN_ASSERT(sessions != nullptr);
  return *sessions;
}

Sessions::Sessions(Broker& broker, std::function<bool()> leads, StateBytes budgets)
    : broker_(broker),
      budgets_(budgets),
      outbox_(broker),
      ends_(broker, outbox_),
      sweeper_(std::make_unique<Sweeper>(*this, ends_, std::move(leads))) {}

Sessions::~Sessions() {
  for (const auto& [id, connection] : connections_) connection->sessions = nullptr;
}

void Sessions::tick() {
  if (broker_.catalogue().cluster().site.passive()) return;
  for (const std::uint64_t revision : std::exchange(failed_closes_, {})) give_up(revision);
  for (const auto& connection : std::exchange(waiting_, {})) go_on(connection);
  outbox_.tick();
  report_waiting();
  returning_.tick();
  delayed_wills_.tick();
  sweeper_->tick();
}

void Sessions::report_waiting() {
  for (; !arrivals_.empty(); arrivals_.pop_front()) {
    const auto first = arrivals_.front().lock();
    if (!first || first->sessions == nullptr || !first->opening || first->opening->committed)
      continue;
    if (broker_.steady_ms() - first->opened_ms < kLongWaitMs) return;
    returning_.note_waiting();
    const Change notice{.vhost = first->vhost, .expect = {{kWaitingNotice, 0}}};
    return broker_.pipes().tell_own(metadata::encode_command(notice), false, [](bool) {});
  }
}

void Sessions::on_queue_deleted(const metadata::QueueDef& queue) {
  const Entry* entry = session_of_queue(broker_, queue);
  if (entry == nullptr || broker_.catalogue().cluster().site.passive()) return;
  // A connection that begins a new session deletes the queues of the former one.
  const auto found = connections_.find({entry->vhost, std::string_view(entry->key).substr(1)});
  if (entry->holder != 0 && found != connections_.end() && found->second->revision == 0) return;
  ends_.deleted_queues().note(*entry, queue.name);
}

// ---- taking a client id over --------------------------------------------------------------------

/// A node that continues after a pause finds the CONNECT packets of clients that have given up on
/// it. They must not displace the connections that those clients have made elsewhere since.
std::uint64_t Sessions::new_stamp(const Connection& connection, const Entry* entry, bool alone) {
  OwnerClock& clock = broker_.clients().owners().clock;
  clock.observe(stamp_of_entry(entry));
  if (alone) return clock.next(0);
  std::uint64_t stamp = OwnerClock::before(clock.next(new_revision(broker_)),
                                           connection.opening->connect.unread_ms - kUsualUnreadMs);
  if (const auto old = connections_.find({connection.vhost, connection.client_id});
      old != connections_.end())
    stamp = std::max(stamp, old->second->stamp);
  while (by_stamp_.contains(stamp)) ++stamp;
  return stamp;
}

void Sessions::open(const std::shared_ptr<Connection>& connection) {
  const std::string key = session_key(connection->client_id);
  const bool alone = broker_.catalogue().members().size() < 2;
  connection->stamp = new_stamp(*connection, find_entry(broker_, connection->vhost, key), alone);
  if (const auto old = connections_.find({connection->vhost, connection->client_id});
      old != connections_.end())
    displace(old->second, Displaced::taken_over);
  connection->sessions = this;
  connection->opened_ms = connection->opening->since = broker_.steady_ms();
  connections_.emplace(Id(connection->vhost, connection->client_id), connection);
  by_stamp_.emplace(connection->stamp, connection.get());
  arrivals_.emplace_back(connection);
  returning_.note_arrival(find_entry(broker_, connection->vhost, key));
  if (alone) return go_on(connection);
  const std::string notice = metadata::encode_command(take_over_notice(*connection));
  broker_.pipes().tell_own(notice, false, [connection](bool) {
    if (connection->sessions != nullptr) connection->sessions->go_on(connection);
  });
}

void Sessions::on_notice(std::uint64_t member, const Change& notice) {
  for (const auto& [key, stamp] : notice.expect) {
    if (key == kWaitingNotice) returning_.note_waiting();
    const bool is_new = key.starts_with(kSession);
    if (!is_new && !key.starts_with(kConnectedNotice)) continue;
    if (is_new) returning_.note_arrival(find_entry(broker_, notice.vhost, key));
    broker_.clients().owners().clock.observe(stamp);
    const auto found = connections_.find({notice.vhost, std::string_view(key).substr(1)});
    if (found == connections_.end()) continue;
    const Connection& own = *found->second;
    if (Owner{own.stamp, broker_.options().self}.is_older_than({stamp, member})) {
      displace(found->second, Displaced::taken_over);
    } else if (is_new) {
      // The sender may have heard of this connection before it had one of its own.
      const Change reply{own.vhost, {{kConnectedNotice + own.client_id, own.stamp}}};
      broker_.pipes().tell_own_to(member, metadata::encode_command(reply), {});
    }
  }
}

std::vector<Change> Sessions::list_owners(std::uint64_t& cursor, std::size_t most) const {
  std::vector<Change> notices;
  for (auto at = by_stamp_.upper_bound(cursor); at != by_stamp_.end() && most > 0; ++at, --most) {
    const Connection& connection = *at->second;
    if (notices.empty() || notices.back().vhost != connection.vhost)
      notices.push_back({connection.vhost});
    notices.back().expect.emplace_back(kConnectedNotice + connection.client_id, connection.stamp);
    cursor = connection.stamp;
  }
  return notices;
}

void Sessions::displace_owner(std::uint64_t stamp) {
  if (const auto found = by_stamp_.find(stamp); found != by_stamp_.end())
    displace(connections_.at({found->second->vhost, found->second->client_id}),
             Displaced::taken_over);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): close() erases the caller's pointer.
void Sessions::displace(std::shared_ptr<Connection> connection, Displaced why) {
  const auto displaced = std::move(connection->displaced);
  close(*connection, Ending::with_will, std::nullopt);
  if (displaced) displaced(why);
}

// ---- opening ------------------------------------------------------------------------------------

void Sessions::go_on(const std::shared_ptr<Connection>& connection) {
  if (connection->sessions == nullptr || connection->opening == nullptr) return;
  if (connection->opening->committed) return await_consumers(connection, 0);
  const Entry* entry = find_entry(broker_, connection->vhost, session_key(connection->client_id));
  // A newer connection has claimed the session while this one waited, perhaps on a paused node.
  if (stamp_of_entry(entry) > connection->stamp) return displace(connection, Displaced::taken_over);
  if (entry == nullptr || entry->holder == 0 || !awaits_holder(connection, *entry))
    claim(connection, entry);
}

/// Only the former connection's node knows whether it has ended with a will or without one. So that
/// node gives the session up, unless it is dead.
bool Sessions::awaits_holder(const std::shared_ptr<Connection>& connection, const Entry& entry) {
  constexpr int kCatchUps = 8;  // a close usually takes no longer than these rounds
  Connection::Opening& opening = *connection->opening;
  opening.was_held = true;
  const bool is_own = entry.holder == own_holder(broker_);
  const bool runs = is_own ? closing_.contains(entry.revision)
                           : broker_.catalogue().find_member(entry.holder) != nullptr &&
                                 !broker_.env().suspects(entry.holder);
  if (!runs || broker_.steady_ms() - opening.since >= kHandOverMs) return false;
  if (is_own && closing_.at(entry.revision).is_proposed) {
    closing_.at(entry.revision).successor = connection;
    return true;
  }
  if (++opening.catch_ups > kCatchUps) {
    waiting_.push_back(connection);
    return true;
  }
  catching_up_.push_back(connection);
  if (catching_up_.size() > 1) return true;
  // An empty change is answered when all that was proposed before it has been applied here.
  broker_.apply(Change{connection->vhost}, [this, alive = life()](const Result<void>&) {
    if (alive.expired()) return;
    for (const auto& waiting : std::exchange(catching_up_, {})) go_on(waiting);
  });
  return true;
}

void Sessions::claim(const std::shared_ptr<Connection>& connection, const Entry* entry) {
  Connection::Opening& opening = *connection->opening;
  const Connect& connect = opening.connect;
  // A client is judged by the time of its arrival, however long it has waited since. While
  // sessions are held, it may also have waited before that, and counts as being in time.
  const bool excused = entry != nullptr && entry->due_ms != 0 &&
                       returning_.holds_all(broker_.wall_ms() - static_cast<Millis>(entry->due_ms));
  const Millis waited_ms =
      excused ? std::numeric_limits<Millis>::max() : broker_.steady_ms() - connection->opened_ms;
  const auto arrived = excused ? 0 : static_cast<std::uint64_t>(broker_.wall_ms() - waited_ms);
  const auto former = entry == nullptr ? std::nullopt : decode_session(entry->value);
  const bool held = entry != nullptr && entry->holder != 0;
  // Queues without an entry, as an import of definitions leaves them, count as a session.
  const auto queue_count = count_lasting_queues(broker_, connect.vhost, connect.queues);
  const bool lasts = !former ? queue_count != 0
                     : held  ? former->expiry_s > 0
                             : !ends_.has_ended(*entry, *former, waited_ms);
  // An earlier claim of this connection may have been stored although it reported a failure.
  const bool is_own_creation = former && former->stamp == connection->stamp && !opening.present;
  opening.present = lasts && !is_own_creation && !connect.clean_start &&
                    !(former && ends_.deleted_queues().has_lost_all(*entry, *former));
  connection->is_incomplete |= former && ends_.deleted_queues().has_lost_any(*entry, *former);

  const std::string key = session_key(connect.client_id);
  SessionChange next{
      {.vhost = connect.vhost, .expect = {{key, entry == nullptr ? 0 : entry->revision}}}};
  for (const std::string& name : connect.queues)
    broker_.clients().owners().peer_queues.make_room(connect.vhost, name, connection->stamp);
  if (!opening.present) {
    ends_.discard(next, connect.client_id, connect.queues);
    if (former) ends_.discard(next, connect.client_id, former->queues);
  } else if (connection->is_incomplete) {
    ends_.discard(next, connect.client_id, {});  // The client forgets its packet ids too.
  }
  const bool recorded = connect.expiry_s > 0 || connect.will || opening.present;
  if (!recorded && entry == nullptr && next.queues.empty()) return answer(*connection, false);
  const std::uint64_t revision = recorded ? new_revision(broker_) : 0;
  if (recorded)
    next.change.put.push_back(
        {.key = key,
         .revision = revision,
         .holder = own_holder(broker_),
         .value = encode(SessionRecord{.expiry_s = connect.expiry_s,
                                       .queues = connect.queues,
                                       .will = connect.will,
                                       .stamp = connection->stamp,
                                       .had_queues = opening.present && queue_count != 0,
                                       .had_both_queues = queue_count > 1})});
  else
    next.change.erase.push_back(key);
  // A client that returns needs no free memory, because it comes to empty its queue.
  if (auto room = opening.present ? check_budget(broker_.catalogue(), next.change, budgets_)
                                  : check_budget(broker_, next.change);
      !room)
    return answer(*connection, room.error());
  if (auto room = apply_vhost_limits(broker_.catalogue(), next.change); !room)
    return answer(*connection, room.error());
  // The claims ahead of this one may use the budget up.
  auto is_wanted = [this, connection, change = next.change] {
    return connection->sessions != nullptr &&
           check_budget(broker_.catalogue(), change, budgets_).has_value();
  };
  // A delayed will is cancelled by resuming its session, and is due when the session ends.
  if (former && former->will && !held && !former->node_left &&
      (!opening.present || former->will_ms <= arrived) &&
      may_publish_will(broker_, *entry, *former->will))
    next.will_key = outbox_.add(next.change, former->will->message);
  // The entry counts as being closed until the connection has it, so the Sweeper leaves it alone.
  if (recorded) closing_.emplace(revision, Closing{connect.vhost, key, Ending::without_will, {}});
  ends_.commit(
      std::move(next),
      [this, connection, revision](const Result<void>& result) {
        claimed(connection, revision, result);
      },
      std::move(is_wanted));
}

void Sessions::claimed(const std::shared_ptr<Connection>& connection, std::uint64_t revision,
                       const Result<void>& result) {
  const bool open = connection->sessions != nullptr;
  if (!result || !open) {
    if (revision != 0) give_up(revision);
    if (!open) return;
    const Errc code = result.error().code;
    if (code == Errc::conflict || code == Errc::cancelled) return go_on(connection);
    // The connection keeps its stamp while it waits, so a newer one still displaces it.
    const auto again = [connection] {
      if (connection->sessions == nullptr) return;
      // The former connection's node gets its full time to give the session up.
      connection->opening->since = connection->sessions->broker().steady_ms();
      connection->sessions->go_on(connection);
    };
    const auto& waits_after = connection->opening->connect.waits_after;
    if (waits_after && waits_after(result.error(), again)) return;
    return answer(*connection, result.error());
  }
  closing_.erase(revision);
  Connection::Opening& opening = *connection->opening;
  connection->revision = revision;
  connection->outlives = opening.connect.expiry_s > 0 || opening.present;
  opening.committed = true;
  opening.since = broker_.steady_ms();
  await_consumers(connection, 0);
}

/// The unacknowledged messages of the former connection must be back in their queues first.
void Sessions::await_consumers(const std::shared_ptr<Connection>& connection, std::size_t queue) {
  const Connection::Opening& opening = *connection->opening;
  const std::vector<std::string>& names = opening.connect.queues;
  if (!opening.present || !opening.was_held || queue == names.size() ||
      broker_.steady_ms() - opening.since >= kConsumersGoneMs)
    return answer(*connection, opening.present);
  const auto endpoint = broker_.endpoint(connection->vhost, names[queue]);
  if (!endpoint) return await_consumers(connection, queue + 1);
  endpoint->ask_depth([connection, queue](const Asked<QueueDepth>& depth) {
    Sessions* sessions = connection->sessions;
    if (sessions == nullptr) return;
    if (depth.error == QueueError::none && depth.value.consumers > 0)
      return sessions->waiting_.push_back(connection);
    sessions->await_consumers(connection, queue + 1);
  });
}

void Sessions::answer(Connection& connection, const Result<bool>& result) {
  const auto opening = std::move(connection.opening);
  if (!result) close(connection, Ending::without_will, std::nullopt);
  opening->done(result);
}

// ---- closing ------------------------------------------------------------------------------------

void Sessions::close(Connection& connection, Ending ending, std::optional<std::uint32_t> expiry_s) {
  connection.sessions = nullptr;
  by_stamp_.erase(connection.stamp);
  if (connection.asked_end) std::tie(ending, expiry_s) = *connection.asked_end;
  const auto kept = connections_.extract({connection.vhost, connection.client_id});
  if (connection.revision == 0) return;
  // A client that has not been told of its connection leaves no will.
  if (connection.opening != nullptr) ending = Ending::without_will;
  const std::uint64_t revision = connection.revision;
  const std::string key = session_key(connection.client_id);
  closing_.emplace(revision,
                   Closing{connection.vhost, key, ending, expiry_s, connection.backend_login});
  const Entry* entry = find_entry(broker_, connection.vhost, key);
  if (ending != Ending::with_will || !connection.backend_login || entry == nullptr)
    return give_up(revision);
  ask_backend_about_will(broker_, life(), connection.backend_login, *entry,
                         [this, revision](bool granted) {
                           if (!granted) closing_.at(revision).ending = Ending::without_will;
                           give_up(revision);
                         });
}

void Sessions::give_up(std::uint64_t revision) {
  Closing& closing = closing_.at(revision);
  const Entry* entry = find_entry(broker_, closing.vhost, closing.key);
  if (entry == nullptr || entry->revision != revision) return void(closing_.erase(revision));
  const auto login = closing.ending == Ending::with_will ? closing.backend_login : nullptr;
  const auto stored = [this, revision, login](const Result<void>& result) {
    Closing& answered = closing_.at(revision);
    answered.is_proposed = false;
    const auto successor = std::exchange(answered.successor, nullptr);
    if (!result)
      failed_closes_.push_back(revision);
    else if (const auto ended = closing_.extract(revision); login)
      delayed_wills_.watch(ended.mapped().vhost, ended.mapped().key, login);
    if (successor) go_on(successor);
  };
  closing.is_proposed = true;
  ends_.disconnect(*entry, closing.ending, closing.expiry_s, kWillGraceMs, stored,
                   login != nullptr);
}

bool Sessions::holds(const Entry& entry) const {
  if (closing_.contains(entry.revision)) return true;
  const auto found = connections_.find({entry.vhost, std::string_view(entry.key).substr(1)});
  return found != connections_.end() && found->second->revision == entry.revision;
}

bool Sessions::check_connections(std::size_t most) {
  auto at = checked_to_ ? connections_.upper_bound({checked_to_->first, checked_to_->second})
                        : connections_.begin();
  std::vector<std::shared_ptr<Connection>> lost;
  for (; at != connections_.end() && most > 0; ++at, --most) {
    const Connection& connection = *at->second;
    checked_to_.emplace(connection.vhost, connection.client_id);
    const Entry* entry = find_entry(broker_, connection.vhost, session_key(connection.client_id));
    // A connection without an entry has missed a notice if another one holds its client id.
    const bool keeps = connection.revision == 0
                           ? !yields_to_entry(connection, entry)
                           : entry != nullptr && entry->revision == connection.revision;
    if (!keeps) lost.push_back(at->second);
  }
  const bool more = at != connections_.end();
  if (!more) checked_to_.reset();
  for (const auto& connection : lost) {
    if (connection->sessions == nullptr) continue;
    const Entry* entry = find_entry(broker_, connection->vhost, session_key(connection->client_id));
    const bool has_successor = stamp_of_entry(entry) > connection->stamp;
    displace(connection, has_successor ? Displaced::taken_over : Displaced::given_up);
  }
  return more;
}

}  // namespace warren::broker::mqtt_state
