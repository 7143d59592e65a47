#pragma once
// Copies of the messages that a link publishes after its downstream has begun to refuse some. A
// refused message is published again from its copy. Returning it to the upstream instead would
// count towards the delivery limit of a quorum queue there, which drops the message in the end.
// Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

namespace warren::federation {

/// Owner: the link.
class Retained {
 public:
  struct Message {
    std::uint64_t tag{0};  ///< of the delivery
    std::string routing_key, properties, body;
    bool was_refused{false};
    std::size_t bytes() const { return routing_key.size() + properties.size() + body.size(); }
  };

  /// Records a message that was published with this sequence number.
  void add(std::uint64_t number, Message message);
  /// Records the downstream's answer, and returns the tags that may be acknowledged.
  std::vector<std::uint64_t> settle(std::uint64_t number, bool multiple, bool accepted);
  /// Allows one more attempt. Each successful attempt allows two more, so a full downstream gets
  /// few messages, and one that has room again soon gets them all.
  void allow_attempt() { attempts_ = 1; }
  /// Removes the refused messages that may be published now.
  std::vector<Message> take_due();
  std::vector<Message> take_refused();

  std::size_t sent() const { return sent_.size(); }
  std::size_t bytes() const { return bytes_; }

 private:
  std::vector<Message> take(std::size_t count);

  std::map<std::uint64_t, Message> sent_;  ///< by sequence number
  std::deque<Message> refused_;
  std::size_t attempts_{0}, bytes_{0};
};

}  // namespace warren::federation
