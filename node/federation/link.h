#pragma once
// The interface between a federation link and the node that runs it. A link consumes from an
// upstream broker and publishes to an exchange or queue of this cluster. Both ends are AMQP clients
// without sockets, and the host carries their bytes. Pure.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/field_table.h"
#include "node/federation/upstream.h"
#include "node/shovel/engine.h"

namespace warren::federation {

using shovel::End;

/// The federated exchange or queue. A link declares its counterpart upstream with the same
/// properties if it is missing there.
struct Downstream {
  enum class Kind : std::uint8_t { exchange, queue } kind{Kind::exchange};
  std::string cluster;  ///< the name of this cluster
  /// Replaces `cluster` in the name of an exchange link's upstream queue, unless it is empty.
  std::string queue_owner;
  std::string vhost, name;
  std::string policy;         ///< appears in the names of the connections
  std::string exchange_type;  ///< only for an exchange
  bool durable{true}, auto_delete{false};
  bool exclusive{false};  ///< only for a queue
  FieldTable arguments;
};

/// A binding whose source is the federated exchange. Its destination does not matter upstream.
struct Binding {
  std::string key;
  FieldTable arguments;
};

struct LinkStatus {
  /// `starting` applies to the first attempt and to a restart. After an `error`, the reason remains
  /// until the link runs again.
  enum class State : std::uint8_t { starting, running, error } state{State::starting};
  std::string reason;
  std::string warning;         ///< about a setting that the running link could not apply
  std::uint64_t forwarded{0};  ///< messages published since the link started on this node
  std::uint64_t refused{0};    ///< how often the downstream has rejected messages
  std::size_t pending{0};      ///< published messages that await a confirm
  bool blocked{false};         ///< the downstream has blocked publishing
  bool is_atomic{false};       ///< it moves messages by atomic commits
};

class LinkHost : public shovel::EngineHost {
 public:
  /// Link::finish() is complete. `problem` is empty, or says why the clean-up failed. The host must
  /// not destroy the link within this call.
  virtual void finished(const std::string& problem) = 0;
};

/// Owner: the host's thread.
class Link : public shovel::Engine {
 public:
  /// Ends the link in order: it stops consuming and acknowledges the messages on their way. With
  /// `clean_up`, an exchange link then deletes its queue and exchange upstream, and connects for
  /// that if necessary. LinkHost::finished() follows from a later call, within 10 seconds.
  virtual void finish(bool clean_up, Millis now) = 0;

  /// An exchange link must know all bindings before start(). Equal bindings are counted.
  virtual void add_binding(const Binding& binding) = 0;
  virtual void remove_binding(const Binding& binding) = 0;
  /// Tells a queue link whether its queue has a consumer, other than a link, that needs messages.
  /// For an exclusive queue, the host repeats this whenever it finds the queue empty.
  virtual void set_demand(bool has_demand) = 0;

  virtual LinkStatus status() const = 0;
  /// The upstream's URI that is in use, or that was tried last.
  const shovel::Uri& uri() const { return uri_of(End::upstream); }

 protected:
  Link(LinkHost& host, std::vector<shovel::Uri> upstreams, shovel::Uri downstream)
      : Engine(host, std::move(upstreams), {std::move(downstream)}) {}
};

std::unique_ptr<Link> make_link(LinkHost& host, Upstream upstream, Downstream downstream);

}  // namespace warren::federation
