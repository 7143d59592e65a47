// Publishing: from basic.publish frames to batches in queues, and back to confirms.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "node/protocols/amqp091/channel_publisher.h"
#include "node/broker/dead_letter.h"
#include "node/broker/delivery_headers.h"
#include "node/broker/policies/policy_definition.h"

namespace warren::broker {

using amqp::BasicPublish;
using amqp::ReplyCode;

namespace {

// Large enough to make full log entries and amortise everything per batch; small enough that a
// batch stays in the second-level cache between the reader and the consumers.
constexpr std::size_t kBlockMax = 128 << 10;
constexpr std::size_t kBlockMin = 1024;

/// Does a message ask for more than a majority's discs before it is confirmed?
Result<bool> wants_all_copies(const Broker& broker, std::string_view headers) {
  amqp::RawPair pair;
  while (amqp::take_pair(headers, pair) && pair.name != "x-confirm-after") {
  }
  const std::string_view said = pair.value.payload;
  if (pair.value.tag != 'S' || std::ranges::count(kConfirmClasses, said) == 0)
    return make_error(Errc::invalid_argument, fmt::format("invalid x-confirm-after: one of {} is expected",
                                                          fmt::join(kConfirmClasses, ", ")));
  if (said != "all-disc") return false;
  if (!broker.catalogue().has_flag("replicated_classic_queues"))
    return make_error(Errc::unsupported, "x-confirm-after 'all-disc' needs the feature flag replicated_classic_queues");
  return true;
}

}  // namespace

ChannelPublisher::ChannelPublisher(ChannelCalls& channel, ChannelDeliveries& deliveries)
    : channel_(channel),
      deliveries_(deliveries),
      confirms_(channel),
      transaction_(channel, deliveries, [this](const auto& messages) { publish_kept(messages); }),
      routes_(channel.broker().options().routes_per_channel) {}

void ChannelPublisher::abandon() {
  confirms_.abandon();
  transaction_.abandon();
  if (batch_) batch_->abandon();
}

void ChannelPublisher::on_publish(std::string_view arguments) {
  channel_.begin(BasicPublish::kId, arguments);
  in_record_ = false;
  BasicPublish method;
  if (!channel_.read(arguments, method)) return channel_.end();
  const bool same = method.routing_key == key_ && method.exchange == exchange_;
  if (!same) {
    exchange_.assign(method.exchange);
    key_.assign(method.routing_key);
  }
  mandatory_ = method.mandatory;
  if (method.immediate)
    channel_.error(ReplyCode::not_implemented, "immediate=true", BasicPublish::kId);
  else
    route_ = resolve(exchange_, key_),
    routed_at_ = channel_.broker().route_version(channel_.vhost());
  if (route_ != nullptr && route_->targets.empty()) [[unlikely]]
    look_for_targets();
  channel_.end();
}

void ChannelPublisher::make_room_for_routes() {
  constexpr std::size_t kTargetsMost = 4096;
  if (targets_.size() <= kTargetsMost) return;
  if (batch_) flush_batch();
  routes_.clear();
  targets_.clear();
}

/// A queue or binding may just have been made through another node. Looked up again at most every tenth of
/// a second per route, so that who publishes to nobody does not pay for it each time.
void ChannelPublisher::look_for_targets() {
  const Route& route = *route_;
  if (!route.reply_token.empty() || route.unreachable || &route == &own_route_) return;
  constexpr Millis kEvery = 100;
  const Millis now = channel_.broker().steady_ms();
  if (!channel_.looked_again() && route.empty_at != 0 && now - route.empty_at < kEvery) return;
  if (channel_.look_again()) {
    route_ = nullptr;  // done again when this node is up to date
    return;
  }
  route.empty_at = std::max<Millis>(now, 1);
  route.unsure = channel_.looked_in_vain();
}

/// The cached or fresh route; null after an error was raised.
const ChannelPublisher::Route* ChannelPublisher::resolve(std::string_view exchange,
                                                         std::string_view key) {
  const std::uint64_t version = channel_.broker().route_version(channel_.vhost());
  if (Route* hit = routes_.find(version, exchange, key)) return hit;
  if (!exchange.empty() || !key.starts_with(kReplyToPrefix))
    if (auto allowed = may_publish(channel_.broker(), channel_.asker(), channel_.vhost_name(),
                                   exchange, {&key, 1});
        !allowed) {
      channel_.error(allowed.error(), BasicPublish::kId);
      return nullptr;
    }
  make_room_for_routes();
  if (channel_.vhost().router.depends_on_headers(exchange)) {
    own_route_ = Route{};
    return &own_route_;  // made when the properties are here
  }
  return &routes_.put(version, exchange, key, make_route(exchange, key, {}, {}, {}));
}

ChannelPublisher::Target* ChannelPublisher::target(metadata::QueueUid uid) {
  auto& slot = targets_[uid];
  if (!slot) {
    auto queue = channel_.broker().queues().endpoint(uid);
    if (!queue) {
      targets_.erase(uid);
      return nullptr;
    }
    slot = std::make_unique<Target>();
    slot->queue = std::move(queue);
  } else if (!slot->listed) {
    if (auto queue = channel_.broker().queues().endpoint(uid))
      slot->queue = std::move(queue);  // it may have another way since
  }
  return slot.get();
}

ChannelPublisher::Route ChannelPublisher::make_route(std::string_view exchange,
                                                     std::string_view key,
                                                     std::span<const std::string_view> extra,
                                                     std::string_view headers,
                                                     std::string_view props) {
  Route route;
  if (exchange.empty() && key.starts_with(kReplyToPrefix)) {
    route.reply_token = key;
    return route;
  }
  route.counts = channel_.vhost().exchange_counts(exchange);
  std::vector<metadata::QueueUid> uids;
  const auto routed = channel_.vhost().router.route(exchange, key, extra, headers, uids, props);
  // A message that is held back returns when it would go nowhere at this moment (DLY-7).
  if (std::vector<metadata::QueueUid> now; mandatory_ && routed == routing::Routed::held) {
    channel_.vhost().router.route(exchange, key, extra, headers, now, props, routing::Hold::none);
    if (now.empty()) uids.clear();
  }
  for (const auto uid : uids)
    if (Target* t = target(uid)) {
      if (t->queue->reachable()) {
        route.held = t->queue->def().delays && (route.targets.empty() || route.held);
        route.targets.push_back(t);
      } else {
        route.unreachable = true;
      }
    }
  return route;
}

void ChannelPublisher::on_content_header(std::uint64_t body_size, std::string_view props) {
  if (route_ == nullptr || channel_.closed()) return;
  channel_.begin();
  body_size_ = body_left_ = body_size;
  if (body_size > channel_.broker().options().max_message_size) {
    channel_.error(ReplyCode::precondition_failed,
                   "message size " + std::to_string(body_size) +
                       " is larger than configured max size " +
                       std::to_string(channel_.broker().options().max_message_size),
                   BasicPublish::kId);
  } else if (props == checked_.props || check_properties(props)) {
    begin_record(props);
    if (in_record_ && body_left_ == 0) finish_record();
  }
  channel_.end();
}

/// Scans and validates; remembers the bytes, since most publishers send the same ones again.
bool ChannelPublisher::check_properties(std::string_view props) {
  checked_.props.clear();
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(props, scan)) {
    channel_.error(ReplyCode::syntax_error, "malformed properties", BasicPublish::kId);
    return false;
  }
  if (scan.has(amqp::kFlagUserId)) {
    auto allowed = channel_.broker().access().check_user_id(channel_.session().who(), scan.user_id);
    if (!allowed) {
      channel_.error(ReplyCode::precondition_failed, allowed.error().text, BasicPublish::kId);
      return false;
    }
  }
  checked_.expiration = kNoExpiration;
  if (scan.has(amqp::kFlagExpiration)) {
    auto expiration = amqp::parse_expiration(scan.expiration);
    if (!expiration) {
      channel_.error(ReplyCode::precondition_failed, expiration.error().text, BasicPublish::kId);
      return false;
    }
    checked_.expiration = *expiration;
  }
  checked_.all_copies = false;
  if (scan.has_confirm_after) {
    auto all_copies = wants_all_copies(channel_.broker(), scan.headers);
    if (!all_copies) {
      channel_.error(ReplyCode::precondition_failed, all_copies.error().text, BasicPublish::kId);
      return false;
    }
    checked_.all_copies = *all_copies;
  }
  checked_.props.assign(props);
  amqp::scan_properties(checked_.props, checked_.scan);
  return true;
}

