#pragma once
// The interfaces between a socket and the protocol that is spoken on it. A protocol does no I/O: it
// takes bytes and fills an output buffer. A protocol may wrap another one, as WebSocket does.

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

class TransactionCommit;
struct LinkPublishes;

/// The socket's side of the interface. Owner: the protocol's thread.
class SessionDriver {
 public:
  virtual ~SessionDriver() = default;
  /// Output is waiting, or the connection has finished. The driver writes the output, and then
  /// closes the socket if the connection has finished.
  virtual void want_write() = 0;
  /// Reading may resume. The driver first offers the bytes that were not consumed before.
  virtual void want_read() = 0;
  /// The number of bytes that have arrived, and that the driver has not read yet.
  virtual std::size_t unread_bytes() const { return 0; }
  /// The output that the driver has taken, and that has not reached the kernel.
  virtual std::size_t unsent_bytes() const { return 0; }
  /// Whether the kernel has sent data within this time, which it does only while the peer reads.
  virtual bool has_sent_within(Millis) const { return false; }
  /// Whether the peer has closed its socket, even if input is still unread. Needs a system call.
  virtual bool has_hung_up() const { return false; }
  /// Whether the peer has hung up, and its remaining input has waited through a stall of the node.
  virtual bool has_hung_up_in_stall() const { return false; }
  /// Closes the socket without sending the rest of the output. Requires: the protocol has finished.
  virtual void abort() {}
};

/// Owner: its driver. The methods are called per read, write or tick, never per message.
class Protocol {
 public:
  virtual ~Protocol() = default;

  /// False while a wrapping protocol has not made the one inside it.
  virtual bool has_client() const { return true; }
  /// Requires: has_client().
  virtual Client& client() = 0;
  /// Returns the number of bytes consumed. The driver offers the rest again when more bytes arrive,
  /// or after SessionDriver::want_read.
  virtual std::size_t on_bytes(std::string_view bytes, Millis now) = 0;
  /// Whether consumed bytes still wait within the protocol. After SessionDriver::want_read, the
  /// driver then calls on_bytes() even if it has no bytes.
  virtual bool holds_input() const { return false; }
  virtual OutputBuffer& output() = 0;
  /// The socket is not read while the output holds more bytes than this.
  virtual std::size_t output_max() const = 0;
  /// Called when the driver has sent a part of the output.
  virtual void on_sent(Millis now) = 0;
  /// While this is true, the driver does not read the socket until SessionDriver::want_read.
  virtual bool paused() const = 0;
  /// When this is true, the driver writes the remaining output and closes the socket.
  virtual bool finished() const = 0;
  /// Whether the peer has logged in. Before the login, tight memory and time limits apply.
  virtual bool trusted() const = 0;
  /// Called twice a second.
  virtual void tick() = 0;
  /// Called when the socket is gone.
  virtual void disconnected(const std::string& why) = 0;

  /// For a shovel within this node. Null if that channel is not open.
  virtual TransactionCommit* transaction_of(std::uint16_t /*channel*/) { return nullptr; }
  /// For a shovel or a federation link within this node. From now on, the channel keeps a refused
  /// message unconfirmed until its queues have taken it. Null if that channel is not open.
  virtual LinkPublishes* link_publishes(std::uint16_t /*channel*/) { return nullptr; }

  struct BodyWindow {
    std::span<char> body;  ///< where the next body bytes go; empty if there is no window
    std::size_t gap{0};    ///< bytes between these and the next window; 0 = none follows
  };
  /// In the middle of a large body, the driver may read straight into the message's block. Before
  /// any other call it must then pass those bytes to on_bytes() as usual, which does not copy them.
  virtual BodyWindow body_window() { return {}; }

  /// Whether an alarm has stopped reading in the middle of a message. The driver must then check
  /// whether the peer has disconnected.
  virtual bool held_in_message() const { return false; }
  /// Called when the peer disconnects while held_in_message() is true. If the result is true, the
  /// protocol consumes the bytes that have arrived. Otherwise the driver drops the connection.
  virtual bool peer_gone() { return false; }
};

using MakeProtocol = std::function<std::unique_ptr<Protocol>(SessionDriver&, PeerInfo)>;

}  // namespace warren::broker
