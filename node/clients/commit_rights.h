#pragma once
// Checks at a commit that the client may still publish the messages that were routed when they
// arrived.

#include <cstdint>
#include <optional>

#include "node/clients/message_writer.h"

namespace warren::broker {

/// Owner: the transaction.
class CommitRights {
 public:
  explicit CommitRights(const Caller& caller) : caller_(caller) {}

  /// Call this before the first message of each transaction arrives.
  void begin_transaction();
  /// Checks one slice of the messages, and returns true when all have passed. Call it again, with
  /// the same messages, after false or a pending error. Errors: permission_denied, or pending.
  Result<bool> check(const KeptPublishes& messages, Attempt& attempt);
  /// The commit waits for something else, so the next check() begins with the first message.
  void restart() { next_.reset(); }

 private:
  Result<void> check_message(const KeptPublish& kept) const;

  const Caller& caller_;
  std::uint64_t begun_at_{0};  // Broker::route_version, which each change of permissions changes
  std::optional<KeptPublishes::const_iterator> next_;
};

}  // namespace warren::broker
