#pragma once
// Which publishes a queue has taken already. The nodes that publish to a queue with several copies send what has no
// answer again to each new leader; nothing may be in the queue twice, and nothing confirmed that is not in it.
// Owned by a queue's Ledger.

#include "base/result.h"
#include "node/queues/queue/queue_api.h"

#include <boost/container/flat_map.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::broker {

/// Invariants: 1. a node's numbers are taken without a gap from the one it attached with; 2. what the log says
/// (`taken_`) is the same on every member at the same index.
class Producers {
 public:
  enum class Verdict : std::uint8_t {
    fresh,     ///< not in the queue
    known,     ///< in it, whole
    doubtful,  ///< a leader refused it or a part of it
    stale,     ///< of a node that has not attached, or behind a gap: it has to attach anew
  };

  /// The node attached, and sends everything again from number `first` on.
  void expect(std::uint64_t member, std::uint64_t incarnation, std::uint64_t first);
  Verdict look(const Origin& origin);
  /// Called before what is left of it is logged, if anything is.
  void refused(const Origin& origin);
  /// It goes into the log now; gives the highest number of the node that was refused, for the record.
  std::uint64_t logged(const Origin& origin);
  /// A record says so.
  void replay(const Origin& origin, std::uint64_t refused);

  /// A load (node/queues/contents) counts as a producer. Its number is the position in its source
  /// up to which it has been loaded, so the log records that together with the messages.
  static constexpr std::uint64_t kLoad = ~std::uint64_t{0};  ///< in the place of the incarnation
  static Origin of_load(std::uint64_t source, Position next);
  /// The position in `source` from which a load goes on; 1 if nothing has been loaded.
  Position loaded(std::uint64_t source) const;

  /// The purges of a node count as a producer too. A purge without an id is not remembered.
  void note_purge(const Origin& id, std::uint64_t removed);
  /// The answer to a purge that has acted, or that a later purge of its node has overtaken.
  std::optional<std::uint64_t> purged_by(const Origin& id) const;

  /// The last publish of each attached node, as the id and the answer that note_purge() turns back into it.
  std::vector<std::pair<Origin, std::uint64_t>> publishes_as_purges() const;

  bool empty() const { return taken_.empty(); }
  std::string encode() const;
  /// Errors: corruption, unsupported.
  Result<void> restore(std::string_view row);

 private:
  struct Taken {
    std::uint64_t incarnation{0};
    std::uint64_t last{0};     ///< highest number in the log
    std::uint64_t refused{0};  ///< highest number that was refused, also in part; of purges: the last answer
  };
  struct Expected {
    std::uint64_t incarnation{0}, next{0};
  };
  Taken& taken(const Origin& origin);

  template <class T>
  using ByMember = boost::container::flat_map<std::uint64_t, T>;  // they are few, and queues are many
  ByMember<Taken> taken_;        ///< by member; one entry for each that ever published
  ByMember<Expected> expected_;  ///< only on the leader
};

}  // namespace warren::broker
