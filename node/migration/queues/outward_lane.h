#pragma once
// Moves a queue's messages from this cluster to the queue of the same name on the old broker. Pure.

#include <deque>
#include <map>
#include <set>
#include <string>

#include "node/migration/queues/lane.h"

namespace warren::migration {

class OutwardLane final : public Lane {
 public:
  OutwardLane(Context& context, LaneLinks& links, LaneOptions options, Tally& tally)
      : Lane(context, links, std::move(options), tally) {}

 private:
  struct Message {
    std::uint64_t tag{0};
    std::string exchange, routing_key, properties;
    BlockRef body;
    std::uint32_t fingerprint{0};
    std::size_t bytes() const { return properties.size() + body->size(); }
  };

  /// The length at which the old queue refuses messages.
  struct RefusingLimit {
    std::uint64_t messages{UINT64_MAX}, bytes{UINT64_MAX};
    std::uint64_t average_bytes{0};  ///< of the messages in that queue
    bool makes_dead_letters{false};
  };

  void on_locked() override;
  void on_message(const shovel::Incoming& message) override;
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override;
  void advance() override;
  std::size_t held_bytes() const override { return bytes_; }

  std::optional<RefusingLimit> refusing_limit() const;
  bool must_ask_for_room() const;
  void ask_for_room();
  /// Requires: a message is waiting.
  void note_length(std::uint64_t length);
  void declare_exchange(const std::string& name);
  void publish_first();

  std::map<std::uint64_t, Message> waiting_;      ///< by delivery tag
  std::map<std::uint64_t, Message> unconfirmed_;  ///< by the number of the publish
  std::set<std::string> exchanges_{""};           ///< that lead to the queue
  std::uint64_t published_{0};
  std::uint32_t unadmitted_{
      0};  ///< the last ones of `waiting_`, which the tally does not cover yet
  std::size_t bytes_{0};
  /// Set once the queue has been full. Messages then go one at a time, to keep their order.
  Millis retry_at_{0};
  unsigned dead_copies_{0};  ///< attempts in a row that have made dead letters
  std::uint64_t room_{0};    ///< below refusing_limit()
  Millis ask_at_{0};
};

}  // namespace warren::migration
