#pragma once
// Decides whether a turn waits for other ready handlers. Waiting lets many clients share one pass
// and one write, but costs a poll of the sockets, which is wasted while events come one at a time.
// Owner: Loop.

namespace warren::server {

/// After several turns have waited in vain, only an occasional turn waits. As soon as one of those
/// meets another handler, all turns wait again.
class TurnGathering {
 public:
  /// Call once for each turn that could begin at once. Returns whether it should.
  bool take_skip();
  /// Makes the next turn wait.
  void end_skips() { skips_left_ = 0; }

  void begin_wait() { handlers_ = 0; }
  /// Call after each handler, including the one that has asked for the turn.
  void count_handler() { ++handlers_; }
  void end_wait();

 private:
  unsigned handlers_{0};
  int vain_waits_{0};  ///< in a row
  int skips_left_{0};
};

}  // namespace warren::server