/// Opens the record in the batch's block. Properties that must be changed are changed here.
void ChannelPublisher::begin_record(std::string_view props) {
  const amqp::PropertiesScan& scan = checked_.scan;
  std::string changed;
  if (route_ == &own_route_ || scan.has_extra_keys) [[unlikely]] {
    std::vector<std::string_view> extra;
    if (scan.has_extra_keys) {
      if (auto keys = collect_extra_keys(scan.headers, extra); !keys)
        return channel_.error(ReplyCode::precondition_failed, keys.error().text, BasicPublish::kId);
      if (auto allowed = may_publish(channel_.broker(), channel_.asker(), channel_.vhost_name(),
                                     exchange_, extra);
          !allowed)
        return channel_.error(allowed.error(), BasicPublish::kId);
      if (transaction_.on()) extra_keys_.assign(extra.begin(), extra.end());
    }
    make_room_for_routes();  // the route at hand is made anew just below
    Route made = make_route(exchange_, key_, extra, scan.headers, props);
    own_route_ = std::move(made);
    route_ = &own_route_;
    routed_at_ = channel_.broker().route_version(channel_.vhost());
    if (scan.has_extra_keys) {
      if (auto stripped = route_->held ? std::nullopt : without_bcc(props)) {  // when it is due they are needed
        changed = std::move(*stripped);
        props = changed;
      }
    }
  }
  if (channel_.broker().options().stamp_time || channel_.broker().options().stamp_node)
      [[unlikely]] {
    changed = stamped(props);
    props = changed;
  }
  if (scan.reply_to == kReplyTo) [[unlikely]] {
    if (deliveries_.reply_token().empty())
      return channel_.error(ReplyCode::precondition_failed, "fast reply consumer does not exist",
                            BasicPublish::kId);
    auto properties = amqp::decode_properties(props);
    properties->reply_to = deliveries_.reply_token();
    changed = amqp::encode_properties(*properties);
    props = changed;
  }
  // A large body has a block of its own, which grows with what arrives: its size is only a claim.
  const std::size_t front = record_bytes(exchange_.size(), key_.size(), props.size(), 0);
  const std::size_t need = front + body_size_;
  if (need > kCopiedRecordMax) [[unlikely]]
    for (const Target* t : route_->targets)
      if (const auto& def = t->queue->def(); def.type != metadata::QueueType::classic)
        return channel_.error(
            ReplyCode::precondition_failed,
            fmt::format("message size {} (with properties) is larger than {} queue '{}' takes ({})",
                        need, metadata::queue_type_name(def.type), def.name, kCopiedRecordMax),
            BasicPublish::kId);
  const std::size_t now = need <= kBlockMax ? need : std::max(front, kBlockMax);
  if (!batch_ || batch_->block->room() < now || (need > now && batch_->block->size() > 0))
    new_batch(now);
  RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body_size_);
  header.priority = scan.priority;
  header.flags = static_cast<std::uint8_t>((scan.persistent() ? kPersistent : 0) |
                                           (scan.has_headers ? kHasHeaders : 0) |
                                           (checked_.all_copies ? kAllCopies : 0));
  header.timestamp_ms = static_cast<std::uint64_t>(channel_.broker().wall_ms());
  header.expiration_ms = checked_.expiration;
  record_at_ = static_cast<std::uint32_t>(batch_->block->size());
  body_at_ = append_record(*batch_->block, header, exchange_, key_, props, now - front);
  body_end_ = body_at_ + (now - front);
  in_record_ = true;
}

