#pragma once
// The shovels and federation links of this node, which start, stop and follow the catalogue
// together.

#include "node/bridges/federation_links.h"
#include "node/bridges/shovels.h"

namespace warren::server {

/// Owner: the app, on the loop's thread.
class Bridges {
 public:
  Bridges(Shovels::Links shovel_host, FederationLinks::Host federation_host, SocketShared& sockets);
  ~Bridges();
  Bridges(const Bridges&) = delete;
  Bridges& operator=(const Bridges&) = delete;

  /// Allows shovels and links to run from now until drain(). `tls` has the default options of the
  /// amqps URIs of upstreams.
  void open(const TlsDefaults& tls);
  /// Ends them in order, so that their successors repeat no message.
  void drain();
  /// Not 0 until they have ended.
  std::size_t draining() const { return shovels_.draining() + federation_.draining(); }
  /// Disconnects those that have not ended since drain().
  void close();
  /// Sets the function that drain() calls once, for another user of sockets().
  void on_close(std::function<void()> closing) { closing_ = std::move(closing); }
  /// Checks whether this member leads. Called about 20 times a second in a cluster.
  void look();
  /// Call twice a second.
  void tick();

  SocketShared& sockets() { return sockets_; }
  Shovels& shovels() { return shovels_; }
  FederationLinks& federation() { return federation_; }

 private:
  SocketShared& sockets_;
  std::function<void()> closing_;
  Shovels shovels_;
  FederationLinks federation_;
};

}  // namespace warren::server
