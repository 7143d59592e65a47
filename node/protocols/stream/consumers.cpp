#include "node/protocols/stream/consumers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "node/broker/memory/object_costs.h"
#include "node/protocols/stream/stream_admin.h"

namespace warren::stream_protocol {
namespace {

using stream_wire::find_property;
using stream_wire::OffsetSpec;

constexpr Millis kUpdateAnswerMs = 60'000;
constexpr Millis kLagRefreshMs = 5'000;
constexpr std::size_t kShownPropertiesMax = 32, kSubscribeBytesMax = 64 << 10;

ReadFrom start_of(const OffsetSpec& spec) {
  switch (spec.type) {
    case OffsetSpec::Type::first: return {ReadFrom::At::first};
    case OffsetSpec::Type::last: return {ReadFrom::At::last};
    case OffsetSpec::Type::offset: return {ReadFrom::At::offset, spec.value};
    case OffsetSpec::Type::timestamp:
      return {ReadFrom::At::time, static_cast<std::int64_t>(spec.value) < 0 ? 0 : spec.value};
    default: return {ReadFrom::At::next};
  }
}

bool is_true_in(const stream_wire::Properties& properties, std::string_view name) {
  const auto* value = find_property(properties, name);
  return value != nullptr && *value == "true";
}

std::uint32_t limited_credit(std::uint64_t credit) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(credit, INT32_MAX));
}

}  // namespace

void Consumers::subscribe() {
  context_.find_stream(access::Permission::read, [this](Code code, const Stream& stream, auto&) {
    stream ? add(stream) : context_.respond(code);
  });
}

void Consumers::add(const Stream& stream) {
  const Command& command = context_.command();
  if (subscriptions_.contains(command.id))
    return context_.respond(Code::subscription_id_already_exists);
  const bool in_group = is_true_in(command.properties, "single-active-consumer");
  const auto* name = find_property(command.properties, "name");
  std::size_t bytes = 0;
  for (const auto& [key, value] : command.properties) bytes += key.size() + value.size();
  if ((in_group && (name == nullptr || name->empty())) || bytes > kSubscribeBytesMax ||
      (name != nullptr && name->size() > kReferenceBytesMax))
    return context_.respond(Code::precondition_failed);
  if (const auto room = check_object_room(context_.session, "consumer", broker::kConsumerCost);
      !room)
    return context_.refuse(room.error());
  Subscription& subscription = subscriptions_[command.id];
  subscription.id = command.id;
  subscription.stream = stream;
  subscription.request = command.correlation;
  subscription.kept_credit = command.credit;
  ReadOptions& options = subscription.options;
  options.from = start_of(command.offset);
  options.match_unfiltered = is_true_in(command.properties, "match-unfiltered");
  // The messages of other protocols may grow when they are converted.
  options.joined_bytes = frame_max_ == 0 ? UINT32_MAX : frame_max_ / 4;
  options.tag = "stream.subid-" + std::to_string(command.id);
  options.connection_name = context_.session.name();
  options.user = context_.session.user();
  options.connection = context_.session.id();
  for (const auto& [key, value] : command.properties) {
    const bool is_filter = key.starts_with("filter.");
    if (is_filter) options.filters.emplace_back(value);
    if (key.size() <= broker::kMaxNameBytes &&
        (subscription.properties.size() < kShownPropertiesMax || key == "name"))
      subscription.properties.set(std::string(key), FieldValue(std::string(value)));
  }
  context_.caller.note_consumers(subscriptions_.size());
  emit_event(subscription, true);
  subscription.active = !in_group;
  in_group ? join_group(subscription, *name) : start_reading(subscription);
  context_.end_command();  // A stream without a leader must not hold up the other streams.
}

void Consumers::start_reading(Subscription& subscription) {
  ChunkReader::Events events;
  events.subscribed = [this, &subscription](broker::QueueError error) {
    started(subscription, error);
  };
  events.chunk = [this, &subscription](const ReadChunk& chunk) { deliver(subscription, chunk); };
  events.ended = [this, &subscription] { started(subscription, broker::QueueError::gone); };
  events.has_output_room = [&session = context_.session] {
    if (session.output_open()) return true;
    session.starve();
    return false;
  };
  events.has_memory_for = [this](std::size_t bytes, const Block* block) {
    return context_.session.has_memory_for(bytes, block);
  };
  context_.session.note_consumer();
  subscription.reader = std::make_unique<ChunkReader>(
      link_to(context_.broker(), subscription.stream), subscription.options,
      subscription.kept_credit, std::move(events));
}

