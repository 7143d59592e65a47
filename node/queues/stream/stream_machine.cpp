#include "node/queues/stream/stream_machine.h"

#include <algorithm>

#include "node/queues/stream/entry_pack.h"
#include "node/queues/stream/follow_index.h"
#include "node/queues/stream/kept_references.h"
#include "node/queues/stream/offset_origin.h"

namespace warren::broker {

void StreamMachine::apply(const replica::Command& command) {
  apply_record(command);
  charge_references();
}

void StreamMachine::charge_references() {
  if (MemoryAccount* account = index_->sequences().account())
    charge_.set(*account, index_->reference_bytes());
}

void StreamMachine::apply_record(const replica::Command& command) {
  raft::Slice body = command.body;
  if (!body.tail.empty()) {
    const auto head = decode_chunk(body.bytes);
    if (!head || head->head_bytes != body.bytes.size()) body = body.joined();
  }
  std::string_view record = body.bytes;
  if (has_offset_origin(record)) {
    const auto sent = decode_offset_origin(record);
    if (!sent) return unreadable_(sent.error());
    index_->add(command.index, {.origin = sent->origin, .refused = sent->refused}, 0);
    record = sent->record;
  }
  const StreamRecord kind = stream_record(record);
  if (kind == StreamRecord::cut) {
    const auto first = decode_cut(record);
    if (!first) return unreadable_(first.error());
    index_->cut(*first);
    return forget_references_without_messages(*index_);
  }
  if (kind == StreamRecord::release) {
    const auto through = decode_release(record);
    if (!through) return unreadable_(through.error());
    return index_->release(std::min(*through, command.index - 1));
  }
  if (kind == StreamRecord::receipt) {
    auto receipt = codec::decode_receipt(record);
    if (!receipt) return unreadable_(receipt.error());
    return index_->add(command.index, {.receipt = std::move(*receipt)}, 0);
  }
  if (kind == StreamRecord::follow) return follow(step_of_follow_record(record), command.index);
  if (kind != StreamRecord::none && kind != StreamRecord::chunk) {
    const auto stored = decode_tracking(record);
    if (!stored) return unreadable_(stored.error());
    return track(kind, stored->reference, stored->offset, command.index, stored->arrived_ms);
  }
  const auto chunk = decode_chunk(record);
  if (!chunk) return unreadable_(chunk.error());
  const std::string_view messages =
      body.tail.empty() ? record.substr(chunk->head_bytes) : body.tail;
  index_->add(command.index, *chunk, messages.size());
  if (const auto listener = listener_.lock(); listener && index_->last_entry() == command.index)
    listener->on_chunk(command.index, *chunk, messages);
  if (!chunk->step.empty()) return follow(chunk->step, command.index);
  if (MessageView::valid(messages))
    if (const auto pack = read_pack(MessageView(messages.data())); pack && !pack->reference.empty())
      track(StreamRecord::sequence, pack->reference, pack->id(pack->entries - 1U), command.index);
  if (!chunk->held_back) return;
  if (!MessageView::valid(messages))
    return unreadable_(make_error(Errc::corruption, "stream log: a message is not whole"));
  index_->came(MessageView(messages.data()));
}

void StreamMachine::follow(std::string_view step, LogIndex entry) {
  const auto decoded = decode_step(step);
  if (!decoded) return unreadable_(make_error(Errc::corruption, "stream log: damaged step"));
  index_->follow().apply(entry, *decoded, *index_);
}

raft::Index StreamMachine::live_from() const {
  const LogIndex first = index_->first_entry();
  const LogIndex from = first == 0 ? kNone : std::max(first, index_->released().value_or(0) + 1);
  const FollowIndex* migrated = index_->find_follow();
  if (migrated == nullptr || migrated->waiting() == 0) return from;
  return std::min(from, migrated->outbox().first_entry());
}

std::shared_ptr<const IndexSet> StreamMachine::live_set() const {
  if (index_->first_entry() == 0 || index_->released().value_or(0) < index_->first_entry())
    return nullptr;
  return std::make_shared<const IndexSet>(index_->chunks());
}

void StreamMachine::track(StreamRecord kind, std::string_view reference,
                          std::optional<std::uint64_t> value, LogIndex entry,
                          std::uint64_t arrived_ms) {
  if (kind == StreamRecord::fence) return void(index_->fences().set(reference, value, entry));
  const bool offset = kind == StreamRecord::offset;
  if (offset && !value && arrived_ms != 0)
    index_->offsets().erasures.set(reference, arrived_ms, entry);
  TrackedNumbers& numbers = offset ? index_->offsets() : index_->sequences();
  const std::size_t count = numbers.set(reference, value, entry, arrived_ms);
  if (count != 0 && dropped_) dropped_(offset ? "stored offsets" : "publishing ids", count);
}

void StreamMachine::checkpoint(replica::RowSink& rows) {
  for (auto& [key, value] : index_->changed_rows()) {
    if (value)
      rows.put(key, std::move(*value));
    else
      rows.erase(key);
  }
  charge_references();
}

Result<void> StreamMachine::restore(const replica::RowSource& rows, raft::Index) {
  MemoryAccount* const account = index_->sequences().account();
  index_ = std::make_shared<StreamIndex>();
  index_->sequences().set_account(account);
  auto read = rows.each(
      [&](std::string_view key, std::string_view value) { return index_->restore(key, value); });
  charge_references();
  return read ? index_->restored() : read;
}

}  // namespace warren::broker