/// Room for `more` bytes of a body that does not fit yet. Growing fourfold copies a third of it.
void ChannelPublisher::grow_record(std::size_t more) {
  Block& old = *batch_->block;
  const auto done = static_cast<std::size_t>(body_at_ - old.data());
  const std::size_t whole = done + body_left_;
  const std::size_t capacity = std::min(whole, std::max(old.capacity() * 4, done + more));
  BlockRef grown = Block::make(capacity, kEntryFront);
  std::memcpy(grown->append(capacity), old.data(), done);
  batch_->block = std::move(grown);
  body_at_ = batch_->block->data() + done;
  body_end_ = batch_->block->data() + capacity;
}

/// The properties with the time of arrival and this node's name, as configured (PUB-16).
std::string ChannelPublisher::stamped(std::string_view props) const {
  const auto& options = channel_.broker().options();
  auto properties = amqp::decode_properties(props);
  if (!properties) return std::string(props);
  FieldTable headers = properties->headers.value_or(FieldTable{});
  const Millis now = channel_.broker().wall_ms();
  if (options.stamp_time && (*options.stamp_time || !properties->timestamp)) {
    properties->timestamp = static_cast<std::uint64_t>(now) / 1000;
    headers.set("timestamp_in_ms", FieldValue(static_cast<std::int64_t>(now)));
  }
  if (options.stamp_node && (*options.stamp_node || headers.find("x-routed-by") == nullptr))
    headers.set("x-routed-by", FieldValue(options.node_name));
  properties->headers = std::move(headers);
  return amqp::encode_properties(*properties);
}

