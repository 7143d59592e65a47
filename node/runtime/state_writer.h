#pragma once
// Writes the state file beside the event loop: a node that waits for two syncs of a slow disc is
// taken for dead. Owner: the node's main thread.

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
  /// Waits for what was given to it.
  ~StateWriter();

  /// Keeps the right to write until its own end.
  void hold(membership::StateLock lock) { lock_ = std::move(lock); }
  /// Waits for the disc, also for what was given before: for changes of identity, and last resorts.
  Result<void> write(const membership::StateFile& file, const membership::LocalState& state);
  /// `done` comes on the loop, when the state is on disc.
  void write_soon(membership::StateFile file, membership::LocalState state, Done done);
  /// A `done` is still to come.
  bool busy() const { return under_way_ != 0; }
  /// The last write that nobody waited for has failed: the file may be behind.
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
