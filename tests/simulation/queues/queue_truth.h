#pragma once
// What the group behind a queue has agreed on, read from its log by code of its own: the oracle for what its clients see.

#include "node/queues/queue/queue_api.h"
#include "tests/simulation/queues/queue_deaths.h"
#include "tests/simulation/world/world.h"

#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_set>

namespace warren::simulation {

/// A message's name: who published it, and its number there. The first eight bytes of its body.
struct MessageId {
  std::uint32_t publisher{0}, number{0};
  std::uint64_t value() const { return std::uint64_t{publisher} << 32 | number; }
  static MessageId of(std::string_view body);
};

/// Fed with every record that some member applies. Throws a violation when members disagree, when a message is there
/// twice, or when what is removed was not there.
class QueueTruth {
 public:
  /// `takes_dead_letters`: of messages that it may have, too. `deaths` hears of those that come at most once, where they
  /// leave and where they arrive; null = there are none.
  QueueTruth(World& world, const metadata::QueueDef& def, bool takes_dead_letters, QueueDeaths* deaths = nullptr);

  std::uint64_t queue() const { return uid_; }
  /// Of a record's bytes. Many times faster than hash_bytes(), which was an eighth of a run.
  static std::uint64_t hash(std::string_view record) { return std::hash<std::string_view>()(record); }
  void applied(std::uint64_t index, std::string_view record);
  /// By a client, which may have lost it to another meanwhile.
  void acknowledged(MessageId id) { acknowledged_.insert(id.value()); }
  bool takes_dead_letters() const { return takes_dead_letters_; }
  /// A member leads from now on.
  void led() {
    led_since_ = world_.now();
    if (deaths_ == nullptr) return;
    deaths_->disturbed();
    // Until it serves, nodes that waited for too long refuse dead letters.
    world_.after(2'000'000, [deaths = deaths_] { deaths->disturbed(); });
  }
  Micros led_since() const { return led_since_; }
  /// From here on everything about it is answered as if it was done.
  void deleted() { deleted_ = true; }
  bool is_deleted() const { return deleted_; }
  bool has(MessageId id) const { return messages_.contains(id.value()) || lost(id.value()); }
  struct Arrival {
    std::uint64_t index;  ///< of the record
    Micros at;            ///< when the first member applied it
  };
  /// Of the newest message with this id; nothing when there is none.
  std::optional<Arrival> arrival(MessageId id) const;
  bool purged(std::uint64_t id) const { return purged_.contains(id); }
  /// The group goes on with one copy, which has this of it and nothing behind. False when it lacks nothing.
  bool recovered(std::uint64_t upto);
  /// Gone with the lost copies.
  bool lost(std::uint64_t id) const { return lost_.contains(id) && !messages_.contains(id); }
  /// The first record behind `index` that `holds` denies; 0 = there is none.
  template <class Holds>
  std::uint64_t first_missing(std::uint64_t index, Holds holds) const {
    for (auto at = records_.upper_bound(index); at != records_.end(); ++at)
      if (!holds(at->first, at->second)) return at->first;
    return 0;
  }
  std::uint64_t live() const { return live_; }
  /// Calls `visit` with the position and the id of each earlier message that is neither removed nor marked as dead.
  template <class Visit>
  void each_live_before(broker::Position end, const Visit& visit) const {
    for (auto at = positions_.begin(); at != positions_.end() && at->first < end; ++at)
      if (at->second.gone_at == 0 && at->second.died_with == 0) visit(at->first, at->second.id);
  }
  broker::Position oldest() const;  ///< that lives; 0 = none does
  /// Since when a majority knows that the message is gone; 0 = it is not.
  Micros removed_at(broker::Position position) const;

 private:
  [[noreturn]] void fail(const char* invariant, std::string text) const;
  void enqueue(std::uint64_t index, std::string_view record);
  void mark_dead(std::uint64_t index, std::string_view record);
  void remove(std::uint64_t index, std::string_view record);

  World& world_;
  const std::uint64_t uid_;
  std::map<std::uint64_t, std::uint64_t> records_;  ///< index -> hash of the bytes
  struct Message {
    std::uint64_t id;
    bool persistent;
    Micros gone_at;  ///< 0 while it lives
    std::uint64_t came_with, left_with;  ///< records
    Micros came_at;
    std::uint64_t died_with{0};  ///< the record that has marked it as dead
  };
  const bool keeps_all_, takes_dead_letters_;
  QueueDeaths* const deaths_;
  std::unordered_set<std::uint64_t> messages_, acknowledged_, purged_, lost_;  ///< ids
  std::map<broker::Position, Message> positions_;
  std::uint64_t live_{0};
  Micros led_since_{0};
  bool deleted_{false};
};

}  // namespace warren::simulation
