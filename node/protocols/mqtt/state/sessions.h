#pragma once
// The MQTT connections of one node, as holders of sessions that belong to the cluster. Pure. Owner:
// the broker, on its thread.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/broker/client_state_keeper.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/protocols/mqtt/state/delayed_wills.h"
#include "node/protocols/mqtt/state/outbox.h"
#include "node/protocols/mqtt/state/retained_writes.h"
#include "node/protocols/mqtt/state/returning_clients.h"
#include "node/protocols/mqtt/state/session_ends.h"
#include "node/protocols/mqtt/state/session_handle.h"

namespace warren::broker::mqtt_state {

class Sweeper;

/// The state of one connection. Private to this folder.
struct Connection {
  /// Needed only until open() is answered.
  struct Opening {
    Connect connect;
    std::function<void(const Result<bool>&)> done;
    Millis since{0};
    bool was_held{false};  ///< another connection had the session
    bool committed{false};
    bool present{false};
    int catch_ups{0};
  };

  Sessions* sessions{nullptr};  ///< null once the connection is closed
  std::string vhost, client_id;
  std::uint64_t revision{0};  ///< of the session's entry; 0 = the connection holds none
  std::uint64_t stamp{0};     ///< of two connections with one client id, the higher one stays
  Millis opened_ms{0};
  bool outlives{false};
  bool is_incomplete{false};  ///< see SessionHandle
  /// How the client has asked to end the connection, and with which session expiry interval.
  std::optional<std::pair<Ending, std::uint32_t>> asked_end;
  std::unique_ptr<Opening> opening;
  std::function<void(Displaced)> displaced;
  std::shared_ptr<access::RemoteLogin> backend_login;  ///< see Connect
};

/// Invariant: an entry that this node holds belongs to one of its connections, or to a close that
/// is under way. The Sweeper ends any other, which a crash or a lost answer has left behind.
class Sessions final : public ClientStateKeeper {
 public:
  /// `leads` says whether this node looks after the entries of dead nodes and those that are due.
  Sessions(Broker& broker, std::function<bool()> leads, StateBytes budgets);
  ~Sessions() override;

  void tick() override;
  void on_notice(std::uint64_t member, const Change& notice) override;
  std::vector<Change> list_owners(std::uint64_t& cursor, std::size_t most) const override;
  void displace_owner(std::uint64_t stamp) override;
  void on_queue_deleted(const metadata::QueueDef& queue) override;

  /// Ends a session at once, as if it had expired: its queues are deleted, and a waiting will goes
  /// out. Requires: the entry has no holder. Errors: conflict, if the client connects meanwhile.
  void expire(const Entry& entry, SessionEnds::Done done) {
    ends_.disconnect(entry, Ending::with_will, 0, 0, std::move(done));
  }

  // For SessionHandle.
  void open(const std::shared_ptr<Connection>& connection);
  void close(Connection& connection, Ending ending, std::optional<std::uint32_t> expiry_s);
  Broker& broker() const { return broker_; }
  StateBytes budgets() const { return budgets_; }
  Outbox& outbox() { return outbox_; }
  RetainedWrites& retained_writes() { return retained_writes_; }
  std::weak_ptr<char> life() const { return alive_; }

  // For the Sweeper.
  /// Whether a connection of this node holds the entry, or is just giving it up.
  bool holds(const Entry& entry) const;
  /// Closes those of the next `most` connections that have lost their entry. Returns false after
  /// the last connection.
  bool check_connections(std::size_t most);
  std::size_t connection_count() const { return connections_.size(); }
  const ReturningClients& returning() const { return returning_; }

 private:
  using Id = std::pair<std::string_view, std::string_view>;  ///< views of a Connection's names
  struct Closing {
    std::string vhost, key;
    Ending ending;
    std::optional<std::uint32_t> expiry_s;
    std::shared_ptr<access::RemoteLogin> backend_login{};
    bool is_proposed{false};
    std::shared_ptr<Connection> successor{};  ///< goes on when that proposal has been answered
  };

  void report_waiting();
  std::uint64_t new_stamp(const Connection& connection, const Entry* entry, bool alone);
  void displace(std::shared_ptr<Connection> connection, Displaced why);
  void go_on(const std::shared_ptr<Connection>& connection);
  bool awaits_holder(const std::shared_ptr<Connection>& connection, const Entry& entry);
  void claim(const std::shared_ptr<Connection>& connection, const Entry* entry);
  void claimed(const std::shared_ptr<Connection>& connection, std::uint64_t revision,
               const Result<void>& result);
  void await_consumers(const std::shared_ptr<Connection>& connection, std::size_t queue);
  void answer(Connection& connection, const Result<bool>& result);
  void give_up(std::uint64_t revision);

  Broker& broker_;
  StateBytes budgets_;
  Outbox outbox_;
  SessionEnds ends_;
  RetainedWrites retained_writes_{broker_};
  ReturningClients returning_{broker_};
  DelayedWills delayed_wills_{broker_, ends_, returning_};
  std::unique_ptr<Sweeper> sweeper_;
  std::map<Id, std::shared_ptr<Connection>> connections_;
  std::map<std::uint64_t, const Connection*> by_stamp_;
  std::map<std::uint64_t, Closing> closing_;          ///< by the revision of the entry
  std::vector<std::uint64_t> failed_closes_;          ///< tried again with the next tick
  std::vector<std::shared_ptr<Connection>> waiting_;  ///< go on with the next tick
  /// These go on when the empty change that is under way has been applied.
  std::vector<std::shared_ptr<Connection>> catching_up_;
  /// The connections in the order of their arrival, from the first that may still be opening.
  std::deque<std::weak_ptr<Connection>> arrivals_;
  std::optional<std::pair<std::string, std::string>> checked_to_;
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

/// Gives the broker its Sessions. Call once, on every node, whether or not it serves MQTT.
void install_sessions(Broker& broker, std::function<bool()> leads,
                      StateBytes budgets = kDefaultBudgets);
/// Requires: install_sessions() has been called.
Sessions& sessions_of(Broker& broker);

}  // namespace warren::broker::mqtt_state
