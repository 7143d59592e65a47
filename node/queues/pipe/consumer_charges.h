#pragma once
// Counts the memory that this node needs for the consumers on one peer. Without this, the leader of
// a queue would keep as many consumers as all other nodes admit together. Owner: a HomeSide. Pure.

#include <cstdint>
#include <map>

#include "base/memory/memory_account.h"

namespace warren::broker::pipe {

class ConsumerCharges {
 public:
  static constexpr std::uint64_t kConsumerBytes = 1 << 10;

  /// One consumer. It must end before its ConsumerCharges.
  class Charge {
   public:
    /// `account` may be null.
    Charge(ConsumerCharges& all, MemoryAccount* account, std::uint64_t connection)
        : all_(all), connection_(connection) {
      ++all_.counts_[connection];
      if (account != nullptr) bytes_.set(*account, kConsumerBytes);
    }
    ~Charge() {
      if (--all_.counts_[connection_] == 0) all_.counts_.erase(connection_);
    }
    Charge(const Charge&) = delete;
    Charge& operator=(const Charge&) = delete;

   private:
    ConsumerCharges& all_;
    const std::uint64_t connection_;
    MemoryCharge bytes_;
  };

  /// A connection may take only a part of the free room, as on its own node. Its first consumers
  /// are always admitted, because that node has admitted the connection, which costs more.
  bool admits(const MemoryAccount* account, std::uint64_t connection) const {
    constexpr std::uint64_t kAlwaysAdmitted = 4, kPartOfRoom = 4;
    const auto found = counts_.find(connection);
    return account == nullptr || found == counts_.end() || found->second < kAlwaysAdmitted ||
           found->second * kConsumerBytes < account->room() / kPartOfRoom;
  }

 private:
  std::map<std::uint64_t, std::uint64_t> counts_;  ///< by the peer's id of the connection
};

}  // namespace warren::broker::pipe
