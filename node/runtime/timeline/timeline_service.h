#pragma once
// Connects the timeline to its node: it collects the node's events, stores them, and exchanges them
// with the other members. Owner: the node, on the loop's thread; it lives while the app is stopped.

#include <boost/json/object.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/audit.h"
#include "node/runtime/timeline/cluster_watch.h"
#include "node/runtime/timeline/timeline_exchange.h"
#include "node/runtime/timeline/timeline_file.h"

namespace warren::server {

class App;
class Node;

class TimelineService : public std::enable_shared_from_this<TimelineService> {
 public:
  /// Loads the stored events. Requires: the node has its log and its identity.
  static std::shared_ptr<TimelineService> open(Node& node);
  explicit TimelineService(Node& node);
  /// Stores the last events. Call it before the node's log and loop are destroyed.
  void close();

  void app_started();
  /// Call it before the node hands its queues over.
  void app_stops();
  /// Call it with each tick of a running app.
  void tick();
  void record(Millis wall_ms, std::string line, bool is_audited);

  /// Collects the pending events of this node and of the members that answer. `done` is called in a
  /// later turn, and after `limit_ms` at the latest.
  void catch_up(Millis limit_ms, std::function<void()> done);
  /// Answers another member's call of timeline_exchange.
  boost::json::object answer(const boost::json::object& request);

  const timeline::Timeline& events() const { return timeline_; }
  std::size_t memory_bytes() const;

 private:
  class AuditInbox;

  void begin_origin();
  void follow_identity();
  void record_about_self(const char* kind);
  void accept(const timeline::EventRef& event);
  /// Records a few pending events. Returns true if more are pending.
  bool collect();
  void collect_in_slices(std::function<void()> then);
  void send_soon();
  void observe();
  App* started_app() const;

  Node& node_;
  const std::shared_ptr<AuditInbox> inbox_;
  timeline::Timeline timeline_;
  std::optional<timeline::TimelineFile> file_;   ///< nothing after close()
  std::optional<timeline::ClusterWatch> watch_;  ///< from the start of the app to that of its stop
  std::shared_ptr<timeline::Exchange> exchange_;
  std::string cluster_;  ///< the id of the cluster to which the events belong, in hexadecimal
  bool is_ram_node_{false};
  timeline::Origin origin_{0};
  std::uint64_t sequence_{0};
  Millis observe_at_ms_{0};
  std::optional<Millis> send_at_ms_{0};  ///< the earliest time; nothing while a timer is set
};

}  // namespace warren::server
