#pragma once
// The way of a shovel's bytes to a broker and back: within this node, or through a socket.

#include <memory>
#include <string>
#include <string_view>

#include "node/shovel/uri.h"
#include "node/wire/amqp091/output.h"

namespace warren::server {

struct SocketShared;

/// The shovel's side of a link. Owner: the loop's thread.
class LinkUser {
 public:
  virtual ~LinkUser() = default;
  virtual void on_connected() = 0;
  /// The last call: it could not be made, or has broken.
  virtual void on_failed(const std::string& why) = 0;
  virtual void on_bytes(std::string_view bytes) = 0;
  /// What is to be sent; null when there is nothing any more.
  virtual amqp::Output* output() = 0;
  /// False: bytes are to wait until receive() is called.
  virtual bool reads() const = 0;
};

/// Owner: the loop's thread. None of its calls but tick() calls its user at once.
class ShovelLink {
 public:
  virtual ~ShovelLink() = default;
  /// There is something in the output.
  virtual void send() = 0;
  /// Its user reads again.
  virtual void receive() = 0;
  virtual void tick() = 0;
  /// Sends what can be sent at once. The user hears nothing any more, and may go.
  virtual void close() = 0;
};

/// `name`: of the connection, for lists.
std::shared_ptr<ShovelLink> open_link(SocketShared& shared, LinkUser& user, const shovel::Uri& uri,
                                      const std::string& name);

}  // namespace warren::server
