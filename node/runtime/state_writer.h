#pragma once
// Writes the state file on a separate thread, because a node whose event loop waits for two syncs
// of a slow disc would be considered down. Owner: the node's main thread.

#include <boost/asio/thread_pool.hpp>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "cluster/membership/local_state.h"

namespace warren::server {

class Loop;

/// Invariant: states reach the file in the order in which they were given.
class StateWriter {
 public:
  using Done = std::function<void(const Result<void>&)>;

  explicit StateWriter(Loop& loop) : loop_(loop) {}
  /// Waits for the pending writes.
  ~StateWriter();

  /// Holds the state file's lock until this object is destroyed.
  void hold(membership::StateLock lock) { lock_ = std::move(lock); }
  /// Blocks until this and all earlier writes are on disc. Used for identity changes and last
  /// resorts.
  Result<void> write(const membership::StateFile& file, const membership::LocalState& state);
  /// Writes in the background, and calls `done` on the loop when the state is on disc.
  void write_soon(membership::StateFile file, membership::LocalState state, Done done);
  /// Whether a background write has not completed yet.
  bool busy() const { return under_way_ != 0; }
  /// Whether the last background write failed, so that the file may be out of date.
  bool failed() const { return failed_; }

 private:
  void finish_writes();

  Loop& loop_;
  membership::StateLock lock_;
  std::optional<boost::asio::thread_pool> thread_;  ///< none while nothing is written
  std::size_t under_way_{0};
  bool failed_{false};
};

}  // namespace warren::server
