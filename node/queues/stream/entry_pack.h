#pragma once
// A pack is one record that holds the entries of Publish frames of the stream protocol, unparsed.
// It takes as many positions as its entries have records. The bytes are described in README.md.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "node/message/message.h"

namespace warren::broker {

struct PublishedEntry {
  std::uint64_t id{0};
  std::optional<std::string_view> filter_value{};
  std::string_view bytes;    ///< as on the wire: a size and a message, or a sub-entry with its head
  std::uint32_t records{1};  ///< 1 for a simple entry
};

inline constexpr std::size_t kPackEntriesMax = 65'535;

/// A view of a pack, which is valid for as long as the record is.
struct EntryPack {
  std::uint32_t records{0};
  std::uint16_t entries{0};
  std::uint32_t crc{0};    ///< zlib's CRC-32 of `data`
  bool unfiltered{false};  ///< some entry has no filter value
  bool any_value{false};   ///< the filter values were too many to be listed
  std::string_view reference;
  std::string_view ids;     ///< with a reference: the ascending ids, 8 bytes each
  std::string_view values;  ///< the distinct filter values, each behind its 16-bit size
  std::string_view data;    ///< the entries
  /// The stream may store the pack only if it has this publishing id, or a higher one.
  std::optional<std::uint64_t> predecessor;
  /// The stream may store the pack only if its reference has no fence after this wall time.
  std::optional<std::uint64_t> fence_limit;

  std::uint64_t id(std::size_t entry) const;
  /// Whether some entry may have one of the sorted values. An empty list selects every pack.
  bool passes(const std::vector<std::string>& wanted, bool match_unfiltered) const;
};

bool is_pack(const MessageView& record);
/// Returns nothing if the record is not a well-formed pack.
std::optional<EntryPack> read_pack(const MessageView& record);
/// Returns a block with one pack. Requires: 1 to kPackEntriesMax entries, whose ids ascend if there
/// is a reference; the reference has at most kMaxNameBytes.
BlockRef make_pack(std::string_view reference, std::span<const PublishedEntry> entries, Millis ms,
                   std::optional<std::uint64_t> predecessor = std::nullopt,
                   std::optional<std::uint64_t> fence_limit = std::nullopt);
/// Returns a block with one pack without a reference or filter values. Requires: the parts of
/// `data` together have `count` entries of one record each, and the checksum `crc`.
BlockRef pack_of_simple_entries(std::span<const std::string_view> data, std::uint16_t count,
                                std::uint32_t crc, Millis ms);
/// Returns a block with a pack of the entries whose ids are above `stored`; null if there are none.
/// Requires: the pack has a reference.
BlockRef pack_above(const EntryPack& pack, std::uint64_t stored, Millis ms);
/// Returns a block with the pack without those entries that lie within its first `skip` records.
/// Requires: skip < pack.records.
BlockRef pack_after(const EntryPack& pack, std::uint64_t skip, Millis ms);
/// Returns a block with a pack of entries whose filter values are unknown. It passes every filter.
BlockRef make_unlisted_pack(std::string_view data, std::uint16_t entries, std::uint32_t records,
                            Millis ms);
/// Returns the pack of this block without its predecessor. It is the same block if there is none.
BlockRef without_predecessor(const BlockRef& block);
/// Returns the pack of this block with this fence limit. It is the same block if it has that limit.
BlockRef with_fence_limit(const BlockRef& block, std::uint64_t limit);

/// One entry of a pack's data.
struct PackedEntry {
  std::uint32_t records{1};
  bool batch{false};  ///< a sub-entry, whose content consists of simple entries
  std::uint8_t compression{0};
  std::uint32_t plain_size{0};
  std::string_view content;
};
/// Removes the first entry from `data`. Returns nothing if `data` does not begin with a whole one.
std::optional<PackedEntry> take_entry(std::string_view& data);

/// Returns a block with one record that has only a body and a native section.
BlockRef make_carrier(NativeFormat format, std::string_view section, std::string_view body,
                      Millis ms);
BlockRef make_carrier(NativeFormat format, std::string_view section,
                      std::span<const std::string_view> body, Millis ms);

}  // namespace warren::broker
