#pragma once
// Turns SEND frames into calls of MessageWriter.

#include <functional>
#include <memory>

#include "node/clients/message_writer.h"
#include "node/protocols/stomp/commit_check.h"
#include "node/protocols/stomp/consumers.h"
#include "node/protocols/stomp/kept_commit.h"
#include "node/protocols/stomp/receipts.h"

namespace warren::stomp {

/// Owner: the session.
class Sender {
 public:
  Sender(Connection& connection, broker::Caller& caller, DestinationQueues& queues,
         Consumers& consumers, Receipts& receipts);

  /// `is_awaited` says that the outcome of a COMMIT depends on this message.
  /// `transaction_bytes` is the size of its transaction, which a wait keeps in memory.
  void on_send(bool is_awaited, std::size_t transaction_bytes);
  /// Returns true if the SEND whose head has been read goes to a held queue. `go_on` is then called
  /// when the question should be asked again.
  bool waits_before_body(std::function<void()> go_on);
  CommitCheck& commit_check() { return commit_check_; }
  /// Null until begin_keeping() has been called.
  KeptCommit* kept_commit() { return kept_.get(); }
  bool is_keeping() const { return kept_ && kept_->is_keeping(); }
  /// The following messages and settlements belong to one commit.
  void begin_keeping();
  broker::MessageWriter& writer() { return writer_; }
  const broker::MessageWriter& writer() const { return writer_; }

 private:
  void resolve_reply_to();
  void publish(broker::Attempt attempt = {});

  Connection& connection_;
  broker::Caller& caller_;
  DestinationQueues& queues_;
  Consumers& consumers_;
  Receipts& receipts_;
  broker::MessageWriter writer_;
  Destination destination_;           // of the current frame
  amqp::BasicProperties properties_;  // likewise
  CommitCheck commit_check_{connection_, caller_, writer_};
  std::unique_ptr<KeptCommit> kept_;
  std::size_t transaction_bytes_{0};
};

}  // namespace warren::stomp
