#include "node/protocols/amqp10/outcomes.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "node/protocols/amqp10/connection.h"
#include "node/wire/amqp10/types/writer.h"

namespace warren::amqp10 {
namespace {

/// `queue` is null if it has been deleted since.
Fault fault_of_refusal(const metadata::QueueDef* queue, broker::RefusalReason reason) {
  const bool is_full = reason == broker::RefusalReason::maxlen;
  const bool is_named = queue != nullptr && is_utf8(queue->name);
  const std::string subject = is_named ? "queue '" + queue->name + "'" : "a queue";
  Fault fault = is_full ? Fault{condition::kResourceLimit, subject + " exceeded maximum length"}
                        : Fault{condition::kPreconditionFailed, subject + " is unavailable"};
  Writer w(fault.info);
  const auto info = w.begin_map();
  if (is_named) w.symbol("queue").string(queue->name);
  w.symbol("reason").symbol(is_full ? "maxlen" : "unavailable").end_map(info);
  return fault;
}

}  // namespace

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
  // If several queues have refused a message, the outcome names the first.
  std::map<std::uint32_t, const broker::Refusal*> refusals;
  if (!batch.refusals.empty() && follows_4_3(connection_.broker()))
    for (const broker::Refusal& refusal : batch.refusals)
      if (refusal.queue != 0) refusals.emplace(refusal.record, &refusal);
  for (const Run& run : entry.mapped()) {
    unconfirmed_ -= run.count;
    confirms_.count(batch, run.record, run.count);
    if (batch.rejected.empty()) {
      tell(run.delivery_id, run.count, Outcome::accepted);
      continue;
    }
    for (std::uint32_t i = 0; i < run.count; ++i) {
      const bool refused = std::ranges::binary_search(batch.rejected, run.record + i);
      if (const auto known = refusals.find(run.record + i); refused && known != refusals.end())
        tell_refused(run.delivery_id + i, *known->second);
      else
        tell(run.delivery_id + i, 1, refused ? Outcome::rejected : Outcome::accepted);
    }
  }
}

void Outcomes::tell(std::uint32_t first, std::uint32_t count, Outcome outcome) {
  if (range_.outcome != outcome || range_.last + 1 != first || refusal_.queue != 0) {
    send_range();
    range_.first = first;
    range_.outcome = outcome;
  }
  range_.last = first + count - 1;
}

void Outcomes::tell_refused(std::uint32_t delivery_id, const broker::Refusal& refusal) {
  if (refusal_.queue == refusal.queue && refusal_.reason == refusal.reason &&
      range_.last + 1 == delivery_id) {
    range_.last = delivery_id;
    return;
  }
  send_range();
  tell(delivery_id, 1, Outcome::rejected);
  refusal_ = refusal;
  range_.rejection =
      fault_of_refusal(connection_.broker().catalogue().find_queue(refusal.queue), refusal.reason);
}

void Outcomes::reject(std::uint32_t delivery_id, Fault why) {
  send_range();
  tell(delivery_id, 1, Outcome::rejected);
  range_.rejection = std::move(why);
  send_range();
}

void Outcomes::send_range() {
  if (range_.outcome == Outcome::none) return;
  range_.receiver = range_.settled = true;
  connection_.send(channel_, range_);
  if (std::exchange(range_.outcome, Outcome::none) != Outcome::rejected) return;
  range_.rejection = {};
  refusal_ = {};
}

void Outcomes::abandon() {
  confirms_.abandon();
  waiting_.clear();
}

}  // namespace warren::amqp10
