#include "node/queues/stream/stream_readers.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/stream/joined_chunks.h"

namespace warren::broker {

namespace {

constexpr std::size_t kCacheBytes = 8 << 20;
/// One reader gets this much before the next has its turn.
constexpr Bound<std::size_t> kShareBytes{"share of a reader", 64 << 10, 64};
constexpr std::size_t kMessageCost = 256;  // the minimum cost of a delivery, and of a visit

/// A large record is sent from its block without a copy.
WorkUnits work_of_bytes(std::size_t bytes) {
  return std::min(static_cast<WorkUnits>(bytes / 2), kSliceOfWork);
}

}  // namespace

StreamReaders::StreamReaders(std::string_view stream_name, const StreamIndex& index,
                             MemoryBudget& memory, QueueCounters& counters,
                             ChunkCache::ReadEntry read_entry)
    : stream_name_(stream_name),
      index_(index),
      counters_(counters),
      cache_(kCacheBytes, memory, std::move(read_entry)),
      hints_(index, memory) {}

// ---- the readers --------------------------------------------------------------------------------

ServedReader& StreamReaders::find_or_add(HolderId holder) {
  const auto [at, is_new] = readers_.try_emplace(holder);
  if (is_new) cache_.open_chunks().add(at->second);
  return at->second;
}

void StreamReaders::add(StreamReader reader) {
  ServedReader& added = find_or_add(reader.spec.holder);
  if (added.sink == nullptr) ++subscribed_;
  if (!added.held.empty()) reader.held = std::move(added.held);
  static_cast<StreamReader&>(added) = std::move(reader);
  line_up(added, &lines_.ready);
}

void StreamReaders::hold(HolderId holder, Position position) {
  HeldRing& held = find_or_add(holder).held;
  held.take(position);
  held.add(held_at(position));
}

std::uint64_t StreamReaders::settle(HolderId holder, std::span<const Position> positions) {
  ServedReader& reader = readers_.at(holder);
  const std::uint64_t before = reader.held.size();
  for (const Position position : positions) reader.held.take(position);
  has_settled_ = true;
  if (!reader.MovedHook::is_linked()) moved_.push_back(reader);
  resume(reader);
  return before - reader.held.size();
}

void StreamReaders::resume(HolderId holder) {
  if (const auto found = readers_.find(holder); found != readers_.end()) resume(found->second);
}

void StreamReaders::resume(ServedReader& reader) {
  if (!reader.LineHook::is_linked()) lines_.ready.push_back(reader);
}

StreamReader StreamReaders::remove(HolderId holder) {
  const auto removed = readers_.extract(holder);
  cache_.open_chunks().remove(removed.mapped());
  StreamReader& reader = removed.mapped();
  if (reader.sink != nullptr) --subscribed_;
  reader.let_go_of_chunk();
  return std::move(reader);
}

void StreamReaders::remove_range(HolderId first, HolderId end) {
  for (auto at = readers_.lower_bound(first); at != readers_.end() && at->first < end;)
    remove((at++)->first);
}

std::vector<HolderId> StreamReaders::take_moved() {
  std::vector<HolderId> holders;
  for (; !moved_.empty(); moved_.pop_front()) holders.push_back(moved_.front().spec.holder);
  return holders;
}

// ---- turns --------------------------------------------------------------------------------------

/// Ends each visit of a reader. Without a line, the reader waits for resume() or settle().
void StreamReaders::line_up(ServedReader& reader, Line* line) {
  reader.LineHook::unlink();
  if (line != nullptr)
    line->push_back(reader);
  else
    reader.missed_at = 0;
  if (!reader.MovedHook::is_linked()) moved_.push_back(reader);
  cache_.open_chunks().recount(reader);
}

/// Opens the chunk with the reader's next message, and returns null. If that chunk does not exist
/// yet or is not in memory, the result is the line in which the reader waits for it.
StreamReaders::Line* StreamReaders::open_next(StreamReader& reader) {
  for (;;) {
    LogIndex entry = reader.entry != 0
                         ? reader.entry
                         : hints_.following(reader.through, reader.filter, last_entry_);
    if (entry != 0)
      entry = std::max(entry, index_.first_entry());  // Retention may have dropped it.
    if (entry == 0 || entry > last_entry_ || has_failed_) return &lines_.at_end;
    const LogIndex probe = reader.search.probe(index_, entry);
    const CachedChunk* chunk = cache_.open(probe);
    reader.old = !cache_.is_new(entry);
    if (chunk == nullptr) {
      reader.entry = entry;
      reader.missed_at = reader.wanted;
      reader.next_run = {cache_.request(probe, index_, probe == entry ? last_entry_ : probe,
                                        readers_.size(), order_of(reader)),
                         entry + 1};
      return &lines_.for_disc[probe];
    }
    const bool is_early = chunk->end() <= reader.wanted || chunk->ms < reader.since;
    if (!reader.search.advances_to(index_, {entry, probe, last_entry_},
                                   is_early && chunk->count != 0))
      continue;
    reader.entry = 0;
    reader.through = probe;
    if (is_early) {
      // A reader that wants only the chunk that it seeks needs no further run.
      reader.next_run.due_at = std::max(reader.next_run.due_at, probe + 2);
      continue;
    }
    if (!reader.filter.values.empty()) hints_.learn(probe, *chunk);
    reader.since = 0;
    const bool whole = reader.spec.stream_protocol && !reader.spec.again;
    reader.walk = {*chunk, whole ? chunk->first : std::max(chunk->first, reader.wanted), entry};
    reader.spec.again |= reader.spec.stream_protocol;  // it now continues at `wanted`
    if (reader.old) request_next_run(reader);
    return nullptr;
  }
}

/// The disc reads the next run while the reader takes the present one.
void StreamReaders::request_next_run(StreamReader& reader) {
  const auto [first, due_at] = reader.next_run;
  if (reader.through >= due_at && reader.through < first && cache_.may_read_ahead(readers_.size()))
    reader.next_run = {cache_.read_ahead(first, index_, last_entry_, order_of(reader)), first};
}

ChunkCache::Following StreamReaders::order_of(const StreamReader& reader) const {
  return [this, &reader](LogIndex entry) {
    return hints_.following(entry, reader.filter, last_entry_);
  };
}

/// A reader keeps the chunk that was read for it, even if its turn comes after the cache drops it.
void StreamReaders::open_loaded() {
  while (!lines_.loaded.empty()) {
    ServedReader& reader = lines_.loaded.front();
    Line* const line = reader.wants() ? open_next(reader) : nullptr;
    line_up(reader, reader.walk.at_end() ? line : &lines_.ready);
  }
}

void StreamReaders::end_turn(bool has_served) {
  if (!has_served) cache_.open_chunks().cancel_owed_messages();
  cache_.end_turn();
}

bool StreamReaders::on_read(LogIndex entry, SplitBytes record, const Result<void>& result) {
  if (!cache_.take_request(entry)) return false;
  if (const auto waiting = lines_.for_disc.extract(entry))
    lines_.loaded.splice(lines_.loaded.end(), waiting.mapped());
  const auto chunk = result ? record.take_head(decode_for_reader) : Result<Chunk>(result.error());
  // Retention may have dropped it meanwhile.
  has_failed_ |= !chunk && entry >= index_.first_entry();
  if (chunk)
    cache_.read(entry, {chunk->first, chunk->count, chunk->ms, record.block, record.offset()});
  return true;
}

/// If the sink has no memory, the reader opens its chunk again later, and goes on at `from`.
bool StreamReaders::has_memory_for(StreamReader& reader, const Delivery& delivery, Position from) {
  const std::size_t size = delivery.message.record_size();
  if (size < ConsumerSink::kSmallBytes || reader.sink->has_memory_for(size, delivery.block->get()))
    return true;
  reader.wanted = from;
  reader.entry = reader.through;
  reader.walk = {};
  return false;
}

/// The delivery covers the positions from `from` up to the one that the reader wants now.
void StreamReaders::hand_over(StreamReader& reader, Delivery& delivery, Position from) {
  delivery.holder = reader.spec.holder;
  // A reader of chunks learns how far the newest committed chunk is beyond this one's end.
  if (reader.spec.stream_protocol && index_.last_first() > delivery.position)
    delivery.delivery_count = static_cast<std::uint32_t>(
        std::min<Position>(index_.last_first() - delivery.position, UINT32_MAX));
  if (!reader.spec.no_ack) reader.held.add(held_at(delivery.position));
  (reader.spec.no_ack ? counters_.deliver_no_ack : counters_.deliver) += reader.wanted - from;
  reader.sink->deliver(delivery);
}

/// Returns the size of the record. Requires: the reader's chunk has messages left.
std::size_t StreamReaders::give_next(StreamReader& reader) {
  if (reader.walk.at_start() && hints_.rules_out(reader.through, reader.filter)) {
    reader.wanted = std::exchange(reader.walk, {}).end();
    return index_.mean_entry_bytes(reader.through);
  }
  if (reader.spec.stream_protocol && reader.walk.at_start())
    if (const auto size = give_joined(reader)) return *size;
  Delivery delivery;
  const Position from = reader.walk.next();
  const bool selected = reader.spec.stream_protocol
                            ? reader.walk.take_chunk(reader.filter, delivery)
                            : reader.walk.take_message(reader.filter, stream_name_, delivery);
  if (selected && !has_memory_for(reader, delivery, from)) return 0;
  reader.wanted = reader.walk.next();
  if (selected) hand_over(reader, delivery, from);
  return delivery.message.record_size();
}

/// As give_next(), for the open chunk together with cached ones that follow it. Returns nothing if
/// that chunk must go alone.
std::optional<std::size_t> StreamReaders::give_joined(StreamReader& reader) {
  const Position from = reader.walk.next();
  const CachedChunk* chunk = cache_.find(reader.through);
  JoinedChunks joined(reader.spec.arguments, reader.filter, index_.next());
  LogIndex last = 0;
  for (LogIndex entry = reader.through; chunk != nullptr && joined.add(*chunk);) {
    if (!reader.filter.values.empty()) hints_.learn(entry, *chunk);
    last = std::exchange(entry, index_.following(entry));
    chunk = entry != 0 && entry <= last_entry_ ? cache_.open(entry) : nullptr;
  }
  if (joined.count() < 2) return std::nullopt;
  const BlockRef record = joined.make_record();
  Delivery delivery;
  delivery.position = joined.end() - 1;
  delivery.message = MessageView(record->data());
  delivery.block = &record;
  if (!has_memory_for(reader, delivery, from)) return 0;
  reader.wanted = joined.end();
  reader.through = last;
  reader.walk = {};
  if (reader.old) request_next_run(reader);
  hand_over(reader, delivery, from);
  return delivery.message.record_size();
}

/// Delivers while the reader has room, its next message is cached, and its share lasts. Returns the
/// line in which the reader waits afterwards.
StreamReaders::Line* StreamReaders::serve_one(StreamReader& reader, TurnBudget& turn) {
  std::size_t share = kShareBytes;
  while (reader.wants()) {
    if (Line* line = reader.walk.at_end() ? open_next(reader) : nullptr) return line;
    if (reader.old && !budget_.has_old()) return &lines_.throttled;
    std::size_t cost = give_next(reader) + kMessageCost;
    cost += reader.walk.take_inflated_bytes();
    if (reader.walk.at_end()) reader.walk = {};
    if (reader.old) budget_.spend(cost);
    turn.pay(work_of_bytes(cost));
    share -= std::min(share, cost);
    if (!turn.has_room() || share == 0) return &lines_.ready;
  }
  return nullptr;
}

bool StreamReaders::serve(LogIndex committed, TurnBudget& turn) {
  const LogIndex last_entry = std::min(committed, index_.last_entry());
  if (std::exchange(last_entry_, last_entry) != last_entry)
    lines_.ready.splice(lines_.ready.end(), lines_.at_end);
  open_loaded();
  const auto may_unthrottle = [this] { return !lines_.throttled.empty() && budget_.has_old(); };
  Line round;
  round.swap(lines_.ready);
  for (; turn.has_room(); turn.pay(work_of_bytes(kMessageCost))) {
    // The two lines alternate, so that neither keeps the other waiting.
    const bool unthrottles = may_unthrottle() && (prefers_throttled_ || round.empty());
    Line& line = unthrottles ? lines_.throttled : round;
    prefers_throttled_ = !unthrottles;
    if (line.empty()) break;
    ServedReader& reader = line.front();
    line_up(reader, serve_one(reader, turn));
  }
  lines_.ready.splice(lines_.ready.begin(), round);
  cache_.drop_new_through(cache_.open_chunks().passed(committed));
  cache_.mark_used();
  return may_unthrottle() || !lines_.ready.empty();
}

bool StreamReaders::shrink_if_idle() {
  hints_.yield_memory();
  if (cache_.take_used()) return false;
  cache_.give_up_bodies();
  if (std::exchange(has_settled_, false))
    for (auto& [holder, reader] : readers_) reader.held.shrink();
  return true;
}

}  // namespace warren::broker
