#pragma once
// Compares the messages in this node's copies with those in the other copies, a bounded amount at a
// time. A log entry never changes, so each is compared once while the broker runs.
// Owner: CopyComparison, on the loop's thread.

#include <boost/asio/steady_timer.hpp>
#include <boost/json/array.hpp>
#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/types.h"
#include "cluster/transport/calls/peer_caller.h"
#include "node/queues/logs/copy_audit.h"

namespace warren::server {

class App;
class Node;

/// The field "contents" in the answer to `copy_digests`. Earlier releases leave it out, and nothing
/// is compared with them.
/// Shape: [[uid, index, ...], ...] gives [[digest, ...], ...], as queue_logs::content_digests.
/// The index of a large entry has its top bit set, and its digest is 1 until it has been read.
/// `done` is not called if the app stops first.
void answer_content_digests(App& app, boost::json::array entries,
                            std::function<void(boost::json::array)> done);

class ContentComparison {
 public:
  /// Reports a copy that is outvoted or undecided, and the first entry in which it differs.
  using OnDifference = std::function<void(const metadata::QueueDef&, queue_logs::CopyVerdict,
                                          queue_logs::ContentCursor)>;

  /// `interval`: the pause after a round that found nothing new to compare.
  ContentComparison(Node& node, Millis interval, OnDifference on_difference);

 private:
  struct Asked {
    metadata::QueueUid uid{0};
    std::vector<queue_logs::ContentCursor> entries;
    std::vector<std::uint64_t> digests;
  };

  void after(Millis ms);
  void step();
  std::vector<Asked> next_entries(App& app, replica::EntryLoader& loader);
  void ask_others(App& app, std::vector<Asked> asked);
  void compare(App& app, const std::vector<Asked>& asked,
               const std::vector<transport::NodeAnswer>& answers);
  void go_on();

  Node& node_;
  const Millis interval_;
  const OnDifference on_difference_;
  boost::asio::steady_timer timer_;
  metadata::QueueUid asked_to_{0};  ///< the round goes on after this queue
  bool has_advanced_{false};        ///< in this round
  int repeats_{0};                  ///< consecutive requests for the same queue
  int waits_{0};                    ///< consecutive requests for the same large entry
  std::weak_ptr<void> reading_;     ///< lives while the own entries are being read
};

}  // namespace warren::server