void ChannelPublisher::new_batch(std::size_t need) {
  if (batch_) {
    flush_batch();
    next_capacity_ = kBlockMax;
  }
  batch_ = open_batch(std::max(need, next_capacity_));
}

void ChannelPublisher::on_content_body(std::string_view bytes) {
  if (!in_record_) return;
  channel_.begin();
  if (bytes.size() > static_cast<std::size_t>(body_end_ - body_at_)) [[unlikely]]
    grow_record(bytes.size());
  std::memcpy(body_at_, bytes.data(), bytes.size());
  body_at_ += bytes.size();
  body_left_ -= bytes.size();
  if (body_left_ == 0) finish_record();
  channel_.end();
}

void ChannelPublisher::finish_record() {
  in_record_ = false;
  channel_.count(&MessageCounts::publish);
  if (confirms_.on()) ++channel_.broker().totals.published_with_confirms;
  channel_.broker().totals.sizes.add(body_size_);
  if (transaction_.on()) [[unlikely]]
    return keep_record();
  if (routed_at_ != channel_.broker().route_version(channel_.vhost())) [[unlikely]]
    leave_out_deleted();
  hand_over(*route_, record_at_);
  confirms_.count_message();
  ++batch_->count;
  if (!confirms_.on() || !route_->targets.empty()) [[likely]]
    return;
  // As RabbitMQ: what goes nowhere is confirmed alone, and before what comes next. Some clients count the acks.
  flush_batch();
  channel_.flush_due = false;
  confirms_.flush();
}

/// Queues that were deleted while the message arrived: it must not count as taken by them.
void ChannelPublisher::leave_out_deleted() {
  Route left = *route_;
  left.targets.clear();
  for (Target* t : route_->targets)
    if (const auto uid = t->queue->def().uid;
        channel_.broker().queues().endpoint(uid) &&
        channel_.broker().queue_deleter().state(uid) == QueueDeleter::State::open)
      left.targets.push_back(t);
  route_ = &(own_route_ = std::move(left));
}

void ChannelPublisher::hand_over(const Route& route, std::uint32_t offset) {
  const RecordRef ref{batch_->count, offset};
  channel_.broker().flow().count_copies(channel_.session().flow, route.targets.size());
  if (route.counts) route.counts->add(route.targets.size());
  for (Target* t : route.targets) {
    if (!t->listed) {
      t->listed = true;
      dirty_.push_back(t);
    }
    t->records.push_back(ref);
  }
  if (channel_.vhost().tracing) [[unlikely]]
    trace_publish(MessageView(batch_->block->data() + offset), route);
  if (route.unreachable) [[unlikely]] batch_->reject(ref.number);
  if (!route.targets.empty()) return;
  const MessageView message(batch_->block->data() + offset);
  if (!route.reply_token.empty()) {
    if (deliver_reply_to(route.reply_token, message)) return;
  }
  if (mandatory_) return return_unroutable(message);
  channel_.count(&MessageCounts::drop_unroutable);
  // The cluster may have a queue for it. Routes that depend on headers are not looked up again.
  if (route.unsure || (route.reply_token.empty() && channel_.broker().env().lacks_majority()))
    batch_->reject(ref.number);
}

