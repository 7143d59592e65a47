#include "node/protocols/amqp10/outcomes.h"

#include <algorithm>
#include <utility>

#include "node/clients/batch_counts.h"
#include "node/protocols/amqp10/connection.h"

namespace warren::amqp10 {

void Outcomes::count_message(std::optional<std::uint32_t> delivery_id) {
  const std::uint32_t record = records_++;
  if (!delivery_id) return;
  ++unconfirmed_;
  if (!runs_.empty()) {
    Run& last = runs_.back();
    if (last.record + last.count == record && last.delivery_id + last.count == *delivery_id) {
      ++last.count;
      return;
    }
  }
  runs_.push_back({record, *delivery_id, 1});
}

void Outcomes::on_dispatched(const broker::PublishBatchRef& batch) {
  records_ = 0;
  if (runs_.empty()) return batch->abandon();
  waiting_.emplace(batch->first_seq, Waiting{batch, std::exchange(runs_, {})});
}

void Outcomes::on_settled(broker::PublishBatch& batch) {
  settled_.push_back(batch.first_seq);
  connection_.touch();
}

void Outcomes::flush() {
  for (const std::uint64_t sequence : settled_)
    if (const auto entry = waiting_.extract(sequence)) confirm(entry.mapped());
  settled_.clear();
  send_range();
}

void Outcomes::confirm(const Waiting& settled) {
  broker::PublishBatch& batch = *settled.batch;
  broker::sort_rejected(batch);
  for (const Run& run : settled.runs) {
    unconfirmed_ -= run.count;
    caller_.count(&broker::MessageCounts::confirm,
                  broker::count_confirms(batch, run.record, run.count));
    if (batch.rejected.empty()) {
      tell(run.delivery_id, run.count, Outcome::accepted);
      continue;
    }
    for (std::uint32_t i = 0; i < run.count; ++i) {
      const bool refused = std::ranges::binary_search(batch.rejected, run.record + i);
      tell(run.delivery_id + i, 1, refused ? Outcome::rejected : Outcome::accepted);
    }
  }
  auto& times = caller_.broker().totals.confirm_times;
  const Millis took = caller_.broker().steady_ms() - batch.begun_ms;
  for (std::size_t type = 0; type < times.size(); ++type)
    if ((batch.queue_types >> type & 1U) != 0) times[type].add_us(took * 1000);
}

void Outcomes::tell(std::uint32_t first, std::uint32_t count, Outcome outcome) {
  if (range_.outcome != outcome || range_.last + 1 != first) {
    send_range();
    range_.first = first;
    range_.outcome = outcome;
  }
  range_.last = first + count - 1;
}

void Outcomes::reject(std::uint32_t delivery_id, Fault why) {
  send_range();
  tell(delivery_id, 1, Outcome::rejected);
  range_.rejection = std::move(why);
  send_range();
  range_.rejection = {};
}

void Outcomes::send_range() {
  if (range_.outcome == Outcome::none) return;
  range_.receiver = range_.settled = true;
  connection_.send(channel_, range_);
  range_.outcome = Outcome::none;
}

void Outcomes::abandon() {
  for (const auto& [sequence, waiting] : waiting_) waiting.batch->abandon();
  waiting_.clear();
  settled_.clear();
}

}  // namespace warren::amqp10
