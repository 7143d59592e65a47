#pragma once
// Chooses the nodes of a queue's leader and copies. This class gathers the facts from the
// catalogue, the policies and the settings; cluster/placement holds the rules.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/requester.h"
#include "base/result.h"
#include "cluster/balancing/messages.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/raft/types.h"

namespace warren::broker {
class Broker;
struct CopyWishes;
}  // namespace warren::broker
namespace warren::config {
struct Settings;
}
namespace warren::queue_logs {
struct CopyPlan;
}

namespace warren::server {

class MetadataGroup;
struct AppIdentity;

/// Owner: NodeCore, on the loop's thread. It must outlive the group, which answers its proposals.
class QueuePlacement {
 public:
  struct Links {
    const config::Settings& settings;
    const AppIdentity& identity;
    const broker::Broker& broker;
    MetadataGroup& group;
    Logger& log;
  };

  /// The balancer's knowledge of the disc nodes.
  struct Advice {
    /// Nothing while no balancer is heard. Leaders then place copies of any size by themselves.
    std::optional<std::map<std::uint64_t, balancing::NodeAdvice>> nodes;
    std::set<std::uint64_t> emptied;
  };

  explicit QueuePlacement(const Links& links) : links_(links) {}

  /// Places the queues that the commands declare, and proposes the commands to the group.
  void propose(std::vector<metadata::Command> commands,
               std::function<void(std::vector<Result<void>>)> done, const Requester& requester);
  /// The number of copies that an existing queue should have, and the state of the disc nodes.
  queue_logs::CopyPlan copy_plan(const metadata::QueueDef& def) const;
  bool has_copies(const metadata::QueueDef& def) const;
  std::uint32_t wanted_copies(const metadata::QueueDef& def) const;
  /// Fills in the wanted number of copies, the named nodes and the placement tag.
  void describe_rules(const metadata::QueueDef& def, placement::QueueFacts& facts) const;
  Advice& advice() { return advice_; }

 private:
  std::uint32_t planned_copies(const metadata::QueueDef& def,
                               const broker::CopyWishes& wishes) const;
  balancing::NodeAdvice advice_on(std::uint64_t member) const;
  void place(metadata::QueueDef& def) const;
  void place_copies(metadata::QueueDef& def) const;
  void choose_copies(metadata::AlterQueue& alter) const;
  void warn_of_unknown_tag(const metadata::QueueDef& def);

  Links links_;
  Advice advice_;
  std::string unknown_tag_;                       ///< the tag of the last warning
  std::map<std::uint64_t, std::size_t> placing_;  ///< number of proposed queues per home node
};

}  // namespace warren::server
