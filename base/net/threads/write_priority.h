#pragma once
// Makes bulk input wait while output waits for an I/O thread. Reading costs less than writing, so
// publishers would otherwise outrun consumers that are fast enough, and fill their queues. Pure.

#include <set>
#include <vector>

namespace warren::net {

/// A held reader waits only until the next write of any connection ends. Owner: the event loop.
template <class Connection>
class WritePriority {
 public:
  /// Records that a connection's output waits for its thread. A full socket does not count.
  void begin_write(const Connection& writer) { writers_.insert(writer); }
  /// Returns the readers that were held. Each of them is admitted once.
  std::vector<Connection> end_write(const Connection& writer) {
    if (writers_.erase(writer) == 0) return {};
    std::vector<Connection> readers(held_.begin(), held_.end());
    released_.merge(held_);
    return readers;
  }
  /// If the result is false, a later end_write() returns the reader.
  bool admits_bulk_read(const Connection& reader) {
    if (released_.erase(reader) != 0 || writers_.empty()) return true;
    held_.insert(reader);
    return false;
  }
  void forget_reader(const Connection& reader) {
    held_.erase(reader);
    released_.erase(reader);
  }

 private:
  std::set<Connection> writers_, held_, released_;
};

}  // namespace warren::net
