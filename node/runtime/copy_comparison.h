#pragma once
// Runs the comparisons of this node's replicas with the other replicas while the broker runs. A
// local replica that differs from the majority is logged, counted and rebuilt.
// Owner: the runtime, on the loop's thread.

#include <boost/asio/steady_timer.hpp>
#include <boost/json/object.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/metadata/types.h"
#include "node/queues/logs/copy_audit.h"

namespace warren::server {

class App;
class Node;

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
  /// As answer_copy_digests() in digest_calls.h. Requires: the broker runs.
  void answer(const boost::json::object& arguments,
              std::function<void(boost::json::object)> done) const;

 private:
  struct Running;

  void after(Millis ms);
  void step();
  void start();
  void add_outvoted(metadata::QueueUid uid);
  void on_different_state(const metadata::QueueDef& def, queue_logs::CopyVerdict verdict);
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
  std::deque<metadata::QueueUid> outvoted_;  ///< the copies that wait for their rebuild
  int attempts_{0};                          ///< for the first of them
  /// Saves the copy's extra messages; yields the log line.
  std::future<Result<std::string>> saving_;
  bool saved_{false};  ///< those messages are on disc
  int logged_{0};      ///< undecided copies of this interval
  /// The position from which an outvoted copy has other messages than the majority.
  std::map<metadata::QueueUid, std::uint64_t> differs_from_;
  Counts counts_;
  std::unique_ptr<Running> running_;
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::server
