#include "node/queues/contents/stream_loader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/raft/types.h"

namespace warren::broker {

StreamLoader::StreamLoader(StreamQueue& stream, LoadRequest request)
    : SliceLoader(std::move(request)), stream_(stream) {}

Result<ContentsStep> StreamLoader::check_queue() {
  if (stream_.over() || stream_.closed_)
    return make_error(Errc::unavailable, "the stream has another leader, or is being deleted");
  if (stream_.follows())
    return make_error(Errc::conflict, "the stream takes part in a migration; finish that first");
  return ContentsStep::done;
}

Position StreamLoader::loaded() { return stream_.taken_.producers.loaded(request_.source); }

Result<void> StreamLoader::check_mirror() {
  if (stream_.next_ != loaded()) return diverged("it has been used for other messages");
  return {};
}

/// A stream's last segment cannot be dropped, so the cut follows the new chunks (see confirm()).
Result<ContentsStep> StreamLoader::follow_removals(ContentsSource&) { return ContentsStep::done; }

void StreamLoader::follow_retention() {
  const Position first = slice().source_first;
  const bool has_later_segment =
      stream_.index_->segments().size() > 1 || stream_.last_ > stream_.durable_;
  if (first <= stream_.index_->first() || !has_later_segment) return;
  stream_.last_ = stream_.log_.append(encode_cut(first), {}, nullptr);
}

/// Stored offsets have a meaning only in a stream whose messages have the source's offsets.
void StreamLoader::load_tracking() {
  if (slice().next != loaded() || stream_.next_ != loaded()) return;
  const auto facts = decode_facts(slice().tracking);
  if (!facts) return;
  const StreamIndex& index = *stream_.index_;
  const auto write = [this](const StoredOffset& number, Tracked what) {
    stream_.last_ = stream_.log_.append(encode_tracking(number, what), {}, nullptr);
  };
  for (const auto& [reference, offset] : facts->offsets)
    if (index.offsets().find(reference) != offset) write({reference, offset}, Tracked::offset);
  for (const auto& [reference, offset] : index.offsets().all())
    if (request_.mirror && !facts->offsets.contains(reference))
      write({reference, std::nullopt}, Tracked::offset);
  if (!facts->sequences.empty()) stream_.keep_references(facts->sequences.size());
  for (const auto& [reference, id] : facts->sequences)
    if (index.sequences().find(reference) < id) write({reference, id}, Tracked::sequence);
}

/// Retention never drops the last segment, so a new segment also exposes the one before it.
bool StreamLoader::would_drop_segment(const Chunk& chunk, std::size_t bytes) {
  const StreamRetention& retention = stream_.retention_;
  const auto& segments = stream_.index_->segments();
  stream_bytes_ = std::max<std::uint64_t>(stream_bytes_, stream_.index_->bytes()) + bytes;
  if (segments.empty() || (segments.size() == 1 && !chunk.segment)) return false;
  if (retention.max_length_bytes >= 0 &&
      stream_bytes_ > static_cast<std::uint64_t>(retention.max_length_bytes))
    return true;
  return chunk.segment && retention.max_age_ms >= 0 &&
         stream_.ms_until_too_old(segments.back()) <= 0;
}

Result<std::size_t> StreamLoader::add_record(SliceWalk& walk) {
  const ContentsSlice::Stretch stretch = walk.stretch();
  const Position source_next = stretch.first + stretch.count;
  const MessageView first = walk.message();
  Chunk chunk{stream_.next_ == loaded() ? walk.position() : stream_.next_,
              static_cast<std::uint32_t>(source_next - walk.position()),
              std::max(stream_.newest_.chunk_ms, stretch.wall_ms)};
  // The offsets also show the publishes that a former leader has taken.
  const bool protects = protects_messages(stream_.counters_.publish) ||
                        (request_.protects && stream_.next_ != loaded());
  chunk.segment =
      (!protects && stretch.begins_segment && walk.position() == stretch.first) ||
      (!request_.mirror && stream_.newest_.segment_bytes >=
                               static_cast<std::uint64_t>(stream_.retention_.segment_bytes));
  chunk.origin = Producers::of_load(request_.source, source_next);
  chunk.held_back = chunk.count == 1 && (first.flags() & kHasSource) != 0;
  std::size_t bytes = 0;
  for (std::uint32_t n = 0; n < chunk.count; walk.advance()) {
    n += walk.message().positions();
    bytes += walk.message().record_size();
  }
  std::string head = encode_chunk(chunk);
  if (head.size() + bytes > raft::kMaxBodyBytes)
    return make_error(Errc::unsupported, "a chunk is too large for a stream");
  if (protects && would_drop_segment(chunk, bytes)) return would_remove_messages();

  const BlockRef block = Block::copy_of({first.raw(), bytes}, kEntryFront);
  stream_.last_ = stream_.log_.append(std::move(head), block->bytes(), block);
  (void)stream_.taken_.producers.logged(chunk.origin);
  if (chunk.held_back) stream_.taken_.transfers.note(first);
  // The cache takes every entry after its first new chunk for a new one too.
  if (stream_.readers_.cache().is_new(stream_.last_))
    stream_.readers_.cache().append(stream_.last_, {chunk.first, chunk.count, chunk.ms, block, 0});
  stream_.next_ = chunk.end();
  stream_.newest_.chunk_ms = chunk.ms;
  stream_.newest_.segment_bytes = (chunk.segment ? 0 : stream_.newest_.segment_bytes) + bytes;
  outcome_.added += chunk.count;
  return bytes;
}

void StreamLoader::add_receipt(const codec::TransferReceipt& receipt) {
  if (!stream_.host_.has_lasting_transfers()) return;
  stream_.last_ = stream_.log_.append(encode_stream_receipt(receipt), {}, nullptr);
  stream_.taken_.received.add(receipt);
}

std::uint64_t StreamLoader::confirm(PublishBatch& batch, std::span<const RecordRef> records) {
  const bool follows = request_.mirror && request_.slice && !outcome_.gap;
  if (follows) follow_retention();
  if (request_.slice && !outcome_.gap) load_tracking();
  stream_.answer_at(stream_.last_, batch, records);
  outcome_.published = stream_.counters_.publish;
  outcome_.end = stream_.next_;
  // The index does not have the chunks and the cut of this load yet.
  const Position first = std::max(stream_.index_->first(), follows ? slice().source_first : 1);
  return stream_.next_ - std::min(first, stream_.next_);
}

}  // namespace warren::broker
