#pragma once
// Limits the memory of the open transactions of a node. Pure.

#include <cstdint>

#include "base/result.h"
#include "node/broker/client.h"

namespace warren::broker {

/// The messages of one open transaction, or of all those of a STOMP connection. A transaction
/// cannot wait for memory, because only its own commit frees some. The largest is therefore
/// refused.
class TransactionCharge {
 public:
  /// `client` outlives this object.
  explicit TransactionCharge(Client& client) : client_(client) {}
  ~TransactionCharge() { release(bytes_); }
  TransactionCharge(const TransactionCharge&) = delete;
  TransactionCharge& operator=(const TransactionCharge&) = delete;

  /// May close another connection, whose transactions are larger. Errors: exhausted.
  Result<void> add(std::uint64_t bytes);
  /// Requires: bytes <= bytes().
  void release(std::uint64_t bytes);
  std::uint64_t bytes() const { return bytes_; }

 private:
  Client& client_;
  std::uint64_t bytes_{0};
};

/// Lets open transactions go on to their commits, and closes the clients whose transactions have
/// not grown for a while. Call it periodically while the memory of clients sustains an alarm.
void review_transactions(Broker& broker);

}  // namespace warren::broker
