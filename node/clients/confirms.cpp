#include "node/clients/confirms.h"

#include <algorithm>
#include <functional>

#include "node/clients/batch_counts.h"

namespace warren::broker {

namespace {

/// MQTT asks for the oldest batch once for each message, so a sorted list is left as it is.
void sort_rejected(PublishBatch& batch) {
  auto& rejected = batch.rejected;
  if (std::ranges::adjacent_find(rejected, std::greater_equal()) == rejected.end()) return;
  std::ranges::sort(rejected);
  rejected.erase(std::unique(rejected.begin(), rejected.end()), rejected.end());
}

bool is_retired(const PublishBatchRef& batch) { return batch->count == 0; }

}  // namespace

PublishBatch* Confirms::oldest_settled() {
  if (waiting_.empty() || !waiting_.front()->settled()) return nullptr;
  sort_rejected(*waiting_.front());
  return waiting_.front().get();
}

void Confirms::retire_oldest() {
  retire(*waiting_.front());
  drop_retired();
}

void Confirms::sort_settled() {
  std::erase_if(settled_, is_retired);
  std::sort(settled_.begin(), settled_.end(),
            [](const auto& a, const auto& b) { return a->first_seq < b->first_seq; });
  for (const PublishBatchRef& batch : settled_) sort_rejected(*batch);
}

void Confirms::retire(PublishBatch& batch) {
  for (unsigned type = 0; type < caller_.broker().totals.confirm_times.size(); ++type)
    if ((batch.queue_types >> type & 1U) != 0)
      record_time(static_cast<metadata::QueueType>(type), batch.begun_ms);
  batch.count = 0;
  ++retired_;
}

void Confirms::drop_retired() {
  constexpr std::size_t kKeptMax = 64;
  for (; !waiting_.empty() && is_retired(waiting_.front()); --retired_) waiting_.pop_front();
  if (retired_ <= kKeptMax || retired_ <= waiting_.size() / 2) return;
  waiting_.erase_if(is_retired);
  retired_ = 0;
}

std::uint32_t Confirms::count(const PublishBatch& batch, std::uint32_t first,
                              std::uint32_t records) {
  const std::uint32_t confirmed = count_confirms(batch, first, records);
  caller_.count(&MessageCounts::confirm, confirmed);
  return confirmed;
}

void Confirms::count(ExchangeCounts* exchange, std::uint64_t messages) {
  caller_.count(&MessageCounts::confirm, messages);
  if (exchange != nullptr) exchange->confirmed += messages;
}

void Confirms::record_time(metadata::QueueType type, Millis begun_ms) {
  Broker& broker = caller_.broker();
  const Millis took = broker.steady_ms() - begun_ms;
  broker.totals.confirm_times[static_cast<std::size_t>(type)].add_us(took * 1000);
}

void Confirms::abandon() {
  for (const PublishBatchRef& batch : *waiting_) batch->abandon();
  waiting_.clear();
  settled_.clear();
  retired_ = 0;
}

std::size_t Confirms::messages() const {
  std::size_t sum = 0;
  for (const PublishBatchRef& batch : waiting_) sum += batch->count;
  return sum;
}

}  // namespace warren::broker
