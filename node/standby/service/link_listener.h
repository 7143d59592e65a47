#pragma once
// The port on which a node answers another cluster. It is open while the cluster has a credential.

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <string>

#include "base/net/listener.h"
#include "node/net/loop.h"
#include "node/standby/link/responder.h"
#include "node/standby/service/node_site.h"

namespace warren::server {

/// Owner: the standby service.
class LinkListener {
 public:
  /// Beyond this, a new connection replaces the oldest one that has not proved the credential.
  static constexpr std::size_t kConnectionsMax = 32;
  using Heard = std::function<void(const standby::Hello&, const boost::json::object&)>;

  /// `interface` is an address, or "" for all.
  LinkListener(Loop& loop, NodeSite& site, std::string interface, Heard heard);
  ~LinkListener();

  /// Call periodically. Opens or closes the port, and drops connections with an outdated key.
  void look();
  bool open() const { return port_.is_open(); }
  /// Why the port is not open although it should be.
  const std::string& error() const { return error_; }

 private:
  struct Inbound;

  void add(net::Socket socket);
  void ended(Inbound& inbound, const Error& why);

  Loop& loop_;
  NodeSite& site_;
  const std::string interface_;
  const Heard heard_;
  net::Listener port_;
  std::string error_;
  Millis log_refusal_at_{0};
  std::list<std::unique_ptr<Inbound>> connections_;
};

}  // namespace warren::server
