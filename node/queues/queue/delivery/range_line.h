#pragma once
// A sequence of ranges from whose middle unwanted ones are removed in bounded steps. Pure. Owner:
// ReadyIndex.

#include <cstdint>
#include <memory>

#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/interval_set.h"

namespace warren::broker {

/// During a sweep, the sequence is `swept_` followed by `rest_`, and neither of them is empty.
class RangeLine {
 public:
  bool empty() const { return rest_.empty(); }
  std::uint64_t size() const { return swept_size() + rest_.size(); }
  const Range& at(std::uint64_t index) const {
    if (index < swept_size()) return swept_->at(swept_->front_id() + index);
    return rest_.at(rest_.front_id() + index - swept_size());
  }
  Range& front() { return swept_ ? swept_->front() : rest_.front(); }
  const Range& front() const { return swept_ ? swept_->front() : rest_.front(); }
  Range& back() { return rest_.back(); }
  const Range& back() const { return rest_.back(); }

  void push_back(Range range) { rest_.push_back(range); }
  void pop_front() {
    if (!swept_) return rest_.pop_front();
    swept_->pop_front();
    if (swept_->empty()) swept_.reset();
  }

  bool is_sweeping() const { return swept_ != nullptr; }
  /// Begins or continues a sweep. Of the next `steps` ranges, it keeps those that `keep` accepts.
  template <class Keep>
  void sweep(unsigned steps, const Keep& keep) {
    for (; steps != 0 && !rest_.empty(); --steps, rest_.pop_front()) {
      if (!keep(rest_.front())) continue;
      if (!swept_) swept_ = std::make_unique<Ring>();
      swept_->push_back(rest_.front());
    }
    if (!swept_ || !rest_.empty()) return;
    rest_ = std::move(*swept_);
    swept_.reset();
  }

  void clear() {
    swept_.reset();
    rest_.clear();
  }
  void shrink() { rest_.shrink(); }
  std::size_t memory_bytes() const {
    return rest_.memory_bytes() + (swept_ ? sizeof(Ring) + swept_->memory_bytes() : 0);
  }

 private:
  using Ring = ChunkRing<Range, 3>;

  std::uint64_t swept_size() const { return swept_ ? swept_->size() : 0; }

  std::unique_ptr<Ring> swept_;
  Ring rest_;
};

}  // namespace warren::broker
