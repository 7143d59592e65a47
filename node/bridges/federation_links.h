#pragma once
// The federation links of this node. The links of all exchanges run on the member that leads the
// cluster's metadata. The links of a queue run on the member that serves the queue.

#include <boost/asio/steady_timer.hpp>
#include <boost/json/object.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/bridges/federation_plan.h"
#include "node/bridges/link_queue_name.h"
#include "node/bridges/object_links.h"

namespace warren::server {

/// Owner: the app, on the loop's thread.
class FederationLinks {
 public:
  struct Host {
    std::function<bool()> in_maintenance;
    /// Runs `step` between turns until it returns false or the app stops.
    std::function<void(std::function<bool()> step)> in_slices;
  };
  using Cursor = std::optional<FederatedName>;

  FederationLinks(Host host, SocketShared& sockets);
  ~FederationLinks();
  FederationLinks(const FederationLinks&) = delete;
  FederationLinks& operator=(const FederationLinks&) = delete;

  /// Allows links to run from now until close(). `tls` has the default options of amqps URIs.
  void open(TlsDefaults tls);
  /// Ends all links in order. Their queues stay upstream.
  void drain();
  /// The number of objects whose links have not ended since drain().
  std::size_t draining() const { return is_draining_ ? running_.size() : 0; }
  /// Disconnects all links at once. Their queues stay upstream.
  void close();
  /// Says whether this member should run the links of exchanges.
  void set_leader(bool leads);
  void note(const metadata::Effect& effect);
  /// Call twice a second.
  void tick();

  const FederationPlan& plan() const { return plan_; }
  /// The links of this node. The state `error` includes links that no node runs, as of the last
  /// complete round of the poll.
  FederationCounts counts() const;
  /// Appends the rows of the next object if its links belong on this node. `leads` says whether
  /// this member has been elected to lead the metadata. Returns false after the last object.
  bool list_next(Cursor& cursor, bool leads, std::vector<boost::json::object>& rows) const;
  /// Advances the cursor to the next object that has links on this node. Returns null at the end.
  ObjectLinks* next_running(Cursor& cursor);

 private:
  /// Why this node runs no links at all; empty if it may run them.
  std::string obstacle() const;
  bool belongs_here(const FederatedObject& object) const;
  bool has_room() const;
  /// The number of the object's links that no node runs and that this node should report.
  std::size_t count_idle(const FederatedObject& object, std::size_t running) const;
  void want_review(const FederatedName& name);
  void want_work();
  bool work();
  void review(const FederatedName& name);
  void arm_poll();
  void poll();

  const Host host_;
  SocketShared& sockets_;
  FederationPlan plan_;
  FederationCounts counts_{};
  std::map<FederatedName, ObjectLinks> running_;
  std::set<FederatedName> to_review_;
  LinkQueueName queue_name_;
  std::string cluster_name_, queue_owner_;  ///< as of the last review of all objects
  std::size_t links_max_{0};
  std::size_t idle_{0}, idle_in_round_{0};
  bool warned_of_limit_{false};
  boost::asio::steady_timer poll_timer_;
  Cursor polled_;
  /// Set while all objects of the plan are being reviewed.
  std::optional<Cursor> review_all_;
  bool open_{false}, is_draining_{false}, leads_{false};
  bool working_{false}, ticking_{false}, polling_{false};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server
