#pragma once
// Lets a COMMIT wait for an outage before its first message is sent.

#include <cstddef>
#include <functional>
#include <list>
#include <string_view>
#include <utility>

#include "node/clients/message_writer.h"
#include "node/protocols/stomp/connection.h"

namespace warren::stomp {

/// Owner: the sender.
class CommitCheck {
 public:
  CommitCheck(Connection& connection, broker::Caller& caller, broker::MessageWriter& writer)
      : connection_(connection), caller_(caller), writer_(writer) {}

  /// `frames` begins with the SEND frames and ends with COMMIT. It must not change while
  /// is_running(). `bytes` is its size. Unless `is_awaited`, the check waits for nothing.
  void begin(const std::list<Frame>& frames, std::size_t bytes, bool is_awaited);
  /// Whether the check has found that the transaction can be atomic. The answer is given once.
  bool take_atomic() { return !is_running_ && std::exchange(is_atomic_, false); }
  bool is_running() const { return is_running_; }
  /// Checks one SEND frame. Then it calls `done`, perhaps after a wait, or refuses the COMMIT.
  void step(const std::function<void()>& done);

 private:
  void advance();
  void check_without_waiting(std::string_view props);

  Connection& connection_;
  broker::Caller& caller_;
  broker::MessageWriter& writer_;
  std::list<Frame>::const_iterator first_, next_;
  broker::Attempt attempt_;
  std::size_t bytes_{0};
  bool is_running_{false}, is_awaited_{false}, is_atomic_{false};
};

}  // namespace warren::stomp
