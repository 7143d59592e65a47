#pragma once
// The messages that one session sends to its client: their delivery ids, the client's window and
// frame size, and the client's dispositions.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/clients/subscriptions.h"
#include "node/wire/amqp10/performatives.h"

namespace warren::amqp10 {

class Connection;

/// Owner: its session. A delivery's id is its tag in Subscriptions less one, modulo 2^32.
/// Invariant: while blocked() holds, no consumer takes a message, so the ids leave in order.
class Deliveries final {
 public:
  /// An encoded message in three pieces.
  struct Payload {
    std::string_view front, body{}, back{};
    const BlockRef* block{nullptr};  ///< owns `body`; may be null only if that is empty
  };

  Deliveries(Connection& connection, std::uint16_t channel, broker::Subscriptions& subscriptions)
      : connection_(connection), channel_(channel), subscriptions_(subscriptions) {}

  /// Sends a message of a queue. `tag` is the result of Subscriptions::hold. With `acknowledge`,
  /// the message is acknowledged at the end of the turn in which its last frame is written.
  void send_held(std::uint32_t handle, std::uint64_t tag, bool settled, bool acknowledge,
                 const Payload& payload);
  /// Sends a settled message that no queue holds.
  void send_unheld(std::uint32_t handle, const Payload& payload);
  /// Drops what has not been sent for a link that is detached.
  void forget(std::uint32_t handle);

  /// Takes the fields of the client's begin or flow.
  void set_window(std::uint32_t next_incoming_id, std::uint32_t incoming_window);
  /// Very many deliveries take several turns. Later frames must not wait for that, because the
  /// client may close its socket behind them. Those that depend on it call finish_settlement().
  void on_disposition(const Disposition& disposition);
  /// Does the rest of such a disposition at once and answers it, if there is one.
  void finish_settlement();
  void acknowledge_sent();
  /// Tells the client that the server has released these deliveries. The client has to settle them.
  void tell_released(std::span<const std::uint64_t> tags);
  /// Sends what the window and the output buffer allow, and stops or resumes the consumers.
  void flush();

  bool blocked() const { return window_ == 0 || !backlog_.empty(); }
  /// Notes a link that must be flushed when there may be room for deliveries again.
  void wait_for_room(std::uint32_t handle);
  bool has_waiting_links() const { return !waiting_links_.empty(); }
  /// Moves those links to `handles`, unless there is a backlog.
  void take_waiting_links(std::vector<std::uint32_t>& handles);
  /// The number of messages that wait for the window or the output buffer.
  std::size_t backlog() const { return backlog_.size(); }
  std::uint32_t window() const { return window_; }
  std::uint32_t next_outgoing_id() const { return next_outgoing_id_; }
  std::uint32_t next_delivery_id() const { return static_cast<std::uint32_t>(last_tag_); }
  /// The bytes of the messages that wait for room in the window or in the output.
  std::size_t backlog_bytes() const;

 private:
  using Pieces = std::array<std::string_view, 3>;
  struct Unsent {
    std::uint32_t handle;
    std::uint64_t tag;  // 0 until the first frame of a message that no queue holds
    bool settled, acknowledge;
    std::string front;
    std::string_view body;
    std::string back;
    PinnedBlock block;
    std::size_t sent{0};
  };

  void send(std::uint32_t handle, std::uint64_t tag, bool settled, bool acknowledge,
            const Payload& payload);
  void note_sent(std::uint64_t tag);
  void write_frame(std::uint32_t handle, std::uint64_t tag, bool settled, bool more,
                   const Pieces& pieces, const BlockRef* block);
  void write_backlog();
  std::string added_headers(const Disposition& disposition);

  Connection& connection_;
  const std::uint16_t channel_;
  broker::Subscriptions& subscriptions_;
  std::uint32_t window_{0};  // the transfer frames that the client still takes
  std::uint32_t next_outgoing_id_{0};
  std::uint64_t last_tag_{0};
  std::set<std::uint32_t> waiting_links_;
  bool warned_{false};       // about the annotations of a modified outcome
  std::string late_answer_;  // to the disposition that is being settled in slices
  std::deque<Unsent> backlog_;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> to_acknowledge_;  // ranges of tags
};

/// Returns what is left of a window or of credit that the peer granted when its count was
/// `counted_there`. The counts are serial numbers, which wrap around.
inline std::uint32_t remaining_of(std::uint32_t granted, std::uint32_t counted_there,
                                  std::uint32_t counted_here) {
  const auto left = std::int64_t{granted} - static_cast<std::int32_t>(counted_here - counted_there);
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 0, UINT32_MAX));
}

}  // namespace warren::amqp10