void ChannelPublisher::trace_publish(MessageView message, const Route& route) {
  std::vector<std::string> queues;
  for (const Target* t : route.targets)
    if (!t->queue->def().delays) queues.push_back(t->queue->def().name);
  broker::trace_publish(channel_.broker(), channel_.vhost(), channel_.traced(), message, queues);
}

/// False when the requester is known to be gone.
bool ChannelPublisher::deliver_reply_to(const std::string& token, MessageView message) {
  if (ReplySink* requester = channel_.broker().replies().find(token)) {
    requester->deliver_reply(message, batch_->block);
    return true;
  }
  const std::uint64_t member = reply_member(token);
  return member != 0 && member != channel_.broker().options().self &&
         channel_.broker().pipes().reply(member, token, message);
}

void ChannelPublisher::return_unroutable(MessageView message) {
  channel_.count(&MessageCounts::return_unroutable);
  amqp::BasicReturn method;
  method.reply_code = static_cast<std::uint16_t>(ReplyCode::no_route);
  method.reply_text = "NO_ROUTE";
  method.exchange = message.exchange();
  method.routing_key = message.routing_key();
  channel_.reply(method);
  channel_.session().connection().output().content(
      channel_.number(), message.props(), message.body(),
      channel_.session().connection().frame_max(), nullptr);
}

/// Hands every complete record to its queues. A record still being read moves to a fresh batch.
void ChannelPublisher::flush_batch() {
  std::string partial;
  if (in_record_) {
    if (record_at_ == 0) return;
    const Block& block = *batch_->block;
    const auto done = static_cast<std::size_t>(body_at_ - (block.data() + record_at_));
    partial.assign(block.data() + record_at_, done);
    batch_->block->shrink_to(record_at_);
  }
  PublishBatchRef batch = std::move(batch_);
  batch_.reset();
  if (batch->count > 0) {
    // A block that stayed mostly empty would pin its slack for as long as a message waits.
    const std::size_t used = batch->block->size();
    next_capacity_ = std::clamp(used * 2, kBlockMin, kBlockMax);
    if (used * 2 < batch->block->capacity()) batch->block = Block::copy_of(batch->block->bytes());
    // Only who still listens may be told: see abandon().
    if (batch->first_seq != 0)
      confirms_.await(batch);
    else if (batch->in_tx)
      transaction_.await(batch);
    else
      batch->abandon();
    batch->expect();
    for (Target* t : dirty_) {
      t->listed = false;
      batch->queue_types |= static_cast<std::uint8_t>(1U << static_cast<unsigned>(t->queue->def().type));
      t->queue->publish(*batch, t->records);
      if (!channel_.broker().queues().is_home(t->queue->def()))
        channel_.broker().flow().published_to(channel_.session(), *t->queue);
      t->records.clear();
    }
    dirty_.clear();
    batch->answered();
  }
  if (in_record_) {
    const std::size_t whole = MessageView(partial.data()).record_size();
    batch_ = open_batch(std::max(whole, kBlockMax));
    char* at = batch_->block->append(whole);
    std::memcpy(at, partial.data(), partial.size());
    record_at_ = 0;
    body_at_ = at + partial.size();
    body_end_ = at + whole;
  }
}

PublishBatchRef ChannelPublisher::open_batch(std::size_t bytes) {
  PublishBatchRef batch(new PublishBatch(this));
  batch->block = Block::make(bytes, kEntryFront);
  batch->first_seq = confirms_.next();
  batch->begun_ms = channel_.broker().steady_ms();
  return batch;
}

}  // namespace warren::broker
