#pragma once
// The orders in which a listing goes through the messages of a queue or a stream.

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "node/queues/queue/served_queue.h"

namespace warren::server {

/// A cursor takes nothing out of its queue. Owner: one call, on the loop's thread.
class MessageCursor {
 public:
  enum class Step : std::uint8_t {
    more,     ///< a message may have been visited
    reading,  ///< a body is on its way from the disc
    end,
  };
  /// `holder` is null unless the message is unacknowledged.
  using Visit = std::function<void(const broker::Delivery&, const boost::json::object* holder)>;
  struct Start {
    std::optional<broker::Position> position;
    std::optional<Millis> time_ms;          ///< of arrival; only in a stream
    std::optional<broker::Position> until;  ///< a forward cursor ends before this position
    bool is_backward{false}, is_unacked{false};
  };

  static std::unique_ptr<MessageCursor> make(const Start& start);
  virtual ~MessageCursor() = default;

  /// Does a small part of the work, and visits one message at most.
  virtual Step advance(broker::ServedQueue& queue, const Visit& visit) = 0;
  /// The position from which another cursor continues; nothing while the start is being looked up.
  virtual std::optional<broker::Position> next() const = 0;
  /// The greatest number of messages that may remain.
  virtual std::uint64_t left(broker::ServedQueue& queue) const = 0;
  /// The number of a stream's messages that were passed because they cannot be unpacked.
  std::uint64_t skipped() const { return skipped_; }

 protected:
  std::uint64_t skipped_{0};
};

/// The position that the next message will get.
broker::Position end_position_of(broker::ServedQueue& queue);

}  // namespace warren::server
