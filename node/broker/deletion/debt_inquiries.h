#pragma once
// Asks all nodes what their queues owe, before a route or a queue is removed. Each node first lets
// its queues route the dead letters that the removal could affect.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/clock.h"
#include "base/memory/memory_account.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// An inquiry follows the rejections of this node's clients through the same pipes. A node that
/// does not respond is not awaited. Owner: the broker's thread.
class DebtInquiries {
 public:
  /// The argument is the number of messages that wait for a queue which is to be deleted.
  using Done = std::function<void(std::uint64_t owed)>;

  /// Whether the command can change the route of a dead letter, without deleting its target.
  static bool removes_route(const metadata::Command& command);

  explicit DebtInquiries(Broker& broker) : broker_(broker) {}

  /// Asks about the removal of a route, or about a DeleteQueue. Calls `done` once, perhaps at once.
  /// Requires: the feature flag `lasting_transfers`.
  void ask(const metadata::Command& removal, Done done);
  /// The same for the queues of this node alone.
  void answer(const metadata::Command& removal, Done done);
  /// A queue of this node may owe messages from now on.
  void note_debtor(metadata::QueueUid uid);
  /// Call periodically.
  void tick();

 private:
  struct Inquiry;
  using InquiryRef = std::shared_ptr<Inquiry>;

  bool is_responsive(std::uint64_t member) const;
  bool visit_debtors(metadata::QueueUid& behind,
                     const std::function<void(metadata::QueueUid)>& visit);

  Broker& broker_;
  std::set<metadata::QueueUid> debtors_;
  MemoryCharge charge_;  ///< for debtors_
  metadata::QueueUid pruned_{0};
  /// By the number of the question: the member that was asked, and its inquiry.
  std::map<std::uint64_t, std::pair<std::uint64_t, InquiryRef>> unanswered_;
  std::uint64_t questions_{0};
  std::map<std::uint64_t, Millis> pinged_at_;  ///< the members that have yet to answer a ping
};

}  // namespace warren::broker
