#pragma once
// A snapshot that is being sent to one member: the pieces in flight, and the read of the next one.
// Owner: the group.

#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/pinned.h"

namespace warren::replica {

struct SnapshotTransfer {
  struct Piece {
    raft::Slice body;
    bool last;
    std::string position;  ///< where it begins
    Millis sent_ms{0};
    std::shared_ptr<void> budget;  ///< counts the piece towards the node's budget
  };

  /// The numbers begin elsewhere in each run of the process. A member's answer for a snapshot of
  /// the previous run must not count for a new one.
  std::uint64_t id;
  Millis progress_ms;
  /// The entries up to here are left out. It is 0 for a full snapshot, and kUnknownEnd until the
  /// member has said where its log ends.
  raft::Index held_to;
  std::uint64_t first{0};    ///< the number of pieces.front(); the member has stored all before it
  std::uint64_t stored{0};   ///< the pieces that the member says it has
  std::uint64_t read_to{0};  ///< the number behind the last piece that was ever read
  std::vector<Piece> pieces{};
  std::string position{};  ///< where the next piece begins
  bool all_read{false};
  std::shared_ptr<Pinned> from{};  ///< null until no checkpoint is being written
  storage::PendingRead<Result<SnapshotPiece>> reading{};  ///< the piece at `position`
  std::shared_ptr<void> reading_budget{};
  bool reads_stored_rows{false};  ///< `reading` began before the rows were saved
  std::uint64_t stored_bytes{0};  ///< of the pieces before `first`

  /// Whether the member has yet to accept the offer of a partial snapshot.
  bool is_offering() const { return held_to != 0 && stored == 0; }
  /// Takes the piece at `position`.
  void add(SnapshotPiece piece, std::shared_ptr<void> budget);
  /// Frees all pieces. They are read again later, with the same contents.
  void put_back();
  /// Frees the pieces that the member has stored. The last piece stays, because only the
  /// acknowledgement of the whole snapshot ends a transfer.
  void drop_stored();
  /// Returns true once a newer checkpoint may overwrite the rows on disc. The arguments and errors
  /// are those of Pinned::save_rows.
  Result<bool> release_rows(std::uint64_t max_bytes, std::function<void()> wake);
  void stop_reading();
};

}  // namespace warren::replica
