#pragma once
// The clients of one node: their limits, their exclusive queues, and what they must be told when a
// user, a virtual host or an alarm changes.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "node/broker/client.h"
#include "node/broker/client_state_keeper.h"

namespace warren::broker {

class ClientRooms;
class ClientTurns;
class Quotas;
struct LocalOwners;
struct VhostRuntime;

/// Owner: the broker.
class ClientTable {
 public:
  explicit ClientTable(Broker& broker);
  ~ClientTable();

  /// Gives the client's id, which is never used again in this run of the broker.
  std::uint64_t add(Client& client);
  void remove(std::uint64_t id);
  /// Null when the client has gone.
  Client* find(std::uint64_t id) const;
  const std::map<std::uint64_t, Client*>& all() const { return clients_; }
  /// The part of all() that has this name. Clients behind a proxy may share one.
  std::map<std::uint64_t, Client*> named(std::string_view name) const;

  /// Checks the limits of the node, the virtual host and the user. Errors: exhausted.
  Result<void> admit_connection(const VhostRuntime& vhost, const std::string& user) const;
  Result<void> admit_channel(const Client& opener) const;
  void channel_opened(Client& client, std::uint16_t number);
  void channel_closed(Client& client, std::uint16_t number);
  std::uint64_t channel_count() const { return channel_count_; }
  /// The limits of publish rates, and the exchange of usage with the other nodes.
  Quotas& quotas() const { return *quotas_; }
  /// The shares of the memory budget for which clients wait.
  ClientRooms& rooms() const { return *rooms_; }
  /// The agreement with the other nodes on client ids and node-local queues.
  LocalOwners& owners() const { return *owners_; }

  /// An exclusive queue of this node has appeared. It is deleted if its client has gone meanwhile.
  void exclusive_queue_added(const metadata::QueueDef& def);
  void exclusive_queue_deleted(const metadata::QueueDef& def);
  bool has_exclusive_queues(std::uint64_t client) const {
    const auto owned = exclusive_.find(client);
    return owned != exclusive_.end() && !owned->second.empty();
  }
  /// False: nothing is left to wait for. Otherwise `done` is called once, when the queues are gone
  /// or cannot be deleted now; in that case the deletion is repeated until they are gone.
  bool delete_exclusive_queues(std::uint64_t client, std::function<void()> done);

  /// Calls `deleted` when the queue leaves the catalogue, unless the result has been destroyed by
  /// then. The function may only take a note and touch its client.
  [[nodiscard]] std::shared_ptr<void> watch_queue(metadata::QueueUid queue,
                                                  std::function<void()> deleted);
  void queue_deleted(metadata::QueueUid queue) const;

  /// Keeps alive the queue resources that a request without a connection holds, until let_go() is
  /// called or the broker is destroyed.
  void keep(std::shared_ptr<void> held) { requests_.insert(std::move(held)); }
  void let_go(const std::shared_ptr<void>& held) { requests_.erase(held); }

  /// Client::flush is called at the end of this turn, or of a later one if the node is busy.
  void touch(Client& client) {
    if (!client.touched) note_touched(client);
  }
  ClientTurns& turns() const { return *turns_; }

  void set_state_keeper(std::unique_ptr<ClientStateKeeper> keeper) { keeper_ = std::move(keeper); }
  /// Null unless one has been set.
  ClientStateKeeper* state_keeper() const { return keeper_.get(); }

  void alarms_changed();
  void vhost_deleted(const std::string& vhost);
  /// The user's connections are reviewed in the next turns.
  void user_changed(const std::string& user);

 private:
  void note_touched(Client& client);
  bool review_users();

  Broker& broker_;
  const std::unique_ptr<ClientRooms> rooms_;
  const std::unique_ptr<Quotas> quotas_;
  const std::unique_ptr<LocalOwners> owners_;
  std::map<std::uint64_t, Client*> clients_;
  std::set<std::pair<std::string_view, std::uint64_t>> by_name_;  // views of Client::name()
  std::uint64_t next_id_{1};
  std::uint64_t channel_count_{0};
  std::map<std::uint64_t, std::set<metadata::QueueUid>> exclusive_;  // by client
  std::map<std::uint64_t, bool> reviews_;  // clients whose user changed; true = it was deleted
  const std::unique_ptr<ClientTurns> turns_;
  std::multimap<metadata::QueueUid, std::function<void()>> watches_;
  std::unique_ptr<ClientStateKeeper> keeper_;
  std::set<std::shared_ptr<void>> requests_;  // never iterated, so the order does not matter
};

}  // namespace warren::broker
