#include "node/protocols/amqp10/outcomes.h"

#include <algorithm>
#include <utility>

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
  waiting_.emplace(batch->first_seq, std::exchange(runs_, {}));
  confirms_.await(batch);
}

void Outcomes::on_settled(broker::PublishBatch& batch) {
  confirms_.note_settled(batch);
  connection_.touch();
}

void Outcomes::flush() {
  confirms_.answer_settled([this](const broker::PublishBatch& batch) { confirm(batch); });
  send_range();
}

void Outcomes::confirm(const broker::PublishBatch& batch) {
  const auto entry = waiting_.extract(batch.first_seq);
  for (const Run& run : entry.mapped()) {
    unconfirmed_ -= run.count;
    confirms_.count(batch, run.record, run.count);
    if (batch.rejected.empty()) {
      tell(run.delivery_id, run.count, Outcome::accepted);
      continue;
    }
    for (std::uint32_t i = 0; i < run.count; ++i) {
      const bool refused = std::ranges::binary_search(batch.rejected, run.record + i);
      tell(run.delivery_id + i, 1, refused ? Outcome::rejected : Outcome::accepted);
    }
  }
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
  confirms_.abandon();
  waiting_.clear();
}

}  // namespace warren::amqp10
