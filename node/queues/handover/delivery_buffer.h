#pragma once
// The deliveries that have reached this node and wait for their client. Owner: a ClientConsumer.

#include <boost/container/deque.hpp>
#include <cstddef>
#include <utility>

#include "base/lazy_container.h"
#include "base/memory/pinned_block.h"
#include "node/queues/pipe/wire.h"

namespace warren::broker {

/// The grant of the consumer bounds its size.
class DeliveryBuffer {
 public:
  bool empty() const { return bytes_ == 0; }
  std::size_t size() const { return entries_.size(); }
  /// Counts as the window of a pipe does.
  std::size_t bytes() const { return bytes_; }

  void push(const Delivery& delivery, MemoryAccount* account) {
    const MessageView& message = delivery.message;
    const bool copies = delivery.block == nullptr ||
                        PinnedBlock::is_wasteful(**delivery.block, message.record_size(), account);
    Entry& entry = entries_.emplace_back(
        Entry{delivery, {copies ? Block::copy_of(message.record()) : *delivery.block, account}});
    entry.delivery.block = &entry.block.ref();
    if (copies) entry.delivery.message = MessageView(entry.block.ref()->data());
    bytes_ += message.record_size() + pipe::kDeliveryCost;
  }
  const Delivery& front() const { return entries_.front().delivery; }
  void pop() {
    bytes_ -= front().message.record_size() + pipe::kDeliveryCost;
    entries_.pop_front();
    entries_.rest();
  }
  template <class F>
  void each(const F& visit) const {
    for (const Entry& entry : entries_) visit(entry.delivery);
  }

 private:
  struct Entry {
    Delivery delivery;
    PinnedBlock block;
  };
  LazyContainer<boost::container::deque<Entry>> entries_;  // A deque never moves its entries.
  std::size_t bytes_{0};
};

}  // namespace warren::broker
