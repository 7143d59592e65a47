#include "node/broker/client_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/memory/object_costs.h"
#include "node/broker/owners/local_owners.h"
#include "node/broker/quotas/quotas.h"
#include "node/broker/turn/client_turns.h"

namespace warren::broker {

ClientTable::ClientTable(Broker& broker)
    : broker_(broker),
      rooms_(std::make_unique<ClientRooms>(broker)),
      quotas_(std::make_unique<Quotas>(broker)),
      owners_(std::make_unique<LocalOwners>(broker)),
      turns_(std::make_unique<ClientTurns>(broker.work(), clients_)) {}

ClientTable::~ClientTable() = default;

std::uint64_t ClientTable::add(Client& client) {
  const std::uint64_t id = next_id_++;
  clients_.emplace(id, &client);
  by_name_.emplace(client.name(), id);
  ++broker_.totals.connections_created;
  return id;
}

void ClientTable::remove(std::uint64_t id) {
  if (const auto removed = clients_.extract(id)) {
    by_name_.erase({removed.mapped()->name(), id});
    quotas_->forget(*removed.mapped());
    rooms_->bodies().forget(*removed.mapped());
  }
  rooms_->deliveries().forget(id);
  ++broker_.totals.connections_closed;
}

Client* ClientTable::find(std::uint64_t id) const {
  const auto found = clients_.find(id);
  return found == clients_.end() ? nullptr : found->second;
}

std::map<std::uint64_t, Client*> ClientTable::named(std::string_view name) const {
  std::map<std::uint64_t, Client*> found;
  for (auto at = by_name_.lower_bound({name, 0}); at != by_name_.end() && at->first == name; ++at)
    found.emplace(at->second, find(at->second));
  return found;
}

// ---- limits -------------------------------------------------------------------------------------

Result<void> ClientTable::admit_connection(const VhostRuntime& vhost,
                                           const std::string& user) const {
  if (auto serves = check_primary(broker_.catalogue()); !serves) return serves;
  if (const auto most = broker_.options().max_connections; most != 0 && clients_.size() > most)
    return make_error(
        Errc::exhausted,
        fmt::format("connection refused: node connection limit ({}) is reached", most));
  const std::uint64_t there =
      vhost.connections + broker_.env().used_elsewhere("vhosts", vhost.name);
  if (auto ok = broker_.access().check_vhost_connections(user, vhost.name, there); !ok) return ok;
  const auto* limited = broker_.catalogue().find_user(user);
  if (limited == nullptr || limited->limits.empty()) return {};
  const std::uint64_t open =
      quotas_->users().of(user).connections + broker_.env().used_elsewhere("users", user);
  return broker_.access().check_user_connections(user, open);
}

Result<void> ClientTable::admit_channel(const Client& opener) const {
  if (auto room = check_object_room(opener, "channel", kChannelCost); !room) return room;
  const std::string& user = opener.user();
  const BrokerOptions& options = broker_.options();
  if (options.channel_max_per_node != 0 && channel_count_ >= options.channel_max_per_node)
    return make_error(Errc::exhausted,
                      fmt::format("number of channels opened on node '{}' has reached the maximum "
                                  "allowed limit of ({})",
                                  options.node_name, options.channel_max_per_node));
  const auto* limited = broker_.catalogue().find_user(user);
  if (limited == nullptr || limited->limits.empty()) return {};
  const std::uint64_t open =
      quotas_->users().of(user).channels + broker_.env().used_elsewhere("channels", user);
  return broker_.access().check_user_channels(user, open);
}

void ClientTable::channel_opened(Client& client, std::uint16_t number) {
  count_objects(client, kChannelCost);
  ++channel_count_;
  quotas_->users().add_channel(client.id());
  ++broker_.totals.channels_created;
  broker_.events().channel(client, number, true);
}

void ClientTable::channel_closed(Client& client, std::uint16_t number) {
  count_objects(client, -kChannelCost);
  --channel_count_;
  quotas_->users().remove_channel(client.id());
  broker_.work().budget().pay(3 * kMicrosecondOfWork);
  ++broker_.totals.channels_closed;
  broker_.events().channel(client, number, false);
}

// ---- exclusive queues ---------------------------------------------------------------------------

void ClientTable::exclusive_queue_added(const metadata::QueueDef& def) {
  if (const Client* owner = find(def.owner_connection); owner != nullptr && !owner->over())
    exclusive_[def.owner_connection].insert(def.uid);
  else
    broker_.queue_deleter().end(def.uid);
}

void ClientTable::exclusive_queue_deleted(const metadata::QueueDef& def) {
  if (const auto owner = exclusive_.find(def.owner_connection); owner != exclusive_.end())
    owner->second.erase(def.uid);
}

bool ClientTable::delete_exclusive_queues(std::uint64_t client, std::function<void()> done) {
  auto owned = exclusive_.extract(client);
  if (owned.empty() || owned.mapped().empty()) return false;
  struct Answer {
    bool came{false}, late{false};
  };
  auto answer = std::make_shared<Answer>();
  broker_.queue_deleter().end_exclusive(client, std::move(owned.mapped()),
                                        [answer, done = std::move(done)] {
                                          answer->came = true;
                                          if (answer->late) done();
                                        });
  answer->late = true;
  return !answer->came;
}

// ---- telling clients ----------------------------------------------------------------------------

void ClientTable::note_touched(Client& client) { turns_->flush_soon(client); }

std::shared_ptr<void> ClientTable::watch_queue(metadata::QueueUid queue,
                                               std::function<void()> deleted) {
  const auto entry = watches_.emplace(queue, std::move(deleted));
  return {&entry->second, [this, entry](void*) { watches_.erase(entry); }};
}

void ClientTable::queue_deleted(metadata::QueueUid queue) const {
  for (auto [at, end] = watches_.equal_range(queue); at != end; ++at) at->second();
}

void ClientTable::alarms_changed() { turns_->announce_alarm(); }

void ClientTable::vhost_deleted(const std::string& vhost) {
  std::vector<Client*> inside;
  for (const auto& [id, client] : clients_)
    if (client->vhost_name() == vhost) inside.push_back(client);
  for (Client* client : inside)
    turns_->close_soon(*client, CloseReason::vhost_deleted, "vhost '" + vhost + "' is deleted");
}

/// A user who logged in by token or remote backend has separate permissions, even if the catalogue
/// has a user of the same name.
void ClientTable::user_changed(const std::string& user) {
  const bool deleted = broker_.catalogue().find_user(user) == nullptr;
  const bool has_task = !reviews_.empty();
  for (const auto& [id, client] : clients_)
    if (client->user() == user && !client->who().token && !client->who().remote) {
      reviews_[id] |= deleted;
      client->awaits_review = true;
    }
  if (!has_task && !reviews_.empty()) broker_.work().add([this] { return review_users(); });
}

/// Closes some connections of deleted users, and has some of changed users check their consumers.
bool ClientTable::review_users() {
  constexpr WorkUnits kReviewCost = 20 * kMicrosecondOfWork;
  for (TurnBudget& budget = broker_.work().budget(); !reviews_.empty() && budget.has_room();
       budget.pay(kReviewCost)) {
    const auto [id, deleted] = *reviews_.begin();
    reviews_.erase(reviews_.begin());
    Client* client = find(id);
    if (client == nullptr) continue;
    if (deleted) {
      client->close(CloseReason::user_deleted, "user '" + client->user() + "' was deleted");
      continue;
    }
    client->recheck();
    client->awaits_review = false;
    if (!client->over()) client->resume_deliveries();
  }
  return !reviews_.empty();
}

}  // namespace warren::broker
