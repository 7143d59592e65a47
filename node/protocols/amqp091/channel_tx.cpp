// The publisher's side of transactions: messages are kept as records, and go to their queues at the
// commit.

#include <cstddef>
#include <cstring>
#include <utility>

#include "node/protocols/amqp091/channel_publisher.h"
#include "node/broker/dead_letter.h"

namespace warren::broker {

namespace {

constexpr std::size_t kBlockOfOne = 128 << 10;  // as large a record has its block to itself

}  // namespace

void ChannelPublisher::publish_kept(const std::vector<KeptPublish>& messages) {
  batch_.reset();  // at most scratch space of kept publishes
  const auto arrival =
      static_cast<std::uint64_t>(channel_.broker().wall_ms());  // what is committed arrives now
  for (const KeptPublish& kept : messages) {
    const MessageView message(kept.block->data());
    own_route_ = route_of(kept);
    mandatory_ = kept.mandatory;
    if (!batch_ || batch_->block->room() < message.record_size()) {
      new_batch(message.record_size());
      batch_->in_tx = true;
    }
    record_at_ = static_cast<std::uint32_t>(batch_->block->size());
    char* record = batch_->block->append(message.record_size());
    std::memcpy(record, message.raw(), message.record_size());
    set_arrival(record, arrival);
    hand_over(own_route_, record_at_);
    ++batch_->count;
  }
  if (batch_) flush_batch();
}

/// What an exchange makes of a message is decided when it comes: bindings and permissions that change until
/// the commit change nothing, and a commit has nothing left to refuse (asked RabbitMQ 3.10.8).
void ChannelPublisher::keep_record() {
  const bool refused = route_->unreachable || (route_->unsure && !mandatory_);
  KeptPublish kept{{}, mandatory_, refused, route_->reply_token, {}, {}};
  if (!exchange_.empty())
    for (const Target* t : route_->targets) kept.queues.push_back(t->queue->def().uid);
  else if (checked_.scan.has_extra_keys)
    kept.extra_keys = std::exchange(extra_keys_, {});
  const bool alone = record_at_ == 0 && batch_->count == 0 && batch_->block->size() > kBlockOfOne;
  if (alone) {  // not copied
    kept.block = std::move(batch_->block);
    batch_.reset();
  } else {
    kept.block = Block::copy_of(MessageView(batch_->block->data() + record_at_).record());
    batch_->block->shrink_to(record_at_);
  }
  transaction_.keep(std::move(kept));
}

/// The queues of then that are still there. The default exchange leads to names, whose queues may have been
/// declared since.
ChannelPublisher::Route ChannelPublisher::route_of(const KeptPublish& kept) {
  const MessageView message(kept.block->data());
  if (message.exchange().empty() && kept.reply_token.empty()) {
    const std::vector<std::string_view> extra(kept.extra_keys.begin(), kept.extra_keys.end());
    Route route = make_route({}, message.routing_key(), extra, {}, {});
    route.unsure = kept.unreachable;
    return route;
  }
  Route route;
  route.unreachable = kept.unreachable;
  route.reply_token = kept.reply_token;
  for (const auto uid : kept.queues) {
    if (!channel_.broker().queues().endpoint(uid)) continue;
    Target* t = target(uid);
    if (t->queue->reachable())
      route.targets.push_back(t);
    else
      route.unreachable = true;
  }
  return route;
}

}  // namespace warren::broker