/// Answers Subscribe. After that answer, an error counts as the loss of the stream.
void Consumers::started(Subscription& subscription, broker::QueueError error) {
  const bool failed = error != broker::QueueError::none;
  if (!subscription.request) {
    if (failed) subscription.ended = lost_some_ = true;
    return context_.session.touch();
  }
  if (!failed) return answer(subscription, Code::ok);
  answer(subscription, error == broker::QueueError::gone ? Code::stream_does_not_exist
                                                         : Code::stream_not_available);
  erase(subscription.id);
}

/// Does nothing if Subscribe has been answered.
void Consumers::answer(Subscription& subscription, Code code) {
  const auto correlation = std::exchange(subscription.request, std::nullopt);
  if (!correlation) return;
  FrameWriter frame = FrameWriter::response(Key::subscribe, *correlation, code);
  context_.send(frame);
}

void Consumers::emit_event(const Subscription& subscription, bool created) const {
  context_.broker().events().consumer(context_.session, 0, subscription.options.tag,
                                      subscription.stream->def(), false, created);
}

void Consumers::erase(std::uint8_t id) {
  emit_event(subscriptions_.at(id), false);
  subscriptions_.erase(id);
  context_.caller.note_consumers(subscriptions_.size());
}

void Consumers::unsubscribe() {
  const auto found = subscriptions_.find(context_.command().id);
  if (found == subscriptions_.end()) return context_.respond(Code::subscription_id_does_not_exist);
  answer(found->second, Code::stream_not_available);
  erase(found->first);
  context_.respond(Code::ok);
}

metadata::QueueUid Consumers::stream_of(std::uint8_t id) const {
  const auto found = subscriptions_.find(id);
  return found == subscriptions_.end() ? 0 : found->second.stream->def().uid;
}

metadata::QueueUid Consumers::stream_given_up_by(std::uint32_t correlation) const {
  for (const auto& [id, each] : subscriptions_)
    if (!each.active && each.update && each.update->correlation == correlation)
      return each.stream->def().uid;
  return 0;
}

void Consumers::stop() {
  subscriptions_.clear();
  context_.caller.note_consumers(0);
}

// ---- chunks -------------------------------------------------------------------------------------

void Consumers::credit() {
  const Command& command = context_.command();
  const auto found = subscriptions_.find(command.id);
  if (found == subscriptions_.end())
    return context_.respond(FrameWriter::bare_response(Key::credit)
                                .code(Code::subscription_id_does_not_exist)
                                .u8(command.id));
  if (Subscription& subscription = found->second; subscription.reader)
    subscription.reader->add_credit(command.credit);
  else
    subscription.kept_credit =
        limited_credit(std::uint64_t{subscription.kept_credit} + command.credit);
  context_.end_command();
}

void Consumers::deliver(Subscription& subscription, const ReadChunk& chunk) {
  OutputBuffer& output = context_.session.output();
  stream_wire::write_deliver_head(
      output.reserve(stream_wire::deliver_head_size(deliver_version_)), deliver_version_,
      subscription.id, chunk.committed_chunk_id,
      {chunk.entries, chunk.records, chunk.wall_ms, chunk.epoch, chunk.first_offset, chunk.crc,
       static_cast<std::uint32_t>(chunk.data.size())});
  if (chunk.data.size() < OutputBuffer::kShareFrom)
    output.append(chunk.data);
  else
    output.append_shared(chunk.block, chunk.data);
  served_last_ = subscription.id;
  subscription.consumed += chunk.records;
  subscription.next_offset = chunk.first_offset + chunk.records;
  subscription.newest_offset = std::max(subscription.newest_offset, chunk.committed_chunk_id);
  context_.caller.count_delivery(metadata::QueueType::stream,
                                 &broker::MessageCounts::deliver_no_ack, chunk.records);
  context_.session.touch();
}

/// The subscriptions take turns in being the first, so that a busy one does not starve the others.
void Consumers::resume() {
  auto next = subscriptions_.upper_bound(served_last_);
  for (std::size_t done = 0; done < subscriptions_.size(); ++done, ++next) {
    if (next == subscriptions_.end()) next = subscriptions_.begin();
    if (!context_.session.output_open()) return context_.session.starve();
    if (next->second.reader) next->second.reader->resume();
  }
}

// ---- single active consumers --------------------------------------------------------------------

void Consumers::join_group(Subscription& subscription, std::string_view name) {
  if (const auto* super_stream = find_property(context_.command().properties, "super-stream")) {
    const auto partitions = partitions_of(context_, *super_stream);
    const auto found = std::ranges::find(partitions, subscription.stream->def().name,
                                         &metadata::BindingDef::destination);
    if (found != partitions.end())
      subscription.partition = static_cast<std::int32_t>(found - partitions.begin());
  }
  GroupMember::Events events;
  events.joined = [this, &subscription](broker::QueueError error) { started(subscription, error); };
  events.changed = [this, &subscription](bool active) { change_turn(subscription, active); };
  events.ended = [this, &subscription] { started(subscription, broker::QueueError::gone); };
  subscription.member =
      std::make_unique<GroupMember>(link_to(context_.broker(), subscription.stream), name,
                                    subscription.partition, std::move(events));
}

