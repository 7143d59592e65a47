#pragma once
// The RECEIPT frames of a session. They are sent in the order of their frames, and each waits until
// the queues have confirmed every message that was sent before or with its frame.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "node/clients/confirms.h"
#include "node/clients/message_writer.h"
#include "node/clients/transaction_commit.h"
#include "node/protocols/stomp/connection.h"

namespace warren::stomp {

/// Owner: the session.
class Receipts final : public broker::BatchPublisher {
 public:
  Receipts(Connection& connection, broker::Caller& caller)
      : connection_(connection), caller_(caller), confirms_(caller) {}

  /// Call for each message that is given to the writer.
  void count_message() { ++sent_; }
  /// `of_message` says that the frame is the SEND that was counted last. `written` may be
  /// empty. It is called when the receipt has been written.
  void add(const std::string& id, bool of_message, std::function<void()> written);

  struct RefusedMessage {
    std::optional<std::string> receipt;
  };
  /// Writes the receipts that are due. Stops at a message that a queue has refused, and returns it.
  /// A message without a receipt that merely cannot be confirmed is returned at the next receipt.
  std::optional<RefusedMessage> flush();
  /// Whether every message is confirmed and every receipt is written.
  bool idle() const { return confirmed_ == sent_ && waiting_.empty(); }
  /// Whether a message has been passed over that no receipt may cover.
  bool has_uncertain() const { return certain_.has_value(); }
  /// While this holds, the session reads no further frame.
  bool full() const { return waiting_bytes_ > kWaitingBytesMax; }
  std::size_t unconfirmed() const { return sent_ - confirmed_; }
  std::size_t batches() const { return confirms_.batches(); }
  void abandon();

  /// The batches of a transaction are reported to `commit`.
  void use_commit(broker::TransactionCommit& commit) { commit_ = &commit; }
  void on_dispatched(const broker::PublishBatchRef& batch) override {
    batch->in_tx ? commit_->await(batch) : confirms_.await(batch);
  }
  void on_settled(broker::PublishBatch& batch) override {
    batch.in_tx ? commit_->settled(batch) : caller_.connection()->touch();
  }

 private:
  static constexpr std::size_t kWaitingBytesMax = 1 << 20;
  struct Waiting {
    std::string id;
    std::uint64_t after;  ///< the number of messages that must be confirmed first
    bool of_message;
    std::function<void()> written;
  };

  void write(const Waiting& receipt);

  Connection& connection_;
  broker::Caller& caller_;
  broker::Confirms confirms_;
  broker::TransactionCommit* commit_{nullptr};
  std::deque<Waiting> waiting_;
  std::size_t waiting_bytes_{0};
  std::uint64_t sent_{0}, confirmed_{0};
  std::optional<std::uint64_t> certain_;  ///< if set, receipts may cover only this many messages
};

std::string receipt_frame(Version version, const std::string& id);

}  // namespace warren::stomp
