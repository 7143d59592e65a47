#pragma once
// A node's knowledge of its cluster. The broker, the queues and the pipes all read the same view.
// Owner: the broker's thread.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "cluster/metadata/leases/freshness.h"
#include "node/queues/view/figure.h"

namespace warren::broker {

class ClusterView {
 public:
  virtual ~ClusterView() = default;

  // ---- the other members
  /// How long a suspected member has been silent; 0 if the failure detector does not suspect it.
  virtual Millis dead_for_ms(std::uint64_t member) const = 0;
  /// Whether the member has been silent for too long, even if its streams are still open.
  bool suspects(std::uint64_t member) const { return dead_for_ms(member) != 0; }
  /// Whether this node has no connection to the member.
  virtual bool is_unlinked(std::uint64_t /*member*/) const { return false; }
  /// Whether the member's last report said that its disc stalls.
  virtual bool disc_stalls(std::uint64_t member) const = 0;
  /// Whether the member's last report said that it stops in order.
  virtual bool is_stopping(std::uint64_t /*member*/) const { return false; }
  /// Whether that report said that it stops or is in maintenance.
  virtual bool rests(std::uint64_t /*member*/) const { return false; }
  /// Empty if the member is not known.
  virtual std::string member_name(std::uint64_t member) const = 0;
  /// The other nodes' use of a limit: the connections of "vhosts" or "users", or the "channels" of
  /// users.
  virtual std::uint64_t used_elsewhere(std::string_view kind, std::string_view name) const = 0;
  /// Gathers the counts of a queue for which no leader answers. `done` may be called at once.
  using OnEstimate = std::function<void(const QueueEstimate&)>;
  virtual void estimate_queue(std::uint64_t /*uid*/, const OnEstimate& done) { done({}); }

  // ---- the metadata
  /// This node hears no majority of the metadata's voters, so the others may go on without it.
  virtual bool lacks_majority() const = 0;
  /// Whether another node may know of changes that this node has not applied.
  virtual bool may_be_behind() const = 0;
  /// Calls `done` later, when those changes are applied (true) or cannot be fetched now (false).
  virtual void catch_up(std::function<void(bool)> done) = 0;
  /// Whether this node may confirm messages and admit logins by its catalogue.
  virtual metadata::Freshness freshness() const = 0;
  /// Calls `again` later, when freshness() or lacks_majority() has changed.
  /// Requires: freshness().is_worth_waiting.
  virtual void await_freshness(std::function<void()> again) = 0;
};

/// Adds the state of the pipes to the view, for queues and their proxies.
class PeerView {
 public:
  virtual ~PeerView() = default;
  virtual const ClusterView& cluster() const = 0;
  /// Whether the pipe to another member is broken, so that its process may turn out to have ended.
  virtual bool is_disconnected(std::uint64_t member) const = 0;
  /// Whether another member is suspected or disconnected.
  virtual bool is_silent(std::uint64_t member) const = 0;
};

}  // namespace warren::broker
