#pragma once
// Collects the messages and settlements of a COMMIT, so that they take effect together.

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "node/clients/transaction_commit.h"

namespace warren::stomp {

/// The session handles the frames of the transaction as usual, between begin() and commit().
/// Owner: the sender.
class KeptCommit {
 public:
  using Done = std::function<void(broker::TransactionCommit::Outcome)>;

  KeptCommit(broker::Caller& caller, broker::Subscriptions& deliveries,
             broker::MessageWriter& writer);

  bool is_keeping() const { return is_keeping_; }
  void begin();
  void keep(broker::KeptPublish message) { messages_.push_back(std::move(message)); }
  /// A SEND gets its receipt after the commit.
  void keep_receipt(const std::string& id) { receipts_.push_back(id); }
  std::vector<std::string> take_receipts() { return std::exchange(receipts_, {}); }
  void commit(Done done);
  broker::TransactionCommit& running() { return commit_; }

 private:
  broker::Subscriptions& deliveries_;
  broker::MessageWriter& writer_;
  broker::TransactionCommit commit_;
  broker::KeptPublishes messages_;
  std::vector<std::string> receipts_;
  bool is_keeping_{false};
};

}  // namespace warren::stomp
