#pragma once
// The frames that a connection keeps behind its unfinished requests, so that it can read on.

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "node/broker/client.h"

namespace warren::broker {

/// A connection is not read while it keeps more bytes than this behind unfinished requests.
std::size_t waiting_bytes_max(const Client& client);

/// Most requests end within milliseconds, and the socket is not read meanwhile. Frames are kept
/// only behind a request that is slow or waits for an outage. Owner: the connection.
class WaitingFrames {
 public:
  struct Frame {
    std::string bytes;
    Millis arrived_ms{0};
  };
  /// The frames of one channel keep their order.
  using ChannelId = std::uint32_t;

  explicit WaitingFrames(Client& client) : client_(client) {}

  /// Call with each tick of the connection at which a request is unfinished.
  void note_busy_tick();
  /// Call before a frame is handled while no request is unfinished.
  void note_idle() { busy_ticks_ = 0; }
  /// Whether independent frames may overtake the unfinished requests.
  bool allows_overtaking() const;
  /// Whether the connection must not be read until frames have been removed.
  bool is_full() const;

  bool empty() const { return frames_.empty(); }
  /// The memory of the wait, which falls with each frame that is removed; 0 if empty().
  std::size_t bytes() const { return empty() ? 0 : charge_.bytes(); }
  std::vector<ChannelId> channels() const;
  void push(ChannelId channel, std::string_view bytes, Millis arrived_ms = 0);
  /// Null if the channel has no frame.
  const Frame* front(ChannelId channel) const;
  /// Requires: the channel has a frame.
  Frame pop(ChannelId channel);
  /// These two count other memory that the wait keeps, such as the message of a waiting request.
  void add_bytes(std::size_t bytes) { set_charge(charge_.bytes() + bytes); }
  void remove_bytes(std::size_t bytes) { set_charge(charge_.bytes() - bytes); }

 private:
  void set_charge(std::uint64_t bytes);

  Client& client_;
  std::map<ChannelId, std::list<Frame>> frames_;  // no list is empty
  MemoryCharge charge_;
  int busy_ticks_{0};
};

}  // namespace warren::broker
