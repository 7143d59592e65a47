#pragma once
// Asks all nodes what their queues owe, before a route or a queue is removed. Each node first lets
// its queues route the dead letters that the removal could affect.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/memory/memory_account.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class Broker;

/// The answer of one or more nodes. It is a lower bound unless it is complete.
struct DebtCount {
  std::uint64_t count{0};
  bool is_complete{true};

  /// The number in pipes.
  std::uint64_t encode() const { return count * 2 + (is_complete ? 0 : 1); }
  static DebtCount decode(std::uint64_t number) { return {number / 2, number % 2 == 0}; }
};

/// An inquiry follows the rejections of this node's clients through the same pipes. A node that
/// does not respond makes the answer incomplete. Each `done` is called once, perhaps at once.
/// Owner: the broker's thread.
class DebtInquiries {
 public:
  using Done = std::function<void(DebtCount)>;

  /// Whether the command can change the route of a dead letter, without deleting its target.
  static bool removes_route(const metadata::Command& command);

  explicit DebtInquiries(Broker& broker) : broker_(broker) {}

  /// Counts the dead letters that would lose their route by the removal, or the messages that wait
  /// for the queue of a DeleteQueue. Requires: the feature flag `lasting_transfers`.
  void ask(const metadata::Command& removal, Done done);
  /// The same for a queue that must be empty. A count of 0 is complete only if each possible source
  /// has answered, for which the inquiry is repeated for some time.
  void ask_all_sources(const metadata::DeleteQueue& deletion, Done done, Millis until = 0);
  /// The share of this node in an inquiry.
  void answer(const metadata::Command& removal, Done done);
  /// A queue of this node may owe messages from now on.
  void note_debtor(metadata::QueueUid uid);
  std::size_t debtor_count() const { return debtors_.size(); }
  /// Call periodically.
  void tick();

 private:
  struct Inquiry;
  using InquiryRef = std::shared_ptr<Inquiry>;

  void ask_member(std::uint64_t member, const metadata::Command& removal,
                  const InquiryRef& inquiry);
  bool has_unserved_source(const metadata::DeleteQueue& deletion) const;
  bool forget_paid_debtors();
  bool is_responsive(std::uint64_t member) const;
  bool visit_debtors(metadata::QueueUid& behind,
                     const std::function<void(metadata::QueueUid)>& visit);

  Broker& broker_;
  std::set<metadata::QueueUid> debtors_;
  MemoryCharge charge_;  ///< for debtors_
  metadata::QueueUid pruned_{0};
  std::vector<std::function<void()>> repeated_;  ///< the inquiries that begin anew at the next tick
  /// By the number of the question: the member that was asked, and its inquiry.
  std::map<std::uint64_t, std::pair<std::uint64_t, InquiryRef>> unanswered_;
  std::uint64_t questions_{0};
  std::map<std::uint64_t, Millis> pinged_at_;  ///< the members that have yet to answer a ping
};

}  // namespace warren::broker
