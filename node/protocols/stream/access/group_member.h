#pragma once
// A subscription's membership in a group of single active consumers. The stream's leader chooses
// the active member. Pure. Owner: the connection, on the broker's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "node/protocols/stream/access/stream_link.h"

namespace warren::stream_protocol {

/// A member begins inactive, and leaves the group when it is destroyed.
class GroupMember {
 public:
  /// No event comes inside a call or after the destructor. Each of them may destroy the member.
  struct Events {
    std::function<void(broker::QueueError)> joined;  ///< comes first
    /// Alternates, beginning with true. After false, no member becomes active until stepped_down().
    std::function<void(bool active)> changed;
    std::function<void()> ended;  ///< the stream is deleted
  };

  /// `partition` is the stream's index in its super stream, or -1.
  GroupMember(StreamLink link, std::string_view name, std::int32_t partition, Events events);
  ~GroupMember();
  GroupMember(const GroupMember&) = delete;
  GroupMember& operator=(const GroupMember&) = delete;

  /// Call when the client has answered the notice that it is inactive.
  void stepped_down();

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace warren::stream_protocol
