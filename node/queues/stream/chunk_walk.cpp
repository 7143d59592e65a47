#include "node/queues/stream/chunk_walk.h"

#include <algorithm>

#include "node/queues/stream/stream_requests.h"

namespace warren::broker {

ChunkPart take_whole(const char* first, std::uint64_t count, const StreamFilter& filter) {
  if (const MessageView record(first); is_pack(record)) {
    const auto pack = read_pack(record);
    return {record.record(), pack && pack->passes(filter.values, filter.match_unfiltered)};
  }
  const char* at = first;
  bool is_selected = false;
  for (; count != 0; --count, at += MessageView(at).record_size())
    is_selected = is_selected || filter.passes(MessageView(at).props());
  return {{first, at}, is_selected};
}

ChunkWalk::ChunkWalk(const CachedChunk& chunk, Position from, LogIndex entry)
    : chunk_(chunk),
      entry_(entry),
      next_(from),
      at_(chunk.records()),
      packed_(is_pack(MessageView(at_))) {
  for (Position p = chunk.first; p < from && !packed_; ++p) at_ += MessageView(at_).record_size();
}

void ChunkWalk::note_place(const char* body, Delivery& delivery) const {
  delivery.log_entry = entry_;
  delivery.log_offset = static_cast<std::uint32_t>(body - chunk_.block->data()) - chunk_.from;
}

bool ChunkWalk::take_message(const StreamFilter& filter, std::string_view stream,
                             Delivery& delivery) {
  delivery.position = next_;
  delivery.message = MessageView(at_);
  delivery.block = &chunk_.block;
  if (packed_) [[unlikely]]
    return take_packed_message(filter, stream, delivery);
  ++next_;
  note_place(delivery.message.body().data(), delivery);
  at_ += delivery.message.record_size();
  return filter.passes(delivery.message.props());
}

/// A pack has its filter values as a set, so the filter selects all of its messages or none.
bool ChunkWalk::take_packed_message(const StreamFilter& filter, std::string_view stream,
                                    Delivery& delivery) {
  if (!unpacking_)
    if (const auto pack = read_pack(delivery.message);
        pack && pack->passes(filter.values, filter.match_unfiltered))
      unpacking_ = std::make_unique<PackMessages>(
          *pack, static_cast<std::uint32_t>(next_ - chunk_.first), stream, chunk_.ms);
  auto message = unpacking_ ? unpacking_->take() : PackMessages::Message{};
  if (!message.record) {
    next_ = chunk_.end();
    return false;
  }
  next_ = std::min(next_ + message.positions, chunk_.end());
  made_ = std::move(message.record);
  delivery.message = MessageView(made_->data());
  delivery.block = &made_;
  return true;
}

bool ChunkWalk::take_chunk(const StreamFilter& filter, Delivery& delivery) {
  const Position end = packed_ ? chunk_.end() : std::min(chunk_.end(), next_ + kPackEntriesMax);
  const ChunkPart part = take_whole(at_, end - next_, filter);
  next_ = end;
  delivery.position = end - 1;
  delivery.message = MessageView(at_);
  delivery.block = &chunk_.block;
  note_place(packed_ ? delivery.message.body().data() : at_, delivery);
  if (packed_) return part.is_selected;
  at_ += part.records.size();
  made_ = make_carrier(kWrappedChunk, {}, part.records, chunk_.ms);
  delivery.message = MessageView(made_->data());
  delivery.block = &made_;
  return part.is_selected;
}

}  // namespace warren::broker
