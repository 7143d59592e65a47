#include "node/queues/stream/entry_pack.h"

#include <algorithm>
#include <cstring>
#include <functional>

#include "base/bytes.h"
#include "base/plumbing/crc32.h"

namespace warren::broker {

namespace {

constexpr std::string_view kPackProperties("\0\0", 2);
/// A pack with longer or more filter values than this passes every filter.
constexpr std::size_t kPackValuesBytes = 2048, kPackValuesMax = 128;
enum PackFlags : std::uint8_t {
  kPackUnfiltered = 1,
  kPackAnyValue = 2,
  kPackPredecessor = 4,
  kPackFenceLimit = 8,
};

std::string section_of(const EntryPack& pack) {
  std::string section(sizeof pack.records, '\0');
  std::memcpy(section.data(), &pack.records, sizeof pack.records);  // for MessageView::positions
  ByteWriter out(section);
  out.u16(pack.entries);
  out.u32(pack.crc);
  out.u8(static_cast<std::uint8_t>(
      (pack.unfiltered ? kPackUnfiltered : 0) | (pack.any_value ? kPackAnyValue : 0) |
      (pack.predecessor ? kPackPredecessor : 0) | (pack.fence_limit ? kPackFenceLimit : 0)));
  out.str8(pack.reference);
  out.bytes(pack.ids);
  out.bytes(pack.values);
  if (pack.fence_limit) out.u64(*pack.fence_limit);
  if (pack.predecessor) out.u64(*pack.predecessor);
  return section;
}

/// Returns a block with the front of a record, and the place of its body.
std::pair<BlockRef, char*> begin_carrier(std::size_t section, std::size_t body, Millis ms) {
  BlockRef block = Block::make(
      record_bytes(0, 0, kPackProperties.size(), body) + NativeSection::kFront + section,
      kEntryFront);
  RecordHeader header{};
  header.body_size = static_cast<std::uint32_t>(body);
  header.flags = kPersistent;
  header.timestamp_ms = static_cast<std::uint64_t>(ms);
  header.expiration_ms = kNoExpiration;
  char* const place = append_record(*block, header, "", "", kPackProperties);
  return {std::move(block), place};
}

/// Returns the distinct filter values, and sets the pack's flags.
std::string distinct_values(std::span<const PublishedEntry> entries, EntryPack& pack) {
  std::vector<std::string_view> seen;
  std::string values;
  for (const PublishedEntry& entry : entries) {
    pack.unfiltered |= !entry.filter_value;
    if (!entry.filter_value || pack.any_value) continue;
    const std::string_view value = *entry.filter_value;
    if (std::ranges::find(seen, value) != seen.end()) continue;
    pack.any_value =
        seen.size() == kPackValuesMax || values.size() + value.size() > kPackValuesBytes;
    if (pack.any_value) continue;
    seen.push_back(value);
    ByteWriter(values).u16(static_cast<std::uint16_t>(value.size()));
    values.append(value);
  }
  if (pack.any_value) values.clear();
  return values;
}

}  // namespace

std::uint64_t EntryPack::id(std::size_t entry) const {
  return load_be<std::uint64_t>(ids.data() + entry * sizeof(std::uint64_t));
}

bool EntryPack::passes(const std::vector<std::string>& wanted, bool match_unfiltered) const {
  if (wanted.empty() || any_value || (unfiltered && match_unfiltered)) return true;
  for (ByteReader in(values); in.ok() && !in.at_end();) {
    const std::string_view value = in.bytes(in.u16());
    if (in.ok() && std::binary_search(wanted.begin(), wanted.end(), value, std::less<>()))
      return true;
  }
  return false;
}

bool is_pack(const MessageView& record) {
  return record.has_native() && record.native().format == NativeFormat::stream_entries;
}

std::optional<EntryPack> read_pack(const MessageView& record) {
  if (!is_pack(record)) return std::nullopt;
  ByteReader in(record.native().bytes);
  EntryPack pack;
  (void)in.u32();
  pack.records = record.positions();
  pack.entries = in.u16();
  pack.crc = in.u32();
  const std::uint8_t flags = in.u8();
  pack.unfiltered = (flags & kPackUnfiltered) != 0;
  pack.any_value = (flags & kPackAnyValue) != 0;
  pack.reference = in.str8();
  if (!pack.reference.empty()) pack.ids = in.bytes(pack.entries * sizeof(std::uint64_t));
  const bool has_limit = (flags & kPackFenceLimit) != 0;
  const bool has_predecessor = (flags & kPackPredecessor) != 0;
  const std::size_t behind_values =
      (std::size_t{has_limit} + std::size_t{has_predecessor}) * sizeof(std::uint64_t);
  pack.values = in.bytes(in.remaining() - std::min(in.remaining(), behind_values));
  if (has_limit) pack.fence_limit = in.u64();
  if (has_predecessor) pack.predecessor = in.u64();
  pack.data = record.body();
  if (!in.ok() || pack.entries == 0) return std::nullopt;
  return pack;
}

BlockRef make_pack(std::string_view reference, std::span<const PublishedEntry> entries, Millis ms,
                   std::optional<std::uint64_t> predecessor,
                   std::optional<std::uint64_t> fence_limit) {
  EntryPack pack;
  if (!reference.empty()) {
    pack.predecessor = predecessor;
    pack.fence_limit = fence_limit;
  }
  pack.entries = static_cast<std::uint16_t>(entries.size());
  pack.reference = reference;
  std::string ids(reference.empty() ? 0 : entries.size() * sizeof(std::uint64_t), '\0');
  std::size_t bytes = 0;
  for (std::size_t n = 0; n < entries.size(); ++n) {
    pack.records += entries[n].records;
    bytes += entries[n].bytes.size();
    if (!ids.empty()) store_be(ids.data() + n * sizeof(std::uint64_t), entries[n].id);
  }
  const std::string values = distinct_values(entries, pack);
  pack.ids = ids;
  pack.values = values;
  constexpr std::size_t kFixedBytes = 12;
  const std::size_t id_bytes = ids.size() + (pack.predecessor ? sizeof(std::uint64_t) : 0) +
                               (pack.fence_limit ? sizeof(std::uint64_t) : 0);
  auto [block, body] =
      begin_carrier(kFixedBytes + reference.size() + id_bytes + values.size(), bytes, ms);
  char* at = body;
  for (const PublishedEntry& entry : entries) at += entry.bytes.copy(at, entry.bytes.size());
  pack.crc = crc32_of({body, bytes});
  append_native(*block, block->data(), {NativeFormat::stream_entries, section_of(pack)});
  return std::move(block);
}

BlockRef pack_of_simple_entries(std::span<const std::string_view> data, std::uint16_t count,
                                std::uint32_t crc, Millis ms) {
  EntryPack pack;
  pack.records = pack.entries = count;
  pack.unfiltered = true;
  pack.crc = crc;
  return make_carrier(NativeFormat::stream_entries, section_of(pack), data, ms);
}

BlockRef pack_above(const EntryPack& pack, std::uint64_t stored, Millis ms) {
  EntryPack rest = pack;
  while (rest.entries != 0 && rest.id(0) <= stored) {
    const auto entry = take_entry(rest.data);
    if (!entry || entry->records >= rest.records) return nullptr;
    rest.records -= entry->records;
    rest.ids.remove_prefix(sizeof(std::uint64_t));
    --rest.entries;
  }
  if (rest.entries == 0) return nullptr;
  rest.crc = crc32_of(rest.data);
  return make_carrier(NativeFormat::stream_entries, section_of(rest), rest.data, ms);
}

BlockRef pack_after(const EntryPack& pack, std::uint64_t skip, Millis ms) {
  EntryPack rest = pack;
  for (std::string_view data = pack.data; rest.entries > 1; rest.data = data) {
    const auto entry = take_entry(data);
    if (!entry || entry->records > skip) break;
    skip -= entry->records;
    rest.records -= entry->records;
    if (!rest.ids.empty()) rest.ids.remove_prefix(sizeof(std::uint64_t));
    --rest.entries;
  }
  rest.crc = crc32_of(rest.data);
  return make_carrier(NativeFormat::stream_entries, section_of(rest), rest.data, ms);
}

BlockRef make_unlisted_pack(std::string_view data, std::uint16_t entries, std::uint32_t records,
                            Millis ms) {
  EntryPack pack;
  pack.records = records;
  pack.entries = entries;
  pack.crc = crc32_of(data);
  pack.any_value = true;
  return make_carrier(NativeFormat::stream_entries, section_of(pack), data, ms);
}

BlockRef without_predecessor(const BlockRef& block) {
  const MessageView record(block->data());
  auto pack = read_pack(record);
  if (!pack || !pack->predecessor) return block;
  pack->predecessor.reset();
  return make_carrier(NativeFormat::stream_entries, section_of(*pack), pack->data,
                      static_cast<Millis>(record.timestamp_ms()));
}

BlockRef with_fence_limit(const BlockRef& block, std::uint64_t limit) {
  const MessageView record(block->data());
  auto pack = read_pack(record);
  if (!pack || pack->fence_limit == limit) return block;
  pack->fence_limit = limit;
  return make_carrier(NativeFormat::stream_entries, section_of(*pack), pack->data,
                      static_cast<Millis>(record.timestamp_ms()));
}

std::optional<PackedEntry> take_entry(std::string_view& data) {
  if (data.empty()) return std::nullopt;
  ByteReader in(data);
  PackedEntry entry;
  entry.batch = (static_cast<std::uint8_t>(data.front()) & 0x80) != 0;
  if (entry.batch) {
    entry.compression = static_cast<std::uint8_t>((in.u8() >> 4) & 7);
    entry.records = in.u16();
    entry.plain_size = in.u32();
  }
  entry.content = in.str32();
  if (!in.ok() || entry.records == 0) return std::nullopt;
  data.remove_prefix(data.size() - in.remaining());
  return entry;
}

BlockRef make_carrier(NativeFormat format, std::string_view section, std::string_view body,
                      Millis ms) {
  return make_carrier(format, section, std::span(&body, 1), ms);
}

BlockRef make_carrier(NativeFormat format, std::string_view section,
                      std::span<const std::string_view> body, Millis ms) {
  std::size_t bytes = 0;
  for (const std::string_view part : body) bytes += part.size();
  auto [block, place] = begin_carrier(section.size(), bytes, ms);
  for (const std::string_view part : body) place += part.copy(place, part.size());
  append_native(*block, block->data(), {format, section});
  return std::move(block);
}

}  // namespace warren::broker
