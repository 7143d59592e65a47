#pragma once
// The interface through which the link between two clusters uses its node.

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"
#include "node/cluster_access/cluster_access.h"
#include "node/standby/link/credential.h"

namespace warren::standby {

namespace json = boost::json;
using namespace cluster_access;

/// One connection to another cluster, which carries whole frames. Its destruction closes it.
class Channel {
 public:
  struct Events {
    std::function<void(std::string frame)> frame;
    std::function<void(const Error& why)> closed;  ///< the last event
  };
  virtual ~Channel() = default;
  /// Sends one frame of two parts, once the other side has proved the key.
  virtual void send(std::string head, std::string bytes) = 0;
};

/// Owner: the loop's thread. No callback is made from inside the call that it was given to.
class SiteEnv : public ClusterAccess {
 public:
  /// Changes whenever the catalogue may have changed.
  virtual std::uint64_t catalogue_version() const = 0;
  /// False while this node hears no majority, so that its catalogue may be outdated.
  virtual bool in_majority() const = 0;
  /// Answers when every node has applied this revision of the role and has closed its clients,
  /// and no message is on its way from one queue to another. The answer's field `transient` counts
  /// the messages that exist only in memory, and so cannot be copied.
  virtual void await_quiet(std::uint64_t revision, Reply reply) = 0;
  /// Answers with the cluster_profile() of this cluster's nodes (fitness.h).
  virtual void profile(Reply reply) = 0;
  /// This node has heard from a successor, but has no majority that could commit the role `fenced`.
  /// It serves no clients until the role changes, and commits this one when it can.
  virtual void fence_this_node(const metadata::SiteDef& /*fenced*/) {}
  virtual std::unique_ptr<Channel> dial(const Address& address, const std::string& key,
                                        Channel::Events events) = 0;
  /// Where the nodes of this cluster probably listen, as host:port.
  virtual std::vector<std::string> own_addresses() const = 0;
};

/// Commits the next revision of the cluster's role. Errors: conflict, if `site` was not made from
/// the current revision; those of the metadata group.
void change_site(SiteEnv& env, metadata::SiteDef site, Done done);

/// A command that fails unless the role is still `site`. It may raise `complete_until_ms`.
metadata::Command site_command(metadata::SiteDef site);

}  // namespace warren::standby
