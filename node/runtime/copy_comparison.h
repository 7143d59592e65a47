#pragma once
// Periodically compares this node's replicas with the digests of the other replicas. A local
// replica that differs from the majority is logged, counted and rebuilt.
// Owner: the runtime, on the loop's thread.

#include <boost/asio/steady_timer.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <deque>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/metadata/types.h"
#include "cluster/transport/calls/peer_caller.h"
#include "node/queues/logs/copy_audit.h"

namespace warren::server {

class App;
class ContentComparison;
class Node;

/// The answer to the control method `copy_digests`.
/// Shape: {"queues": [uid, ...]} gives {"digests": [[index, term, value, ...], ...]}, one list for
/// each queue; it is empty without a copy here. A request is cut off at the size that nodes send.
/// {"entries": ...} gives {"contents": ...}, as in content_comparison.h.
boost::json::object answer_copy_digests(App& app, const boost::json::object& request);

/// The answer to the control method `set_copy_aside`, which a copy's node sends to its leader.
/// Shape: {"queue": uid, "member": id} gives {"aside": as GroupMembers::set_aside}.
boost::json::object answer_set_copy_aside(App& app, const boost::json::object& request);

class CopyComparison {
 public:
  struct Counts {
    std::uint64_t agreed{0}, undecided{0}, outvoted{0};
    std::uint64_t rebuilt{0};
  };

  /// Requires: the node's loop and configuration exist.
  explicit CopyComparison(Node& node);
  ~CopyComparison();

  const Counts& counts() const { return counts_; }

 private:
  void after(Millis ms);
  void step();
  void ask_for_digests(App& app);
  void compare(const std::vector<metadata::QueueUid>& queues, const boost::json::object& own,
               const std::vector<transport::NodeAnswer>& answers);
  void on_different_messages(const metadata::QueueDef& def, queue_logs::CopyVerdict verdict,
                             queue_logs::ContentCursor entry);
  void rebuild_next(App& app);
  void on_set_aside(App& app, const metadata::QueueDef& def, const boost::json::value* held);
  void await_saving();
  void give_up(const Error& why);
  void drop_next();

  Node& node_;
  const Millis interval_;
  boost::asio::steady_timer timer_;
  bool in_pass_{false};                      ///< over all copies of this node
  metadata::QueueUid asked_to_{0};           ///< the pass goes on after this queue
  std::deque<metadata::QueueUid> outvoted_;  ///< of the last answer; they are rebuilt first
  int attempts_{0};                          ///< for the first of them
  /// Saves the copy's extra messages; yields the log line.
  std::future<Result<std::string>> saving_;
  bool saved_{false};  ///< those messages are on disc
  int logged_{0};      ///< undecided copies of this pass
  /// The position from which an outvoted copy has other messages than the majority.
  std::map<metadata::QueueUid, std::uint64_t> differs_from_;
  Counts counts_;
  std::unique_ptr<ContentComparison> contents_;
};

}  // namespace warren::server
