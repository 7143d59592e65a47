#pragma once
// Recognises the echoes that pass an earlier message of their batch. The old stream silently drops
// a message whose id a client has just used there, but stores the messages behind it. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string_view>

#include "node/migration/streams/outgoing.h"

namespace warren::migration {

class EarlyEchoes {
 public:
  using IsSent = std::function<bool(const Outgoing&)>;

  /// The outgoing messages from the first one up to `last` are about to be sent.
  void note_batch(const Outgoing& last);
  /// The message of that batch whose echo `entry` is, or null. A message is found only once.
  const Outgoing* find(const std::deque<Outgoing>& outgoing, std::string_view entry,
                       const IsSent& is_sent);

  /// Whether the message was found and has not been forgotten.
  bool has(const Outgoing& message) const { return found_.contains(message.number); }
  void forget(const Outgoing& message) { found_.erase(message.number); }
  bool empty() const { return found_.empty(); }

 private:
  std::uint64_t unindexed_to_{0};  ///< The index is built only when a batch needs it.
  std::multimap<std::size_t, std::uint64_t> numbers_by_hash_;
  std::set<std::uint64_t> found_;
};

}  // namespace warren::migration
