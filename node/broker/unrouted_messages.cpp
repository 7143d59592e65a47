#include "node/broker/unrouted_messages.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "node/broker/broker.h"
#include "node/broker/dead_letter.h"
#include "node/broker/delivery_headers.h"
#include "node/broker/turn/fan_outs.h"
#include "node/broker/unconfirmed_publishes.h"
#include "node/message/conversion.h"
#include "node/message/copy_record.h"
#include "node/message/properties.h"

namespace warren::broker {

bool UnroutedMessages::add(const std::string& vhost, std::uint64_t client, MessageView message) {
  constexpr std::uint64_t kOverhead = 256;
  const std::uint64_t bytes = kOverhead + vhost.size() + message.record_size();
  if (bytes_ + bytes > broker_.queues().share_bytes()) return false;
  entries_.push_back({vhost, client, Block::copy_of(message.record(), kEntryFront), bytes});
  bytes_ += bytes;
  return true;
}

void UnroutedMessages::go_on() {
  if (entries_.empty()) return;
  if (routable_ == 0) return catch_up();
  if (broker_.flow().fan_outs().bytes() > broker_.queues().share_bytes())
    return broker_.env().want_turn();
  constexpr std::size_t kStepsPerTurn = 128;
  for (std::size_t steps = 0; routable_ != 0 && steps < kStepsPerTurn; --routable_) {
    const Entry entry = std::move(entries_.front());
    entries_.pop_front();
    bytes_ -= entry.bytes;
    steps += 1 + route(entry);
  }
  broker_.env().want_turn();
}

void UnroutedMessages::catch_up() {
  constexpr Millis kRetryMs = 100;
  if (question_ || broker_.steady_ms() < ask_at_ || broker_.env().lacks_majority()) return;
  question_ = std::make_shared<char>();
  broker_.env().catch_up(
      [this, alive = std::weak_ptr(question_), older = count()](bool is_current) {
        if (alive.expired()) return;
        question_.reset();
        ask_at_ = broker_.steady_ms() + kRetryMs;
        if (!is_current) return;
        routable_ = older;
        broker_.env().want_turn();
      });
}

std::size_t UnroutedMessages::route(const Entry& entry) {
  VhostRuntime* vhost = broker_.vhost(entry.vhost);
  const MessageView message(entry.record->data());
  amqp::PropertiesScan scan;
  if (vhost == nullptr || !amqp::scan_properties(message.props(), scan)) return 0;
  std::vector<std::string_view> extra_keys;
  if (scan.has_extra_keys && !collect_extra_keys(scan.headers, extra_keys)) return 0;
  const RoutingProperties routed(message.props(), scan.headers, native_of(message));
  std::vector<metadata::QueueUid> queues;
  vhost->router.route(message.exchange(), message.routing_key(), extra_keys, routed.headers(),
                      queues, routed.props());
  const PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = entry.record;
  const auto is_delay = [this](metadata::QueueUid uid) {
    const auto queue = broker_.queues().endpoint(uid);
    return queue && queue->def().delays;
  };
  if (scan.has_extra_keys && !std::ranges::all_of(queues, is_delay))
    if (const auto props = without_bcc(message.props()))
      batch->block = copy_record(message, {.props = *props});
  batch->count = 1;
  watcher_.watch(*batch, entry.client);
  batch->expect();
  const RecordRef record{0, 0};
  for (const metadata::QueueUid uid : queues)
    if (const auto queue = broker_.queues().endpoint(uid))
      broker_.flow().fan_outs().publish({*batch, queues.size()}, *queue, {&record, 1});
  batch->answered();
  return queues.size();
}

}  // namespace warren::broker
