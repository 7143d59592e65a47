#pragma once
// Chooses the next message of a queue with message groups. It knows positions, keys and holders,
// and nothing of bodies, logs or time. Pure. Owned by a queue's MessageGroups.

#include <boost/intrusive/set.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/keys/key_report.h"
#include "node/queues/queue/keys/owner_line.h"

namespace warren::broker {

/// A message is *in work* while it is held, and then until its removal is committed. A key offers
/// its first ready message if fewer than `window` of its messages are in work, and none is retrying
/// or withheld. The offer is for anybody if none is in work, and otherwise for their holder alone.
/// Every ready message without a key is offered to anybody.
class KeySchedule {
 public:
  static constexpr HolderId kAnybody = ~HolderId{0};

  struct Place {
    enum class Kind : std::uint8_t { ready, held, retrying, withheld };
    Kind kind{Kind::ready};
    HolderId holder{0};  ///< for Kind::held
  };
  struct Message {
    Position position{0};
    std::string_view key{};  ///< empty if it has none
    unsigned level{0};       ///< of priority
    Millis arrived_ms{0};
  };
  struct Offer {
    Position position{0};
    unsigned level{0};
    bool is_free{true};
    std::uint32_t held{0};  ///< the messages of its key that the owner holds
  };

  explicit KeySchedule(std::uint32_t window) : window_(window) {}

  /// Ignores a known position. Requires: the message is held, or all earlier ones are known.
  void add(const Message& message, Place place);
  /// Ignores an unknown position, as remove() does. A move from one holder to another means that
  /// the client goes on under a new id.
  void move(Position p, Place place);
  /// With `is_logged`, a held message stays in work until commit() covers its removal.
  void remove(Position p, bool is_logged);
  /// The number of removals so far that need a commit.
  std::uint64_t removals() const { return uncommitted_.end_id(); }
  /// Notes that the first `removals` of them are committed. Returns false if it has stopped after
  /// `most`, and must be called again.
  bool commit(std::uint64_t removals, std::size_t most);

  /// Of the offers for this holder or for anybody, the oldest one of the highest level.
  std::optional<Offer> next_for(HolderId holder) const;
  bool has_own_offer(HolderId holder) const { return own_offer(holder) != nullptr; }
  /// A holder becomes due with each new offer of its own, and when it loses a key.
  OwnerLine& owners() { return owners_; }
  /// Makes the holder due if it has an offer of its own, and otherwise takes it out of the line.
  void review_owner(HolderId holder);
  bool has_free_offer() const { return !free_.empty(); }
  bool is_free_offer(Position p) const;
  /// Whether a key with a ready message has a removal that is not committed.
  bool awaits_commit() const { return committing_keys_ != 0; }
  /// Whether such a commit would bring a new offer for anybody.
  bool commit_frees_key() const { return freeing_keys_ != 0; }
  /// The first known position from `from` on.
  std::optional<Position> next_known(Position from) const;

  std::size_t messages() const { return entries_.size(); }
  std::size_t keys() const { return keys_.size(); }
  std::size_t memory_bytes() const;
  /// The larger one of the oldest message's key and of the key that has grown largest.
  std::optional<KeyReport> likely_largest() const;
  /// Visits at most `most` keys. Returns true after the last one.
  bool survey(KeySurvey& survey, std::size_t most) const;
  /// Frees at most `most` messages and keys. Returns false when none are left. Only memory_bytes()
  /// and this method may be called afterwards.
  bool free_some(std::size_t most);

 private:
  /// Nothing has to be unlinked before it is destroyed.
  using Hook =
      boost::intrusive::set_member_hook<boost::intrusive::link_mode<boost::intrusive::normal_link>,
                                        boost::intrusive::optimize_size<true>>;
  struct Key;
  struct Entry {
    Hook in_key, in_offers;
    Key* key{nullptr};
    Position position : 48 {0};
    std::uint8_t level{0};
    Place::Kind kind{Place::Kind::ready};
    Millis arrived_ms{0};
  };
  struct PositionOf {
    using type = Position;
    type operator()(const Entry& entry) const { return entry.position; }
  };
  struct RankOf {
    using type = std::uint64_t;
    type operator()(const Entry& entry) const {
      return (type{255U - entry.level} << 48U) | entry.position;
    }
  };
  struct OwnerAndRankOf {
    using type = std::pair<HolderId, std::uint64_t>;
    type operator()(const Entry& entry) const;
  };
  template <Hook Entry::*kHook, class Order>
  using Entries = boost::intrusive::set<Entry, boost::intrusive::member_hook<Entry, Hook, kHook>,
                                        boost::intrusive::key_of_value<Order>>;
  /// The hash comes first, so that a search compares few texts.
  using Name = std::pair<std::size_t, std::string>;
  struct NameOrder {
    using is_transparent = void;
    bool operator()(const auto& a, const auto& b) const {
      return a.first != b.first ? a.first < b.first : a.second < b.second;
    }
  };
  using Keys = std::map<Name, Key, NameOrder>;
  struct Key {
    Keys::iterator self;
    Entries<&Entry::in_key, PositionOf> waiting;  ///< all its messages that are not held
    Entry* offered{nullptr};
    HolderId offered_to{kAnybody};
    HolderId owner{0};  ///< of the messages in work
    std::uint32_t held{0}, uncommitted{0}, retrying{0}, withheld{0};
    bool is_shared{false};  ///< several holders have had the messages in work
    bool is_committing{false}, is_freeing{false};

    std::uint32_t in_work() const { return held + uncommitted; }
  };

  Key& key_named(std::string_view name);
  Entry* find(Position p);
  const Entry* own_offer(HolderId holder) const;
  void enter(Entry& entry, Place place);
  void leave(Entry& entry);
  void withdraw_offer(Key& key);
  /// Brings the key's offer up to date, or erases a key that has nothing left.
  void reconcile(Key& key);
  static KeyReport report_of(const Key& key);

  const std::uint32_t window_;
  std::map<Position, Entry> entries_;
  Keys keys_;
  Entries<&Entry::in_offers, RankOf> free_;
  Entries<&Entry::in_offers, OwnerAndRankOf> owned_;
  OwnerLine owners_;
  ChunkRing<Key*> uncommitted_;  ///< one for each removal, in their order
  const Key* grown_largest_{nullptr};
  std::size_t name_bytes_{0};
  std::size_t committing_keys_{0}, freeing_keys_{0};
};

}  // namespace warren::broker
