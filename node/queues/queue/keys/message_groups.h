#pragma once
// Keeps a KeySchedule in step with a queue: it reads the keys of the messages, follows their moves,
// and waits for the log. Pure. Owned by the QueueState of a queue that groups its messages.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/memory/memory_account.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/keys/key_schedule.h"
#include "node/queues/queue/keys/scattered_reads.h"
#include "node/queues/queue/keys/stored_keys.h"

namespace warren::broker {

/// Invariant: the schedule has every live message below first_unread() that is not a dead letter.
/// Of the later ones, it has only some that are held.
class MessageGroups final : public Consumers::RoomListener {
 public:
  using Place = KeySchedule::Place;
  /// `waits`: for a body, the log or the next turn. `ended`: at the last message or at the bound.
  enum class Reading : std::uint8_t { advanced, waits, ended };

  MessageGroups(Dispatcher& queue, Grouping grouping);
  const Grouping& grouping() const { return grouping_; }
  const KeySchedule& schedule() const { return *schedule_; }
  OwnerLine& owners() { return schedule_->owners(); }
  void on_room(HolderId holder) override { schedule_->review_owner(holder); }
  ScatteredReads& bodies() { return bodies_; }
  StoredKeys& stored_keys() { return stored_keys_; }
  /// Forgets all keys. The host frees their memory in later turns.
  void restart();

  // ---- the moves of messages
  void note_moved(Position p, Place place);
  /// For a delivery that this object has not chosen, so that its key may be unread.
  void note_claimed(Position p, Place place);
  /// For any number of messages that were retrying or withheld. It takes effect in a later step.
  void note_ready(Range range);
  /// The message was removed, or has become a dead letter.
  void note_gone(const Held& held) { schedule_->remove(held.position, held.logged); }

  // ---- turns
  void begin_turn();
  /// Brings the schedule up to date. Its offers may be used only if the result is true.
  bool prepare();
  /// Reads the keys of some more messages.
  Reading read_more();
  Position first_unread() const { return first_unread_; }
  /// Pays for work. Returns false, and asks for another turn, if the budget is spent.
  bool take_steps(std::size_t steps);
  /// Has the log commit the removals for which keys wait. A turn follows the commit.
  void hurry_commit();
  /// Requires: the ledger has appended the removals of this turn.
  void end_turn();

  // ---- operators
  /// Reads the keys of all present messages in the next turns.
  void read_all();
  bool is_reading_all() const { return first_unread_ < wanted_end_; }
  bool is_full() const;
  const KeyTally& tally() const { return tally_; }
  /// Is called periodically. Frees a look-ahead that nobody has used for a while, and returns true
  /// if the queue needs a turn because other queues have made room for more keys.
  bool review();

 private:
  struct Stretch {
    Range range;
    Place place;
  };
  struct Commit {
    LogIndex index{0};
    std::uint64_t removals{0};  ///< see KeySchedule::removals()
  };

  static constexpr Position kNowhere = ~Position{0};

  Position first_held(Position from) const;
  bool read_deliveries();
  void list_stretches(Range range);
  /// Adds `stretches_` to the schedule. Returns the position at which it must wait, or `end`.
  Position read_stretches(Position end);
  /// Returns nothing while the message is being read.
  std::optional<KeySchedule::Message> read_key(Position p);
  bool wake_ready();
  void note_appended();
  bool apply_commits();

  Dispatcher& queue_;
  QueueState& state_;
  const Grouping grouping_;
  std::unique_ptr<KeySchedule> schedule_;
  MemoryCharge charge_;
  ScatteredReads bodies_;
  StoredKeys stored_keys_{state_, grouping_.by};
  KeyTally tally_;

  Cursor cursor_;
  Position first_unread_{1};
  Position wanted_end_{0};
  Position first_unread_delivery_{1};  ///< kNowhere if the keys of all deliveries are known
  ChunkRing<Range, 3> woken_;
  std::vector<Stretch> stretches_;  ///< scratch, as is the next one
  std::string key_bytes_;

  ChunkRing<Commit, 3> commits_;
  std::uint64_t appended_removals_{0};
  LogIndex hurried_{0};
  LogIndex begins_at_{0};  ///< covers the removals of messages whose keys were not known
  std::size_t steps_{0};   ///< in this turn
  Millis last_used_{0};
};

}  // namespace warren::broker
