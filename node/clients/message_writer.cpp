#include "node/clients/message_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/dead_letter.h"
#include "node/broker/delivery_headers.h"

namespace warren::broker {

MessageWriter::MessageWriter(Caller& caller, BatchPublisher& publisher)
    : caller_(caller),
      publisher_(publisher),
      routes_(caller.broker().options().routes_per_channel) {}

MessageWriter::MessageWriter(Caller& caller, std::shared_ptr<BatchPublisher> publisher)
    : MessageWriter(caller, *publisher) {
  shared_publisher_ = std::move(publisher);
}

// ---- one message --------------------------------------------------------------------------------

Result<void> MessageWriter::begin(std::string_view props, std::uint64_t body_size,
                                  const NativeSection* native) {
  const BrokerOptions& options = caller_.broker().options();
  if (body_size > options.max_message_size) [[unlikely]]
    return make_error(Errc::invalid_argument,
                      fmt::format("message size {} is larger than configured max size {}",
                                  body_size, options.max_message_size));
  if (!checked_.holds(props))
    if (auto valid = checked_.check(caller_, props); !valid) return valid;
  open_.body_size = open_.body_left = body_size;
  open_.native_room = 0;
  const amqp::PropertiesScan& scan = checked_.scan();
  if (route_ == &own_route_ || scan.has_extra_keys || options.stamp_time || options.stamp_node ||
      scan.reply_to == kReplyTo || native != nullptr) [[unlikely]]
    return begin_changed(props, native);
  return open_record(props);
}

/// For a message that needs more than a copy of what has come.
Result<void> MessageWriter::begin_changed(std::string_view props, const NativeSection* native) {
  const Broker& broker = caller_.broker();
  const amqp::PropertiesScan& scan = checked_.scan();
  if (native != nullptr) {
    if (!broker.catalogue().has_flag(kNativeMessagesFlag))
      return make_error(
          Errc::unsupported,
          fmt::format("messages of this protocol need the feature flag {}", kNativeMessagesFlag));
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
  if (scan.has_extra_keys && !route_->held)  // a delayed message needs them when it is due
    if (auto stripped = without_bcc(props)) props = changed = std::move(*stripped);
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

/// A large body has a block of its own, which grows with what arrives: its size is only a claim.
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
  const std::size_t now = need <= kBlockMax ? need : std::max(front, kBlockMax);
  if (!batch_ || batch_->block->room() < now || (need > now && batch_->block->size() > 0))
    new_batch(now);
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
  return {};
}

/// Room for `more` bytes of a body that does not fit yet. Growing fourfold copies a third of it.
void MessageWriter::grow_record(std::size_t more) {
  Block& old = *batch_->block;
  const auto done = static_cast<std::size_t>(open_.at - old.data());
  const std::size_t whole = done + open_.body_left + open_.native_room;
  const std::size_t capacity = std::min(whole, std::max(old.capacity() * 4, done + more));
  BlockRef grown = Block::make(capacity, kEntryFront);
  std::memcpy(grown->append(capacity), old.data(), done);
  batch_->block = std::move(grown);
  open_.at = batch_->block->data() + done;
  open_.end = batch_->block->data() + capacity;
}

inline void MessageWriter::close_record() {
  if (open_.native_room != 0) [[unlikely]]
    add_native();
  open_.writing = false;
  caller_.count(&MessageCounts::publish);
  caller_.broker().totals.sizes.add(open_.body_size);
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
}

MessageWriter::Outcome MessageWriter::finish() {
  close_record();
  if (next_seq_ != 0) {
    ++next_seq_;
    ++caller_.broker().totals.published_with_confirms;
  }
  if (routed_at_ != caller_.broker().route_version(caller_.vhost())) [[unlikely]]
    leave_out_deleted();
  return hand_over(*route_);
}

MessageWriter::Outcome MessageWriter::hand_over(const Route& route) {
  const RecordRef ref{batch_->count++, open_.offset};
  if (ClientSession* client = caller_.connection())
    caller_.broker().flow().count_copies(client->flow, route.targets.size());
  if (route.counts) route.counts->add(route.targets.size());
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
  if (route.unreachable) [[unlikely]]
    batch_->reject(ref.number);
  return route.targets.empty() ? hand_to_nobody(route) : Outcome::queued;
}

/// The message goes to no queue. It may be a direct reply.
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
  if (unroutable_ != IfUnroutable::drop) {
    caller_.count(&MessageCounts::return_unroutable);
    return Outcome::returned;
  }
  caller_.count(&MessageCounts::drop_unroutable);
  // The cluster may have a queue for it. Routes that depend on headers are not looked up again.
  if (route.unsure || (route.reply_token.empty() && broker.env().lacks_majority()))
    batch_->reject(batch_->count - 1);
  return Outcome::dropped;
}

// ---- transactions -------------------------------------------------------------------------------

/// What an exchange makes of a message is decided when it comes: bindings and permissions that
/// change until the commit change nothing, and a commit has nothing left to refuse, as in RabbitMQ.
KeptPublish MessageWriter::keep() {
  close_record();
  const bool refused = route_->unreachable || (route_->unsure && unroutable_ == IfUnroutable::drop);
  KeptPublish kept{{}, unroutable_, refused, route_->reply_token, {}, {}};
  if (!exchange_.empty())
    for (const Target* t : route_->targets) kept.queues.push_back(t->queue->def().uid);
  else if (std::vector<std::string_view> extra;
           checked_.scan().has_extra_keys && collect_extra_keys(checked_.scan().headers, extra))
    kept.extra_keys.assign(extra.begin(), extra.end());
  const bool alone = open_.offset == 0 && batch_->count == 0 && batch_->block->size() > kBlockMax;
  if (alone) {  // not copied
    kept.block = std::move(batch_->block);
    batch_.reset();
  } else {
    kept.block = Block::copy_of(MessageView(batch_->block->data() + open_.offset).record());
    batch_->block->shrink_to(open_.offset);
  }
  return kept;
}

void MessageWriter::publish_kept(const std::vector<KeptPublish>& messages,
                                 const std::function<void(MessageView)>& returned) {
  batch_.reset();  // at most scratch space of kept publishes
  const auto arrival =
      static_cast<std::uint64_t>(caller_.broker().wall_ms());  // what is committed arrives now
  for (const KeptPublish& kept : messages) {
    const MessageView message(kept.block->data());
    own_route_ = route_of(kept);
    unroutable_ = kept.unroutable;
    if (!batch_ || batch_->block->room() < message.record_size()) {
      new_batch(message.record_size());
      batch_->in_tx = true;
    }
    open_.offset = static_cast<std::uint32_t>(batch_->block->size());
    char* record = batch_->block->append(message.record_size());
    std::memcpy(record, message.raw(), message.record_size());
    set_arrival(record, arrival);
    if (hand_over(own_route_) == Outcome::returned) returned(finished());
  }
  if (batch_) flush_batch();
}

// ---- batches ------------------------------------------------------------------------------------

void MessageWriter::new_batch(std::size_t need) {
  if (batch_) {
    flush_batch();
    next_capacity_ = kBlockMax;
  }
  batch_ = open_batch(std::max(need, next_capacity_));
}

PublishBatchRef MessageWriter::open_batch(std::size_t bytes) {
  PublishBatchRef batch(shared_publisher_
                            ? new PublishBatch(std::shared_ptr<Publisher>(shared_publisher_))
                            : new PublishBatch(&publisher_));
  batch->block = Block::make(bytes, kEntryFront);
  batch->first_seq = next_seq_;
  batch->begun_ms = caller_.broker().steady_ms();
  return batch;
}

/// Hands every complete record to its queues. A record still being read moves to a fresh batch.
void MessageWriter::flush_batch() {
  std::string partial;
  if (open_.writing) {
    if (open_.offset == 0) return;
    const Block& block = *batch_->block;
    const auto done = static_cast<std::size_t>(open_.at - (block.data() + open_.offset));
    partial.assign(block.data() + open_.offset, done);
    batch_->block->shrink_to(open_.offset);
  }
  PublishBatchRef batch = std::move(batch_);
  batch_.reset();
  if (batch->count > 0) {
    // A block that stayed mostly empty would pin its slack for as long as a message waits.
    const std::size_t used = batch->block->size();
    next_capacity_ = std::clamp(used * 2, kBlockMin, kBlockMax);
    if (used * 2 < batch->block->capacity()) batch->block = Block::copy_of(batch->block->bytes());
    if (batch->first_seq != 0 || batch->in_tx)
      publisher_.on_dispatched(batch);
    else
      batch->abandon();
    batch->expect();
    for (Target* t : dirty_) {
      t->listed = false;
      batch->queue_types |=
          static_cast<std::uint8_t>(1U << static_cast<unsigned>(t->queue->def().type));
      t->queue->publish(*batch, t->records);
      if (caller_.connection() != nullptr && !caller_.broker().queues().is_home(t->queue->def()))
        caller_.broker().flow().published_to(*caller_.connection(), *t->queue);
      t->records.clear();
    }
    dirty_.clear();
    batch->answered();
  }
  if (open_.writing) {
    const std::size_t whole = MessageView(partial.data()).record_size();
    batch_ = open_batch(std::max(whole, kBlockMax));
    char* at = batch_->block->append(whole);
    std::memcpy(at, partial.data(), partial.size());
    open_.offset = 0;
    open_.at = at + partial.size();
    open_.end = at + whole;
  }
}

}  // namespace warren::broker
