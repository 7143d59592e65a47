#pragma once
// The federated exchanges and queues of the cluster, with their upstreams. Every node keeps the
// whole plan, so that it can take links over and can list those that nobody runs.

#include <compare>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cluster/metadata/walk.h"
#include "node/bridges/upstream_table.h"

namespace warren::broker {
class Broker;
}  // namespace warren::broker

namespace warren::server {

struct FederatedName {
  std::string vhost;
  bool is_queue{false};
  std::string name;

  const char* type() const { return is_queue ? "queue" : "exchange"; }
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated code compares with 0.
  auto operator<=>(const FederatedName&) const = default;
};

struct FederatedObject {
  metadata::QueueUid uid{0};  ///< 0 for an exchange
  std::shared_ptr<const UpstreamSelection> selection;
};

/// The plan follows the catalogue in small steps. A declaration costs one step, and a change of
/// policies or upstreams costs one step for each object of a virtual host that federates.
/// Owner: the loop's thread.
class FederationPlan {
 public:
  using Objects = std::map<FederatedName, FederatedObject>;

  explicit FederationPlan(broker::Broker& broker);

  /// Plans all virtual hosts. `tls` has the default options of amqps URIs.
  void begin(TlsDefaults tls);
  void note(const metadata::Effect& effect);
  bool has_work() const { return pass_ || !changed_vhosts_.empty() || !changed_objects_.empty(); }
  /// Looks at one object, and returns its name if it is or was federated. Requires: has_work().
  std::optional<FederatedName> step();

  const Objects& objects() const { return objects_; }
  /// Advances the cursor to the next object. Returns null at the end.
  const Objects::value_type* next(std::optional<FederatedName>& cursor) const;

 private:
  /// A look at all objects of a virtual host.
  struct Pass {
    std::string vhost;
    bool exchanges_left{false}, queues_left{false};
    metadata::Walk<std::string> exchanges{}, queues{};
    std::optional<FederatedName> planned{};  ///< the cursor among the objects of the plan
  };

  void vhost_changed(const std::string& vhost);
  void object_changed(const std::string& vhost, bool is_queue, const std::string& name);
  void begin_pass();
  std::optional<FederatedName> next_of(Pass& pass);
  /// Returns whether the object is or was federated.
  bool update(const FederatedName& name);
  FederatedObject look_up(const FederatedName& name);

  broker::Broker& broker_;
  UpstreamTable upstreams_;
  Objects objects_;
  std::set<std::string> federating_;  ///< the virtual hosts that have a federation policy
  std::set<std::string> changed_vhosts_;
  std::set<FederatedName> changed_objects_;
  std::optional<Pass> pass_;
};

}  // namespace warren::server
