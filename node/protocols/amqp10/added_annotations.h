#pragma once
// The annotations that receivers have added to messages of quorum queues with the modified outcome.
// They are kept in this node's memory, so only deliveries through this node show them.

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace warren::amqp10 {

class Value;

/// Owner: the broker's thread. Beyond kBytesMax, the entries that were changed longest ago go.
class AddedAnnotations {
 public:
  /// The uid of the queue and the position of the message.
  using Key = std::pair<std::uint64_t, std::uint64_t>;
  static constexpr std::size_t kBytesMax = 4 << 20, kMessageBytesMax = 4096;

  /// Replaces earlier annotations with the same keys. Returns false, and changes nothing, if the
  /// message's annotations would exceed kMessageBytesMax. Requires: `map` is well-formed.
  bool merge(const Key& message, const Value& map);
  /// Returns the encoded keys and values in turn.
  std::string_view find(const Key& message) const;

 private:
  using Entries = std::list<std::pair<Key, std::string>>;

  void erase(const Key& message);

  Entries entries_;  // oldest first
  std::map<Key, Entries::iterator> index_;
  std::size_t bytes_{0};
};

}  // namespace warren::amqp10
