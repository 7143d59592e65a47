#pragma once
// The links that this node runs for one federated exchange or queue. Owner: the loop's thread.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/bridges/federation_run.h"

namespace warren::broker {
class ServedQueue;
}  // namespace warren::broker

namespace warren::server {

/// Invariant: no link starts while an earlier link to the same upstream exchange is ending, because
/// the earlier one may still delete the queue that both use.
class ObjectLinks {
 public:
  /// `want_review` is called when a link has ended, and must not call review() itself.
  ObjectLinks(SocketShared& shared, FederatedName name, FederationCounts& counts,
              std::function<void()> want_review);

  struct Conditions {
    bool here{false};         ///< the object's links belong on this node
    bool has_room{false};     ///< the node may run one more link
    std::string queue_owner;  ///< see LinkQueueName
  };

  /// Takes a step towards the planned links. `planned` is null if the object is not federated.
  /// Returns true if more steps are needed.
  bool review(const FederatedObject* planned, const Conditions& conditions);
  /// Tells the links whether the queue has a consumer. Returns the number of consumers examined.
  std::size_t follow_consumers(const broker::ServedQueue& queue);
  void binding_changed(const metadata::BindingDef& binding, bool added);
  void tick();

  /// Whether the last review placed the links on this node.
  bool active() const { return active_; }
  /// The number of links that have started and are not ending.
  std::size_t size() const { return runs_.size(); }
  /// Whether the last review left a link out because of the node's limit.
  bool waits_for_room() const { return waits_for_room_; }
  bool empty() const { return runs_.empty() && ending_.empty(); }
  FederationRun* find(const std::string& key) const;
  FederationRun* find_by_id(const std::string& id) const;

 private:
  bool needs_clean_up(const FederationRun& run, const FederatedObject* planned,
                      const federation::Downstream& downstream) const;
  void warn_of_left_queue(const FederationRun& run, const char* cause) const;
  bool is_ending(const std::string& key, const SelectedUpstream& upstream) const;

  SocketShared& shared_;
  const FederatedName name_;
  FederationCounts& counts_;
  const std::function<void()> want_review_;
  std::map<std::string, std::unique_ptr<FederationRun>> runs_;  ///< by the upstream's key
  std::vector<std::unique_ptr<FederationRun>> ending_;
  bool active_{false};
  bool waits_for_room_{false};
  bool demand_{false};
  bool auto_delete_{false}, exclusive_{false};
  bool feeds_a_link_{false};    ///< the queue has had a consumer with a negative priority
  std::uint64_t consumers_{0};  ///< when their priorities were last examined
  Millis examined_ms_{0};
};

}  // namespace warren::server
