#include "node/clients/message_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "base/memory/free_pages.h"
#include "node/broker/dead_letter.h"
#include "node/broker/delivery_headers.h"
#include "node/broker/fairness/fair_admission.h"
#include "node/broker/message_stamps.h"
#include "node/broker/publish_holds.h"
#include "node/broker/turn/fan_outs.h"
#include "node/clients/batch_counts.h"

namespace warren::broker {

namespace {

/// A batch with this many messages and queues is handed over early while publishers compete,
/// because each queue costs the cluster far more than a small message does.
constexpr Bound<std::size_t> kManyQueues{"many queues", 64, 2};

/// Whether the logs of several queues share records of this total size instead of copying them.
bool is_shared(std::size_t bytes) {
  constexpr std::size_t kSharedFrom = 2048;
  return bytes >= kSharedFrom;
}

/// A batch becomes one log entry, which stays on disc as long as any of its messages. Messages of
/// different priorities leave at different times, so they share a batch only if they are small.
bool needs_own_entry(const PublishBatch& batch, std::uint32_t last_offset, std::size_t bytes,
                     std::uint8_t priority) {
  constexpr std::size_t kLargeBytes = 2048;
  const Block& block = *batch.block;
  if (batch.count == 0 || (bytes < kLargeBytes && block.size() < batch.count * kLargeBytes))
    return false;
  return MessageView(block.data()).priority() != priority ||
         (last_offset < block.size() &&
          MessageView(block.data() + last_offset).priority() != priority);
}

void count_deferred(Broker& broker, const PublishBatch& batch, const metadata::QueueDef& queue,
                    FanOuts::Records records) {
  QueueExchangeCounts::Hint hint;
  count_published(broker, batch, queue, records, hint);
}

}  // namespace

MessageWriter::MessageWriter(Caller& caller, BatchPublisher& publisher)
    : caller_(caller),
      publisher_(publisher),
      routes_(caller.broker().options().routes_per_channel) {}

MessageWriter::MessageWriter(Caller& caller, std::shared_ptr<BatchPublisher> publisher)
    : MessageWriter(caller, *publisher) {
  shared_publisher_ = std::move(publisher);
}

PublisherOrder& MessageWriter::order() {
  if (!outage_.order) outage_.order = std::make_shared<PublisherOrder>(caller_);
  return *outage_.order;
}

// ---- one message --------------------------------------------------------------------------------

Result<void> MessageWriter::begin(std::string_view props, std::uint64_t body_size,
                                  const NativeSection* native) {
  const BrokerOptions& options = caller_.broker().options();
  if (caller_.is_too_large(body_size)) [[unlikely]]
    return make_error(Errc::invalid_argument,
                      fmt::format("message size {} is larger than configured max size {}",
                                  body_size, options.max_message_size));
  if (!checked_.holds(props))
    if (auto valid = checked_.check(caller_, props); !valid) return valid;
  open_.body_size = open_.body_left = body_size;
  open_.native_room = 0;
  const amqp::PropertiesScan& scan = checked_.scan();
  if (route_ == &own_route_ || scan.has_extra_keys || options.stamp_time || options.stamp_node ||
      scan.reply_to == kReplyTo || native != nullptr || route_->is_partly_held) [[unlikely]]
    return begin_changed(props, native);
  return open_record(props);
}

/// Begins a message that cannot be stored exactly as it arrived.
Result<void> MessageWriter::begin_changed(std::string_view props, const NativeSection* native) {
  const Broker& broker = caller_.broker();
  const amqp::PropertiesScan& scan = checked_.scan();
  if (native != nullptr) {
    if (native->bytes.size() > broker.options().max_message_size - open_.body_size)
      return make_error(Errc::invalid_argument,
                        "the message with its properties is larger than configured max size");
    open_.native_format = native->format;
    open_.native.assign(native->bytes);
    open_.native_room = native_bytes(*native);
  }
  if (route_ == &own_route_ || scan.has_extra_keys)
    if (auto routed = route_by_properties(props); !routed) return routed;
  std::string changed;
  // A message keeps BCC if it will be routed again: after its delay, or with the newest bindings.
  const auto awaits_bindings = [&] {
    return route_->targets.empty() && route_->reply_token.empty() && outage_.is_unconfirmed &&
           unroutable_ == IfUnroutable::drop && caller_.broker().env().lacks_majority();
  };
  if (scan.has_extra_keys && !route_->held && !awaits_bindings())
    if (auto stripped = without_bcc(props)) props = changed = std::move(*stripped);
  if (route_->is_partly_held)
    if (auto held = role_.properties_to_hold(props, native)) props = changed = std::move(*held);
  if (broker.options().stamp_time || broker.options().stamp_node)
    props = changed = with_stamps(broker, props);
  if (scan.reply_to == kReplyTo) {
    if (reply_token_ == nullptr || reply_token_->empty())
      return make_error(Errc::invalid_argument, "fast reply consumer does not exist");
    auto properties = amqp::decode_properties(props);
    if (!properties) return make_error(Errc::corruption, "malformed properties");
    properties->reply_to = *reply_token_;
    props = changed = amqp::encode_properties(*properties);
  }
  return open_record(props);
}

/// A large body gets a block of its own. The block grows as bytes arrive, because the announced
/// size cannot be trusted. If the client has sent such a body before, the whole block is allocated
/// at once.
Result<void> MessageWriter::open_record(std::string_view props) {
  const std::size_t front = record_bytes(exchange_.size(), key_.size(), props.size(), 0);
  const std::size_t need = front + open_.body_size + open_.native_room;
  if (need > kCopiedRecordMax) [[unlikely]]
    for (const Target* t : route_->targets)
      if (const auto& def = t->queue->def(); def.type != metadata::QueueType::classic)
        return make_error(
            Errc::invalid_argument,
            fmt::format("message size {} (with properties) is larger than {} queue '{}' takes ({})",
                        need, metadata::queue_type_name(def.type), def.name, kCopiedRecordMax));
  const std::size_t now =
      need <= std::max(kBlockMax, 2 * last_large_) ? need : std::max(front, kBlockMax);
  if (need >= kOwnBlockFrom) [[unlikely]] {
    flush();
    batch_ = open_batch(Block::make(now, kEntryFront));
  } else if (!batch_ || batch_->block->room() < need ||
             needs_own_entry(*batch_, open_.offset, need, checked_.scan().priority) ||
             (dirty_.size() >= kManyQueues && batch_->count >= kManyQueues &&
              caller_.broker().flow().fairness().is_contested())) {
    new_batch(need);
  }
  RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(need - front);
  header.priority = checked_.scan().priority;
  header.flags = checked_.flags();
  header.timestamp_ms = static_cast<std::uint64_t>(caller_.broker().wall_ms());
  header.expiration_ms = checked_.expiration();
  open_.offset = static_cast<std::uint32_t>(batch_->block->size());
  open_.at = append_record(*batch_->block, header, exchange_, key_, props, now - front);
  open_.end = open_.at + (now - front);
  open_.writing = true;
  batch_->has_ids |= !checked_.scan().message_id.empty();
  return {};
}

/// Makes room for `more` bytes of the body. The block grows fourfold, in steps that are counted
/// back from its final size. All earlier blocks together therefore have a third of that size.
/// Beyond kCopiedBytesMax it gets its final size, so that no turn copies more than that.
void MessageWriter::grow_record(std::size_t more) {
  Block& old = *batch_->block;
  const auto done = static_cast<std::size_t>(open_.at - old.data());
  const std::size_t whole = done + open_.body_left + open_.native_room;
  std::size_t capacity = whole;
  while (capacity / 4 >= done + more) capacity /= 4;
  constexpr std::size_t kCopiedBytesMax = 8 << 20;
  if (capacity != whole)
    capacity = done + more > kCopiedBytesMax ? whole : std::min(capacity, kCopiedBytesMax);
  BlockRef grown = Block::make(capacity, kEntryFront);
  std::memcpy(grown->append(capacity), old.data(), done);
  if (done > kLargeBodyBytes && !old.shared()) discard_pages(old.bytes());
  batch_->block = std::move(grown);
  open_.at = batch_->block->data() + done;
  open_.end = batch_->block->data() + capacity;
}

inline void MessageWriter::close_record() {
  if (open_.native_room != 0) [[unlikely]]
    add_native();
  open_.writing = false;
  if (open_.body_size > kBlockMax) [[unlikely]]
    last_large_ = open_.body_size;
  caller_.count(&MessageCounts::publish);
  caller_.protocol_counts().sizes.add(open_.body_size);
  if (caller_.broker().flow().limits_rates() && charges_rate_) [[unlikely]]
    caller_.charge_rate(1, open_.body_size + finished().props().size() + open_.native_room);
}

/// Turns the room that was kept behind the body into the native section.
void MessageWriter::add_native() {
  if (open_.native_room > static_cast<std::size_t>(open_.end - open_.at))
    grow_record(open_.native_room);
  Block& block = *batch_->block;
  char* record = block.data() + open_.offset;
  RecordHeader header = MessageView(record).header();
  header.body_size -= static_cast<std::uint32_t>(open_.native_room);
  header.record_size -= static_cast<std::uint32_t>(open_.native_room);
  std::memcpy(record, &header, sizeof header);
  block.shrink_to(open_.offset + header.record_size);
  append_native(block, record, {open_.native_format, open_.native});
  batch_->has_ids |= open_.native_format == NativeFormat::amqp10;
}

MessageWriter::Outcome MessageWriter::finish() {
  close_record();
  if (next_seq_ != 0) {
    ++next_seq_;
    ++caller_.protocol_counts().published_with_confirms;
  }
  if (routed_at_ != caller_.broker().route_version(caller_.vhost())) [[unlikely]]
    leave_out_deleted();
  if (!checks_.doubts_bindings || !needs_current_bindings(*route_)) [[likely]]
    return hand_over(*route_);
  if (outage_.is_unconfirmed) {
    batch_->reject(batch_->count, 0, RefusalReason::unconfirmable);
    return hand_over(*route_);
  }
  batch_->reject(batch_->count);
  const Outcome outcome = hand_over(*route_);
  if (batch_->first_seq == 0) return outcome;
  // The publisher repeats the refused message, so this copy could land behind its successors.
  for (Target* target : route_->targets) {
    if (!order().protects(target->queue->def())) continue;
    target->records.pop_back();
    target->listed = !target->records.empty();
  }
  std::erase_if(dirty_, [](const Target* target) { return !target->listed; });
  return outcome;
}

MessageWriter::Outcome MessageWriter::hand_over(const Route& route) {
  const RecordRef ref{batch_->count++, open_.offset};
  if (batch_->has_ids && batch_->traits.role == PublisherTraits::Role::unknown)
    batch_->traits = role_.begin_batch(batch_->in_tx);
  if (ClientSession* client = caller_.connection())
    caller_.broker().flow().count_copies(client->flow, route.targets.size());
  if (route.counts) route.counts->add(route.targets.size());
  if (ref.number == 0 || batch_->exchanges.back().counts != route.counts) [[unlikely]]
    batch_->exchanges.push_back({ref.number, route.counts});
  for (Target* t : route.targets) {
    if (!t->listed) {
      t->listed = true;
      dirty_.push_back(t);
    }
    t->records.push_back(ref);
  }
  if (caller_.vhost().tracing) [[unlikely]] {
    std::vector<std::string> queues;
    for (const Target* t : route.targets)
      if (!t->queue->def().delays) queues.push_back(t->queue->def().name);
    trace_publish(caller_.broker(), caller_.vhost(), caller_.traced(), finished(), queues);
  }
  if (route.unreachable) [[unlikely]] {
    // A shovel or a federation link repeats the message only for the queues that lack it.
    if (route.skipped.empty() || caller_.asker().is_application)
      batch_->reject(ref.number, 0, RefusalReason::outage);
    else
      for (const auto uid : route.skipped) batch_->reject(ref.number, uid, RefusalReason::outage);
  }
  // The copy of the properties is not charged to the budget, so a large one is not kept.
  constexpr std::size_t kRememberedHeadersMax = 128 << 10;
  if (checked_.scan().headers.size() > kRememberedHeadersMax) [[unlikely]]
    std::exchange(checked_, {});
  return route.targets.empty() ? hand_to_nobody(route) : Outcome::queued;
}

/// Handles a message that goes to no queue. It may be a direct reply.
MessageWriter::Outcome MessageWriter::hand_to_nobody(const Route& route) {
  Broker& broker = caller_.broker();
  if (!route.reply_token.empty()) {
    if (ReplySink* requester = broker.replies().find(route.reply_token)) {
      requester->deliver_reply(finished(), batch_->block);
      return Outcome::replied;
    }
    const std::uint64_t member = reply_member(route.reply_token);
    if (member != 0 && member != broker.options().self &&
        broker.pipes().reply(member, route.reply_token, finished()))
      return Outcome::replied;
  }
  // The key of a direct reply would let other users answer its requester.
  if (route.counts && route.reply_token.empty()) {
    const TracedClient client = caller_.traced();
    broker.totals.unroutable.note(caller_.vhost_name(), route.counts,
                                  {finished().routing_key(),
                                   client.user,
                                   client.connection,
                                   {},
                                   unroutable_ != IfUnroutable::drop,
                                   broker.wall_ms()});
  }
  if (unroutable_ != IfUnroutable::drop) {
    caller_.count(&MessageCounts::return_unroutable);
    if (route.counts) ++route.counts->returned;
    return Outcome::returned;
  }
  caller_.count(&MessageCounts::drop_unroutable);
  if (route.counts) ++route.counts->dropped;
  // The message is nacked if the cluster may have a queue for it that this node does not know.
  // Routes that depend on headers are not looked up again.
  if (route.unsure || (route.reply_token.empty() && broker.env().lacks_majority())) {
    batch_->reject(batch_->count - 1, 0, RefusalReason::unknown_route);
    if (outage_.is_unconfirmed)
      broker.alarms().holds().unconfirmed().on_unknown_route(
          caller_.vhost_name(), caller_.connection()->id(), finished());
  }
  return Outcome::dropped;
}

// ---- transactions -------------------------------------------------------------------------------

/// A message is routed when it arrives, as in RabbitMQ. Later changes of bindings do not affect
/// it, but CommitRights checks the permissions again.
KeptPublish MessageWriter::keep() {
  close_record();
  const bool is_in_doubt = is_route_in_doubt();
  KeptPublish kept{
      {}, unroutable_, route_->unreachable, is_in_doubt, route_->reply_token, route_->skipped, {}};
  for (const Target* t : route_->targets) kept.queues.push_back(t->queue->def().uid);
  if (std::vector<std::string_view> extra;
      checked_.scan().has_extra_keys && collect_extra_keys(checked_.scan().headers, extra))
    kept.extra_keys.assign(extra.begin(), extra.end());
  const bool alone =
      open_.offset == 0 && batch_->count == 0 && batch_->block->size() >= kOwnBlockFrom;
  if (alone) {  // not copied
    kept.block = std::move(batch_->block);
    batch_.reset();
  } else {
    kept.block = Block::copy_of(MessageView(batch_->block->data() + open_.offset).record());
    batch_->block->shrink_to(open_.offset);
  }
  return kept;
}

void MessageWriter::publish_kept(KeptPublishes& messages,
                                 const std::function<void(MessageView)>& returned,
                                 bool are_stored) {
  batch_.reset();  // at most scratch space of kept publishes
  const auto arrival = static_cast<std::uint64_t>(caller_.broker().wall_ms());
  std::uint64_t bytes = 0, copies = 0;
  const FairAdmission& fairness = caller_.broker().flow().fairness();
  while (!messages.empty() && bytes < fairness.turn_budget(FlowControl::kBytesPerTurn) &&
         copies < fairness.turn_budget(FlowControl::kCopiesPerTurn)) {
    KeptPublish& kept = messages.front();
    const std::size_t size = MessageView(kept.block->data()).record_size();
    if (size >= kOwnBlockFrom) flush();
    own_route_ = route_of(kept, are_stored);
    unroutable_ = kept.unroutable;
    if (size >= kOwnBlockFrom) {
      batch_ = open_batch(std::move(kept.block));
      open_.offset = 0;
    } else {
      if (!batch_ || batch_->block->room() < size ||
          needs_own_entry(*batch_, open_.offset, size, MessageView(kept.block->data()).priority()))
        new_batch(size);
      open_.offset = static_cast<std::uint32_t>(batch_->block->size());
      std::memcpy(batch_->block->append(size), kept.block->data(), size);
    }
    batch_->in_tx = batch_->has_ids = true;
    batch_->is_stored = are_stored;
    batch_->first_seq = 0;
    if (!are_stored) set_arrival(batch_->block->data() + open_.offset, arrival);
    if (hand_over(own_route_) == Outcome::returned) returned(finished());
    const std::size_t queues = std::max<std::size_t>(own_route_.targets.size(), 1);
    bytes += is_shared(size) ? size : size * queues;
    copies += queues;
    messages.pop_front();
  }
  flush();
}

// ---- batches ------------------------------------------------------------------------------------

void MessageWriter::new_batch(std::size_t need) {
  if (batch_) {
    flush_batch();
    next_capacity_ = kBlockMax;
  }
  batch_ = open_batch(Block::make(std::max(need, next_capacity_), kEntryFront));
}

PublishBatchRef MessageWriter::open_batch(BlockRef block) {
  PublishBatchRef batch(shared_publisher_
                            ? new PublishBatch(std::shared_ptr<Publisher>(shared_publisher_))
                            : new PublishBatch(&publisher_));
  batch->block = std::move(block);
  batch->first_seq = next_seq_;
  batch->begun_ms = caller_.broker().steady_ms();
  return batch;
}

/// Hands every complete record to its queues. A record still being read moves to a fresh batch.
void MessageWriter::flush_batch() {
  if (open_.writing && open_.offset == 0) return;
  const PublishBatchRef batch = std::exchange(batch_, nullptr);
  if (open_.writing) {
    const char* record = batch->block->data() + open_.offset;
    const auto done = static_cast<std::size_t>(open_.at - record);
    const std::size_t whole = MessageView(record).record_size();
    batch_ = open_batch(Block::make(kBlockMax, kEntryFront));
    batch_->has_ids = batch->has_ids;
    char* at = batch_->block->append(whole);
    std::memcpy(at, record, done);
    batch->block->shrink_to(std::exchange(open_.offset, 0));
    open_.at = at + done;
    open_.end = at + whole;
  }
  if (batch->count == 0) return;
  // A mostly empty block would hold its unused memory for as long as one of its messages is queued.
  const std::size_t used = batch->block->size();
  next_capacity_ = std::clamp(used * 2, kBlockMin, kBlockMax);
  if (used * 2 < batch->block->capacity())
    batch->block = Block::copy_of(batch->block->bytes(), kEntryFront);
  if (batch->first_seq != 0 || batch->in_tx)
    publisher_.on_dispatched(batch);
  else
    batch->abandon();
  if (outage_.is_unconfirmed)
    caller_.broker().alarms().holds().unconfirmed().watch(*batch, caller_.connection()->id());
  batch->expect();
  BatchCost cost;
  const std::uint64_t logged = hand_to_queues(*batch, cost);
  // The socket has already counted the bytes of this read. Large records and those of a transaction
  // were read in earlier turns, so they are counted here.
  FlowControl& flow = caller_.broker().flow();
  if (ClientSession* client = caller_.connection())
    client->memory.transactions.has_published_in_alarm =
        !batch->in_tx && caller_.broker().alarms().any();
  if (used > kBlockMax || batch->in_tx || caller_.connection() == nullptr) flow.count_bytes(used);
  if (const std::size_t each = used / batch->count; logged > batch->count && !is_shared(each)) {
    flow.count_bytes((logged - batch->count) * each);
    cost.add_bytes((logged - batch->count) * each);
  }
  cost.add_bytes(used);
  if (!batch->has_waited)
    batch->charge = flow.fairness().charge(caller_.connection(), caller_.vhost_name(), cost);
  batch->answered();
}

/// Returns the number of records that went to durable queues.
std::uint64_t MessageWriter::hand_to_queues(PublishBatch& batch, BatchCost& cost) {
  std::uint64_t logged = 0;
  const bool awaits_confirm = !batch.is_abandoned() && !batch.is_unconfirmed && !batch.is_stored;
  const bool is_late = awaits_confirm && order().is_input_late(caller_);
  if (awaits_confirm) batch.order_guard = outage_.order;
  if (batch.has_ids)
    for (const Target* t : dirty_) role_.note_target(batch.traits, t->queue->def().uid);
  if (role_.is_settling()) [[unlikely]]
    batch.traits.role = PublisherTraits::Role::mover;
  FlowControl& flow = caller_.broker().flow();
  // Late input is judged at once.
  const FanOuts::Source source{batch, is_late ? 1 : dirty_.size(), caller_.connection(),
                               count_deferred};
  // A further queue costs as much as many copies into the same queue.
  constexpr std::size_t kCopiesPerQueue = 8;
  if (source.client != nullptr && dirty_.size() >= kManyQueues)
    flow.count_copies(source.client->flow, dirty_.size() * kCopiesPerQueue);
  for (Target* t : dirty_) {
    const metadata::QueueDef& def = t->queue->def();
    const bool elsewhere = !caller_.broker().queues().is_home(def);
    t->listed = false;
    batch.queue_types |= static_cast<std::uint8_t>(1U << static_cast<unsigned>(def.type));
    if (def.durable) logged += t->records.size();
    const bool is_deferred = !batch.is_stored && flow.fan_outs().defer(source, def, t->records);
    if (!is_deferred) count_published(caller_.broker(), batch, def, t->records, t->counted);
    const std::uint32_t pending = batch.pending();
    if (is_late && outage_.order->protects(def)) [[unlikely]]
      outage_.order->refuse(batch, t->records, def);
    else if (!is_deferred && !batch.is_stored)
      t->queue->publish(batch, t->records);
    if (is_deferred ? def.durable || elsewhere : batch.pending() > pending)
      cost.add_queue(caller_.broker(), def, t->records.size());
    if (elsewhere && !is_deferred && caller_.connection() != nullptr)
      flow.published_to(*caller_.connection(), *t->queue);
    t->records.clear();
  }
  dirty_.clear();
  return logged;
}

}  // namespace warren::broker
