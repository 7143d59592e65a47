#include "cluster/replica/snapshots/snapshot_offer.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace warren::replica {

using raft::Index;

namespace {

/// Other pieces begin with the tag of a row or of an entry.
constexpr char kOfferTag = 'o';

/// Returns an index up to which all entries from `first` on are live. Requires: `first` is live.
Index end_of_live_run(const LiveEntries& live, Index first) {
  if (first >= live.from && first <= live.to) return live.to;
  Index length = 1;
  while (live.set && live.set->count(first, first + 2 * length - 1) == 2 * length) length *= 2;
  return first + length - 1;
}

}  // namespace

bool is_offer(std::string_view piece) { return piece.starts_with(kOfferTag); }

std::string encode_offer(SnapshotOffer offer) {
  std::string piece(1, kOfferTag);
  ByteWriter out(piece);
  out.u64(offer.index);
  out.u64(offer.term);
  out.u32(offer.checksum);
  if (offer.index == kUnknownEnd) return piece;
  for (const auto& [number, row] : offer.omitted.changed_rows()) {
    if (!row) continue;
    out.u64(number);
    out.str32(*row);
  }
  return piece;
}

std::optional<SnapshotOffer> decode_offer(std::string_view piece) {
  if (!is_offer(piece)) return std::nullopt;
  ByteReader in(piece.substr(1));
  SnapshotOffer offer{in.u64(), in.u64(), in.u32()};
  while (in.ok() && !in.at_end()) {
    const std::uint64_t number = in.u64();
    if (!offer.omitted.restore(number, in.str32())) return std::nullopt;
  }
  if (!in.ok() || offer.index == 0) return std::nullopt;
  if (offer.index != kUnknownEnd && offer.omitted.last() != offer.index) return std::nullopt;
  return offer;
}

Result<SnapshotPiece> read_offer(const storage::Store& store, storage::GroupUid uid, Index bare_to,
                                 const LiveEntries& live, Index held_to) {
  SnapshotOffer offer;
  if (held_to != kUnknownEnd) {
    for (Index at = live.next(1); at != 0 && at <= held_to; at = live.next(offer.index + 1)) {
      offer.index = std::min(end_of_live_run(live, at), held_to);
      offer.omitted.add(at, offer.index + 1 - at);
    }
    const auto entry = read_entry(store, uid, offer.index, bare_to);
    if (!entry && entry.error().code != Errc::corruption) return entry.error();
    if (!entry) return SnapshotPiece{{}, {}, offer.index};
    offer.term = entry->term;
    offer.checksum = crc32c(0, entry->body.bytes);
  }
  return SnapshotPiece{raft::Slice::of(encode_offer(std::move(offer))), position_of_first_row()};
}

bool has_omitted_entries(const storage::Store& store, const GroupRecord& record,
                         const LiveEntries& live, const SnapshotOffer& offer) {
  // A copy that went on by itself may have consumed messages that the leader still has.
  for (Index at = offer.omitted.next(1); at != 0 && at <= record.base.index;
       at = offer.omitted.next(end_of_live_run(live, at) + 1))
    if (live.next(at) != at) return false;
  const auto entry = read_entry(store, record.log_uid, offer.index, record.bare_to);
  return entry && entry->term == offer.term && crc32c(0, entry->body.bytes) == offer.checksum;
}

}  // namespace warren::replica
