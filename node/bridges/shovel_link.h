#pragma once
// The transport between a shovel and a broker, either within this node or through a socket.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "node/shovel/uri.h"
#include "node/wire/amqp091/output.h"

namespace warren::broker {
class TransactionCommit;
struct LinkPublishes;
}  // namespace warren::broker

namespace warren::server {

struct SocketShared;

/// The shovel's side of a link. Owner: the loop's thread.
class LinkUser {
 public:
  virtual ~LinkUser() = default;
  virtual void on_connected() = 0;
  /// The final callback: the connection could not be made, or has broken.
  virtual void on_failed(const std::string& why) = 0;
  virtual void on_bytes(std::string_view bytes) = 0;
  /// The bytes to send; null while the user's end is not connected.
  virtual amqp::Output* output() = 0;
  /// Returns false to pause input until receive() is called.
  virtual bool reads() const = 0;
  /// The cause under which long turns are counted.
  virtual const char* cause() const = 0;
  /// The user's name in the log.
  virtual const char* noun() const = 0;
  /// Whether the user publishes as a shovel or a federation link. A session of this node then
  /// repeats the refused messages itself, and calls exchange_state() before each input.
  virtual bool repeats_refused() const { return false; }
  virtual void exchange_state(broker::LinkPublishes& /*publishes*/) {}
};

/// Owner: the loop's thread. Only tick() may call the user synchronously.
class ShovelLink {
 public:
  virtual ~ShovelLink() = default;
  /// Tells the link that the output has bytes to send.
  virtual void send() = 0;
  /// Tells the link that its user reads again.
  virtual void receive() = 0;
  virtual void tick() = 0;
  /// The transaction of the user's channel. Null unless the link leads to this node.
  virtual broker::TransactionCommit* transaction() { return nullptr; }
  /// The same for its publishes.
  virtual broker::LinkPublishes* publishes() { return nullptr; }
  /// Sends whatever can be sent without waiting, and closes. The user gets no more callbacks and
  /// may be destroyed.
  virtual void close() = 0;
};

/// `name` is the connection's name in listings.
std::shared_ptr<ShovelLink> open_link(SocketShared& shared, LinkUser& user, const shovel::Uri& uri,
                                      const std::string& name);

}  // namespace warren::server
