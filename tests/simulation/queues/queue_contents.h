#pragma once
// The checker of one queue or stream that knows only what its clients published and received.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/queues/queue_truth.h"

namespace warren::simulation {

/// Throws a violation as soon as a delivery contradicts a publish or an earlier delivery.
/// Requires: no client removes a message before the final read.
class QueueContents {
 public:
  struct Promises {
    bool ordered{true};     ///< The messages of one publisher keep their order.
    bool stream{false};     ///< A reader receives consecutive positions.
    bool drops_old{false};  ///< Retention removes the oldest messages.
  };
  struct Published {
    std::uint32_t key{0};  ///< For deduplication; 0 means that the message has no key.
    Millis due_ms{0};      ///< The message must not arrive before this wall time.
  };
  struct Delivered {
    std::uint64_t reader{0};
    broker::Position position{0};
    MessageId id;
    Millis arrived_ms{0};  ///< The wall time at which the message came to the queue.
  };

  QueueContents(std::string name, Promises promises)
      : name_(std::move(name)), promises_(promises) {}

  void published(MessageId id, Published what) { published_[id.value()] = what; }
  void confirmed(MessageId id) { confirmed_.insert(id.value()); }
  void delivered(const Delivered& delivery);
  /// These two note an operator's attempt, whose answer may be lost.
  void may_come_early(MessageId id) { published_.at(id.value()).due_ms = 0; }
  void may_stay_away(MessageId id) { optional_.insert(id.value()); }
  /// These two note an answer, which overrides all attempts.
  void must_come(MessageId id) { promised_.insert(id.value()); }
  void cancelled(MessageId id);
  /// Forgets which messages were delivered so far: they all have to come once more.
  void begin_final_read() { read_.clear(); }
  /// Names a confirmed message that the final read has not delivered yet; "" when there is none.
  std::string missing() const;
  std::size_t read() const { return read_.size(); }

 private:
  void check_position(const Delivered& delivery);
  void check_reader(const Delivered& delivery);
  bool is_excused(std::uint64_t id) const;
  [[noreturn]] void fail(const char* invariant, const Delivered& delivery, const char* why) const;

  const std::string name_;
  const Promises promises_;
  std::map<std::uint64_t, Published> published_;
  std::set<std::uint64_t> confirmed_, read_, optional_, promised_, cancelled_;
  std::map<std::uint64_t, broker::Position> position_of_;
  std::map<broker::Position, std::uint64_t> message_at_;
  std::map<std::uint32_t, std::uint64_t> message_with_key_;
  std::map<std::uint64_t, broker::Position> last_of_reader_;
};

}  // namespace warren::simulation
