#include "node/queues/stream/stream_requests.h"

#include "base/bytes.h"

namespace warren::broker {

std::string encode_offset(const StoredOffset& stored) {
  std::string bytes;
  ByteWriter out(bytes);
  out.str8(stored.reference);
  if (stored.offset) out.u64(*stored.offset);
  if (stored.arrived_ms == 0) return bytes;
  if (!stored.offset) out.u8(0);  // The length tells a time from an offset.
  out.u64(stored.arrived_ms);
  return bytes;
}

std::optional<StoredOffset> decode_offset(std::string_view bytes) {
  ByteReader in(bytes);
  StoredOffset stored{in.str8(), std::nullopt};
  if (in.remaining() == 1 + sizeof stored.arrived_ms) {
    if (in.u8() != 0) return std::nullopt;
  } else if (in.ok() && !in.at_end()) {
    stored.offset = in.u64();
  }
  if (in.ok() && !in.at_end()) {
    stored.arrived_ms = in.u64();
    if (stored.arrived_ms == 0) return std::nullopt;
  }
  if (!in.ok() || !in.at_end()) return std::nullopt;
  return stored;
}

std::string encode_facts(const StreamFacts& facts) {
  std::string bytes;
  ByteWriter out(bytes);
  out.i64(facts.first_chunk_id);
  out.i64(facts.last_chunk_id);
  out.u64(facts.next_offset);
  for (const auto* table : {&facts.offsets, &facts.sequences}) {
    out.u32(static_cast<std::uint32_t>(table->size()));
    for (const auto& [reference, number] : *table) {
      out.str8(reference);
      out.u64(number);
    }
  }
  if (facts.fence_ms == 0 && facts.offset_arrived_ms == 0) return bytes;
  out.u64(facts.fence_ms);
  out.u64(facts.now_ms);
  if (facts.offset_arrived_ms != 0) out.u64(facts.offset_arrived_ms);
  return bytes;
}

std::optional<StreamFacts> decode_facts(std::string_view bytes) {
  ByteReader in(bytes);
  StreamFacts facts;
  facts.first_chunk_id = static_cast<std::int64_t>(in.u64());
  facts.last_chunk_id = static_cast<std::int64_t>(in.u64());
  facts.next_offset = in.u64();
  for (auto* table : {&facts.offsets, &facts.sequences})
    for (std::uint32_t n = in.u32(); n > 0 && in.ok(); --n) {
      const std::string_view reference = in.str8();
      table->emplace(reference, in.u64());
    }
  if (in.ok() && !in.at_end()) {
    facts.fence_ms = in.u64();
    facts.now_ms = in.u64();
  }
  if (in.ok() && !in.at_end()) facts.offset_arrived_ms = in.u64();
  if (!in.ok()) return std::nullopt;
  return facts;
}

}  // namespace warren::broker
