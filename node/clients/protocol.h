#pragma once
// What a socket needs from the protocol that is spoken on it, and the reverse. A protocol is pure:
// it takes bytes and fills an output buffer. A protocol may wrap another, as WebSocket does.

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/output_buffer.h"
#include "node/broker/client.h"

namespace warren::broker {

/// The socket's side. Owner: the same thread.
class SessionDriver {
 public:
  virtual ~SessionDriver() = default;
  /// Output is waiting, or the connection finished: write, then close if finished.
  virtual void want_write() = 0;
  /// The connection may be read again: offer kept bytes first.
  virtual void want_read() = 0;
};

/// Owner: its driver. The methods are called per read, write or tick, never per message.
class Protocol {
 public:
  virtual ~Protocol() = default;

  virtual Client& client() = 0;
  /// Gives how many bytes it has taken. The rest is offered again when more has come, or after
  /// SessionDriver::want_read.
  virtual std::size_t on_bytes(std::string_view bytes, Millis now) = 0;
  virtual OutputBuffer& output() = 0;
  /// The socket is not read while the output holds more bytes than this.
  virtual std::size_t output_max() const = 0;
  /// The driver has sent a part of the output.
  virtual void on_sent(Millis now) = 0;
  /// The socket is not read until SessionDriver::want_read.
  virtual bool paused() const = 0;
  /// The driver writes what is left and closes the socket.
  virtual bool finished() const = 0;
  /// The peer has logged in. Until then it gets little memory and little time.
  virtual bool trusted() const = 0;
  /// Called twice a second.
  virtual void tick() = 0;
  /// The socket is gone.
  virtual void disconnected(const std::string& why) = 0;

  struct BodyWindow {
    std::span<char> body;  ///< the place of the bytes that come next; empty = there is none
    std::size_t gap{0};    ///< bytes between these and the next window; 0 = none follows
  };
  /// In the middle of a large body the driver may read straight into the message's block. It then
  /// offers those bytes to on_bytes() as usual, before it calls anything else, and they are not
  /// copied.
  virtual BodyWindow body_window() { return {}; }

  /// An alarm holds up the rest of a message, so the driver must look whether the peer has gone.
  virtual bool held_in_message() const { return false; }
  /// The peer went while it was held_in_message(). True: the protocol takes what has arrived of
  /// the message. False: the driver drops the connection.
  virtual bool peer_gone() { return false; }
};

using MakeProtocol = std::function<std::unique_ptr<Protocol>(SessionDriver&, PeerInfo)>;

}  // namespace warren::broker
