#include "node/queues/logs/lost_messages.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/varint.h"
#include "node/message/message.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/stream/follow_index.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::queue_logs {

namespace {

bool record_is(std::string_view record, broker::codec::Kind kind) {
  return record.size() >= 2 && record[1] == static_cast<char>(kind);
}

std::optional<broker::Chunk> chunk_at(raft::Index entry, const broker::FetchEntry& fetch) {
  const auto record = fetch(entry);
  if (!record) return std::nullopt;
  const auto chunk = broker::decode_chunk(record->bytes);
  return chunk && !chunk->in_outbox ? std::optional(*chunk) : std::nullopt;
}

/// The messages of an outbox have no offsets by which they could be counted.
bool touches_outbox(const broker::StreamIndex& stream, raft::Index first, raft::Index last) {
  const broker::FollowIndex* follow = stream.find_follow();
  if (follow == nullptr || follow->waiting() == 0) return false;
  const raft::Index entry = follow->outbox().following(first - 1);
  return entry != 0 && entry <= last;
}

}  // namespace

std::vector<LostMessages> lost_in_queue(const broker::Ledger& ledger,
                                        std::span<const raft::Index> entries) {
  std::vector<LostMessages> lost;
  const broker::RunTable& runs = ledger.runs();
  // The pieces of a large record precede the entry that its run names.
  const std::vector<raft::Index> live = ledger.live_indexes();
  std::vector<raft::Index> records;
  for (const raft::Index entry : entries)
    if (const auto at = std::ranges::lower_bound(live, entry); at != live.end())
      records.push_back(*at);
  std::uint64_t before = 0;
  for (std::uint64_t id = runs.front_id(); id < runs.end_id(); ++id) {
    const broker::Run& run = runs.at(id);
    if (run.dead()) continue;
    if (run.logged() && std::ranges::binary_search(records, raft::Index{run.index}))
      lost.push_back({run.index, before + 1, std::uint64_t{run.live}});
    before += run.live;
  }
  std::ranges::sort(lost, {}, &LostMessages::entry);
  return lost;
}

std::vector<LostMessages> lost_in_stream(const broker::StreamIndex& stream,
                                         std::span<const raft::Index> entries,
                                         const broker::FetchEntry& fetch) {
  constexpr int kLookBack = 16;  // chunks that an earlier repair has replaced
  std::vector<LostMessages> lost;
  for (std::size_t at = 0; at < entries.size(); ++at) {
    const raft::Index first = entries[at];
    while (at + 1 < entries.size() &&
           entries[at + 1] <= std::max(entries[at] + 1, stream.following(entries[at])))
      ++at;
    std::optional<broker::Position> from;
    if (first <= stream.first_entry()) from = stream.first();
    raft::Index before = stream.chunks().previous(first);
    for (int n = 0; !from && n < kLookBack && before != 0;
         ++n, before = stream.chunks().previous(before))
      if (const auto chunk = chunk_at(before, fetch)) from = chunk->end();
    broker::Position end = stream.next();  // 0: unknown, since positions begin at 1
    if (const raft::Index next = stream.following(entries[at]); next != 0) {
      const auto chunk = chunk_at(next, fetch);
      end = chunk ? chunk->first : 0;
    }
    LostMessages& messages = lost.emplace_back(LostMessages{first});
    if (touches_outbox(stream, first, entries[at])) continue;
    if (from) messages.position = *from - 1;
    if (from && end != 0) messages.count = end - *from;
  }
  return lost;
}

Result<std::uint64_t> live_body_bytes(const broker::Ledger& ledger, const broker::Run& run,
                                      const broker::FetchEntry& fetch) {
  auto record = fetch(run.index);
  if (record) record = broker::whole_record(run.index, std::move(*record), fetch);
  if (!record) return record.error();
  const auto head = broker::codec::decode_enqueue(record->bytes);
  if (!head) return head.error();
  std::string_view rest = record->bytes.substr(head->head_bytes);
  std::uint64_t bytes = 0;
  for (broker::Position at = head->first; at < head->first + head->count; ++at) {
    if (!broker::MessageView::valid(rest))
      return make_error(Errc::corruption, "queue log: a message in an entry is not whole");
    const broker::MessageView message(rest.data());
    if (ledger.recorded().live.contains(at)) bytes += message.body_size();
    rest.remove_prefix(message.record_size());
  }
  return bytes;
}

std::string empty_record(bool stream) {
  return stream ? broker::encode_cut(1) : broker::codec::encode_watermark(0);
}

std::map<raft::Index, std::string> records_around_holes(std::span<const raft::Index> holes,
                                                        raft::Index last, bool stream,
                                                        const broker::FetchEntry& fetch) {
  using broker::codec::Kind;
  std::map<raft::Index, std::string> records;
  for (const raft::Index hole : holes) records[hole] = empty_record(stream);
  if (stream || holes.empty()) return records;
  for (raft::Index index = holes.front() + 1; index <= last; ++index) {
    const auto record = fetch(index);
    if (!record) continue;
    if (record_is(record->bytes, Kind::remove)) {
      if (const auto remove = broker::codec::decode_remove(record->bytes))
        records[index] =
            broker::codec::encode_remove(remove->why, 0, remove->ranges, remove->receipt);
    } else if (record_is(record->bytes, Kind::last_piece)) {
      ByteReader in(record->bytes.substr(2));
      const raft::Index first = index - std::min(index, take_varint(in));
      const auto hole = std::ranges::lower_bound(holes, first);
      if (hole == holes.end() || *hole > index) continue;
      for (raft::Index piece = *hole; piece <= index; ++piece) records[piece] = empty_record(false);
    }
  }
  return records;
}

}  // namespace warren::queue_logs
