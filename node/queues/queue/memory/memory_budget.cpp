#include "node/queues/queue/memory/memory_budget.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

namespace warren::broker {

void BodyHolder::set_spared(bool is_spared) {
  spared_until_ = is_spared ? budget_->second_ + 2 : 0;
}

/// A holder without bodies and reads may outlive its budget.
void BodyHolder::leave_budget() {
  if (is_listed()) budget_->note_empty(*this);
  if (in_line_.is_linked()) budget_->line_.erase(budget_->line_.iterator_to(*this));
  if (loading_bytes_ != 0) budget_->take_loading(*this);
}

void MemoryBudget::note_use(BodyHolder& holder) {
  note_empty(holder);
  by_use_.push_back(holder);
}

void MemoryBudget::note_empty(BodyHolder& holder) {
  if (holder.by_use_.is_linked()) by_use_.erase(by_use_.iterator_to(holder));
}

std::size_t MemoryBudget::loading_bytes() const {
  return std::accumulate(loading_.begin(), loading_.end(), std::size_t{0});
}

bool MemoryBudget::has_room_to_load(std::size_t bytes) const {
  constexpr std::size_t kLeastRoom = 1 << 20;
  const std::size_t loading = loading_bytes();
  return loading == 0 || loading + bytes <= std::max(limit_ / 4, kLeastRoom);
}

bool MemoryBudget::admit_read(BodyHolder& holder, std::size_t bytes) {
  if (line_.empty() && has_room_to_load(bytes)) {
    begin_loading(holder, bytes);
    return true;
  }
  if (!holder.in_line_.is_linked()) line_.push_back(holder);
  return false;
}

bool MemoryBudget::may_read_ahead(std::size_t held, std::size_t bytes) const {
  if (!line_.empty() || !has_room_to_load(bytes)) return false;
  return used_ + bytes <= limit_ ||
         held + bytes <= limit_ / std::max<std::size_t>(by_use_.size(), 1);
}

std::size_t MemoryBudget::take_loading(BodyHolder& holder) {
  const std::size_t bytes = std::exchange(holder.loading_bytes_, 0);
  if (second_ - holder.loading_since_ >= kLoadingSeconds) return 0;
  loading_.at(holder.loading_since_ % kLoadingSeconds) -= bytes;
  return bytes;
}

void MemoryBudget::begin_loading(BodyHolder& holder, std::size_t bytes) {
  holder.loading_bytes_ = take_loading(holder) + bytes;
  holder.loading_since_ = second_;
  loading_.at(second_ % kLoadingSeconds) += holder.loading_bytes_;
}

void MemoryBudget::end_loading(BodyHolder& holder, std::size_t bytes) {
  const std::size_t counted = take_loading(holder);
  holder.loading_bytes_ = counted - std::min(counted, bytes);
  loading_.at(holder.loading_since_ % kLoadingSeconds) += holder.loading_bytes_;
}

/// A line of large reads can take minutes, so each of them takes some small reads along.
void MemoryBudget::start_reads() {
  constexpr std::size_t kLargeRead = 1 << 20, kSmallRead = 128 << 10, kSearched = 1024;
  const auto start = [this](BodyHolder& holder, std::size_t bytes) {
    line_.erase(line_.iterator_to(holder));
    if (bytes == 0) return;
    begin_loading(holder, bytes);
    holder.start_waiting_read();
    if (holder.waiting_read_bytes() != 0) line_.push_back(holder);
  };
  while (!line_.empty()) {
    BodyHolder& first = line_.front();
    const std::size_t bytes = first.waiting_read_bytes();
    if (bytes != 0 && !has_room_to_load(bytes)) return;
    if (bytes >= kLargeRead) {
      std::size_t taken = 0;
      const std::size_t searched = std::min(line_.size() - 1, kSearched);
      auto next = std::prev(line_.end(), static_cast<std::ptrdiff_t>(searched));
      for (std::size_t left = searched; left > 0 && taken < kLargeRead; --left) {
        BodyHolder& other = *next++;
        for (std::size_t own = 0; other.in_line_.is_linked();) {
          const std::size_t wanted = other.waiting_read_bytes();
          own += wanted;
          if (own > kSmallRead) break;
          taken += wanted;
          start(other, wanted);
        }
      }
    }
    start(first, bytes);
  }
}

void MemoryBudget::relieve() {
  constexpr std::size_t kHoldersAtOnce = 64;
  bool has_spared = false;
  for (std::size_t left = std::min(kHoldersAtOnce, by_use_.size());
       left > 0 && !by_use_.empty() && used_ - used_ / 9 > limit_; --left) {
    BodyHolder& holder = by_use_.front();
    note_use(holder);  // what it cannot give up now must not hide the others
    // Beyond twice the limit, only one holder is spared.
    if (holder.spared_until_ <= second_ || (std::exchange(has_spared, true) && used_ / 2 > limit_))
      holder.give_up_bodies();
    has_relieved_ = true;
  }
  start_reads();
}

void MemoryBudget::set_time(Millis steady_ms) {
  const auto now = static_cast<std::uint32_t>(steady_ms / 1000);
  if (now <= second_) return;
  for (std::uint32_t n = 0; n < std::min(now - second_, kLoadingSeconds); ++n)
    loading_.at((now - n) % kLoadingSeconds) = 0;
  second_ = now;
}

}  // namespace warren::broker
