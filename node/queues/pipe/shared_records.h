#pragma once
// The large records that a home node has delivered to a peer in one turn. The peer's other
// consumers of such a record share it, instead of getting a copy each. Pure.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "node/queues/pipe/wire.h"

namespace warren::broker::pipe {

/// The home node's side. Records are numbered from 0. Owner: HomeSide.
class SentRecords {
 public:
  /// The number of the very same record, if it has been added.
  std::optional<std::size_t> find(const Delivery& delivery) const {
    const auto found = numbers_.find(delivery.message.raw());
    return found == numbers_.end() ? std::nullopt : std::optional(found->second);
  }
  /// Requires: the delivery has a block.
  void add(const Delivery& delivery) {
    numbers_.emplace(delivery.message.raw(), numbers_.size());
    if (blocks_.empty() || blocks_.back() != *delivery.block) blocks_.push_back(*delivery.block);
    bytes_ += delivery.message.record_size();
  }
  bool empty() const { return numbers_.empty(); }
  /// The peer keeps these records in memory, so their size has a bound.
  bool is_full() const { return bytes_ >= kBytesMax; }

  static constexpr std::size_t kBytesMax = 2 << 20;

 private:
  std::map<const char*, std::size_t> numbers_;  // the order of addresses has no effect
  std::vector<BlockRef> blocks_;                // keep the addresses from being used again
  std::size_t bytes_{0};
};

/// The side of the consumers' node. Owner: ClientSide.
class KeptRecords {
 public:
  /// Reads the delivery of Op::deliver, deliver_kept or deliver_again. Its block is valid until the
  /// next call. `in` fails if the home node exceeds the bound, or names no kept record.
  Delivery take_delivery(Op op, In& in, const BlockRef& block) {
    const HolderId holder = in.num();
    Delivery delivery = op == Op::deliver_again ? take_kept(in) : pipe::take_delivery(in, block);
    delivery.holder = holder;
    if (op != Op::deliver_kept) return delivery;
    if (bytes_ >= SentRecords::kBytesMax) in.fail();
    if (!in.ok()) return delivery;
    records_.push_back({delivery.message, block});
    bytes_ += delivery.message.record_size();
    return delivery;
  }

 private:
  struct Record {
    MessageView message;
    BlockRef block;
  };

  Delivery take_kept(In& in) const {
    Delivery delivery = take_delivery_head(in);
    const std::uint64_t number = in.num();
    if (number >= records_.size()) in.fail();
    if (!in.ok()) return delivery;
    delivery.message = records_[number].message;
    delivery.block = &records_[number].block;
    return delivery;
  }

  std::vector<Record> records_;
  std::size_t bytes_{0};
};

}  // namespace warren::broker::pipe