void Consumers::change_turn(Subscription& subscription, bool active) {
  if (subscription.reader) subscription.kept_credit = limited_credit(subscription.reader->credit());
  subscription.reader.reset();
  subscription.active = active;
  subscription.update = Update{next_correlation_++, context_.broker().steady_ms()};
  context_.send(FrameWriter::command(Key::consumer_update)
                    .u32(subscription.update->correlation)
                    .u8(subscription.id)
                    .u8(active ? 1 : 0));
}

/// The answer to an update that a later one has replaced is ignored.
void Consumers::on_update_answer() {
  const Command& command = context_.command();
  for (auto& [id, subscription] : subscriptions_) {
    if (!subscription.update || subscription.update->correlation != command.correlation) continue;
    subscription.update.reset();
    if (!subscription.active) {
      subscription.member->stepped_down();
      continue;
    }
    const ReadFrom subscribed = subscription.options.from;
    if (command.offset.type != OffsetSpec::Type::none)
      subscription.options.from = start_of(command.offset);
    start_reading(subscription);
    subscription.options.from = subscribed;
  }
  context_.end_command();
}

// ---- time, and streams that are lost ------------------------------------------------------------

void Consumers::tick(Millis now, bool answers_wait) {
  const bool lag_is_due = now - lag_asked_ms_ >= kLagRefreshMs;
  if (lag_is_due) lag_asked_ms_ = now;
  for (auto& [id, subscription] : subscriptions_) {
    if (subscription.update && answers_wait) subscription.update->sent_ms = now;
    if (subscription.update && now - subscription.update->sent_ms > kUpdateAnswerMs)
      return context_.session.close(broker::CloseReason::by_operator,
                                    "the client did not answer ConsumerUpdate within 60 s");
    if (lag_is_due && subscription.reader && subscription.consumed != 0 &&
        (subscription.reader->credit() == 0 || !context_.session.output_open()))
      ask_for_lag(subscription);
  }
}

/// A subscription that gets no chunks does not learn from them how far the stream has grown.
void Consumers::ask_for_lag(const Subscription& subscription) {
  context_.handle_of(subscription.stream)
      .stats([this, id = subscription.id,
              uid = subscription.stream->def().uid](const Result<StreamFacts>& facts) {
        const auto found = subscriptions_.find(id);
        if (facts && found != subscriptions_.end() && found->second.stream->def().uid == uid)
          found->second.newest_offset = facts->next_offset;
      });
}

void Consumers::find_lost(bool check_permissions, StreamNames& lost) const {
  for (const auto& [id, subscription] : subscriptions_) {
    const broker::QueueEndpoint& stream = *subscription.stream;
    if (subscription.ended || !context_.exists(stream) ||
        (check_permissions && !context_.still_permits(access::Permission::read, stream)))
      lost.insert(stream.def().name);
  }
}

void Consumers::drop(const StreamNames& lost) {
  lost_some_ = false;
  const auto is_lost = [&](const auto& entry) {
    return lost.contains(entry.second.stream->def().name);
  };
  for (auto& entry : subscriptions_)
    if (is_lost(entry)) {
      answer(entry.second, Code::stream_not_available);
      emit_event(entry.second, false);
    }
  std::erase_if(subscriptions_, is_lost);
  context_.caller.note_consumers(subscriptions_.size());
}

FieldArray Consumers::describe() const {
  const auto number = [](auto value) { return FieldValue(static_cast<std::int64_t>(value)); };
  FieldArray rows;
  for (const auto& [id, each] : subscriptions_) {
    FieldTable row;
    row.set("subscription_id", number(id));
    row.set("stream", FieldValue(each.stream->def().name));
    row.set("messages_consumed", number(each.consumed));
    row.set("offset", number(std::max<std::uint64_t>(each.next_offset, 1) - 1));
    row.set("offset_lag",
            number(std::max(each.newest_offset, each.next_offset) - each.next_offset));
    row.set("credits", number(each.reader ? each.reader->credit() : each.kept_credit));
    row.set("active", FieldValue(each.active));
    row.set("activity_status", FieldValue(!each.member  ? "up"
                                          : each.active ? "single_active"
                                                        : "waiting"));
    row.set("partition_index", number(each.partition));
    row.set("properties", FieldValue(each.properties));
    rows.emplace_back(std::move(row));
  }
  return rows;
}

}  // namespace warren::stream_protocol
