#include "node/queues/stream/stream_readers.h"

#include <algorithm>
#include <utility>

namespace warren::broker {

namespace {

constexpr std::size_t kCacheBytes = 8 << 20;
constexpr std::size_t kShareBytes = 64 << 10;  // for one reader before the next gets its turn
constexpr std::size_t kMessageCost = 256;      // the minimum cost of a delivery

}  // namespace

StreamReaders::StreamReaders(std::string_view stream_name, const StreamIndex& index,
                             MemoryBudget& memory, QueueCounters& counters,
                             ChunkCache::ReadEntry read_entry)
    : stream_name_(stream_name),
      index_(index),
      counters_(counters),
      cache_(kCacheBytes, memory, std::move(read_entry), readers_) {}

/// Opens the chunk with the reader's next message. Returns false if that chunk does not exist yet
/// or is still being read from the log.
bool StreamReaders::open_next(StreamReader& reader) {
  for (;;) {
    LogIndex entry = reader.entry != 0 ? reader.entry : index_.following(reader.through);
    if (entry == 0 || entry > committed_) return false;
    entry = std::max(entry, index_.first_entry());  // retention may have dropped the entry
    const CachedChunk* chunk = cache_.find(entry);
    reader.old = !cache_.is_new(entry);
    if (chunk == nullptr) {
      reader.entry = entry;
      reader.missed_at = reader.wanted;
      cache_.request(entry, index_, committed_);
      return false;
    }
    reader.entry = 0;
    reader.through = entry;
    if (chunk->end() <= reader.wanted || chunk->ms < reader.since) continue;
    reader.since = 0;
    const bool whole = reader.spec.stream_protocol && !reader.spec.again;
    reader.walk = {*chunk, whole ? chunk->first : std::max(chunk->first, reader.wanted), entry};
    reader.spec.again |= reader.spec.stream_protocol;  // it now continues at `wanted`
    return true;
  }
}

/// A reader that has not had its turn keeps the chunk that was read for it.
void StreamReaders::end_turn(bool has_served) {
  for (auto& [holder, reader] : readers_) {
    if (!reader.is_owed_message()) continue;
    if (!has_served || !reader.wants())
      reader.missed_at = 0;
    else if (reader.walk.at_end() && cache_.find(reader.entry) != nullptr)
      open_next(reader);
  }
  cache_.end_turn();
}

bool StreamReaders::on_read(LogIndex entry, BlockRef block, const Result<void>& result) {
  if (!cache_.take_request(entry)) return false;
  const auto chunk = result ? decode_for_reader(block->bytes()) : Result<Chunk>(result.error());
  // Retention may have dropped it meanwhile.
  has_failed_ |= !chunk && entry >= index_.first_entry();
  if (chunk)
    cache_.read(entry, {chunk->first, chunk->count, chunk->ms, std::move(block),
                        static_cast<std::uint32_t>(chunk->head_bytes)});
  return true;
}

/// Returns the size of the record. Requires: the reader's chunk has messages left.
std::size_t StreamReaders::give_next(StreamReader& reader) {
  Delivery delivery;
  delivery.holder = reader.spec.holder;
  const Position from = reader.walk.next();
  const bool chunks = reader.spec.stream_protocol;
  const bool selected = chunks ? reader.walk.take_chunk(reader.filter, delivery)
                               : reader.walk.take_message(reader.filter, stream_name_, delivery);
  if (const std::size_t size = delivery.message.record_size();
      selected && size >= ConsumerSink::kSmallBytes &&
      !reader.sink->has_memory_for(size, delivery.block->get())) {
    reader.wanted = from;  // The chunk is opened again when the sink has memory.
    reader.entry = reader.through;
    reader.walk = {};
    return 0;
  }
  reader.wanted = reader.walk.next();
  if (!selected) return delivery.message.record_size();
  // A reader of chunks learns how far the newest committed chunk is beyond this one's end.
  if (chunks && index_.last_first() > delivery.position)
    delivery.delivery_count = static_cast<std::uint32_t>(
        std::min<Position>(index_.last_first() - delivery.position, UINT32_MAX));
  if (!reader.spec.no_ack) reader.held.add(held_at(delivery.position));
  (reader.spec.no_ack ? counters_.deliver_no_ack : counters_.deliver) += reader.wanted - from;
  reader.sink->deliver(delivery);
  return delivery.message.record_size();
}

/// Delivers while the reader has room, its next message is cached, and its share lasts.
StreamReaders::Step StreamReaders::serve_one(StreamReader& reader) {
  std::size_t share = kShareBytes;
  while (reader.wants()) {
    if (reader.walk.at_end() && (has_failed_ || !open_next(reader))) return Step::waits;
    if (reader.old && !budget_.has_old()) return Step::waits;
    std::size_t cost = give_next(reader) + kMessageCost;
    cost += reader.walk.take_inflated_bytes();
    if (reader.walk.at_end()) reader.walk = {};
    budget_.spend(cost, reader.old);
    share -= std::min(share, cost);
    if (budget_.turn_used()) return Step::turn_used;
    if (share == 0) return Step::share_used;
  }
  return Step::waits;
}

bool StreamReaders::serve(LogIndex committed) {
  committed_ = committed;
  budget_.begin_turn();
  auto at = readers_.lower_bound(first_);
  bool more = false;
  for (std::size_t left = readers_.size(); left > 0; --left, ++at) {
    if (at == readers_.end()) at = readers_.begin();
    const Step step = serve_one(at->second);
    more |= step != Step::waits;
    if (step == Step::turn_used) break;
  }
  first_ = at == readers_.end() ? 0 : at->first + 1;
  LogIndex passed = committed_;
  for (const auto& [holder, reader] : readers_)
    passed = std::min(passed, reader.entry != 0 ? reader.entry - 1 : reader.through);
  cache_.drop_new_through(passed);
  cache_.mark_used();
  return more;
}

bool StreamReaders::shrink_if_idle() {
  if (cache_.take_used()) return false;
  cache_.give_up_bodies();
  for (auto& [holder, reader] : readers_) reader.held.shrink();
  return true;
}

}  // namespace warren::broker
