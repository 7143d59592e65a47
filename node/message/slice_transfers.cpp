#include "node/message/slice_transfers.h"

#include <algorithm>

#include "base/bytes.h"

namespace warren::broker {
namespace {

/// Keeps the sums of positions, counts and numbers from overflowing.
constexpr std::uint64_t kCarriedNumberLimit = std::uint64_t{1} << 62;

SliceTransfers::Receipt take_carried_receipt(ByteReader& in) {
  SliceTransfers::Receipt receipt{in.u64(), in.u64()};
  std::uint64_t end = 0;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const SliceTransfers::Numbers range{in.u64(), in.u64()};
    if (range.first < end || range.end <= range.first) in.fail();
    end = receipt.numbers.emplace_back(range).end;
  }
  if (receipt.tenure == 0 || receipt.numbers.empty()) in.fail();
  return receipt;
}

}  // namespace

const SliceTransfers::Decision* SliceTransfers::find(std::uint64_t position) const {
  const auto found = std::ranges::upper_bound(decisions, position, {}, &Decision::end);
  return found != decisions.end() && found->position <= position ? &*found : nullptr;
}

void SliceTransfers::add(const Decision& decision) {
  Decision* const last = decisions.empty() ? nullptr : &decisions.back();
  if (last != nullptr && last->end() == decision.position && last->tenure == decision.tenure &&
      last->number + last->count == decision.number && last->cause == decision.cause)
    last->count += decision.count;
  else
    decisions.push_back(decision);
}

std::string SliceTransfers::encode() const {
  std::string bytes;
  ByteWriter out(bytes);
  out.u32(static_cast<std::uint32_t>(decisions.size()));
  for (const Decision& one : decisions) {
    for (const std::uint64_t field : {one.position, one.count, one.tenure, one.number})
      out.u64(field);
    out.u8(static_cast<std::uint8_t>(one.cause));
  }
  out.u32(static_cast<std::uint32_t>(receipts.size()));
  for (const Receipt& receipt : receipts) {
    out.u64(receipt.source);
    out.u64(receipt.tenure);
    out.u32(static_cast<std::uint32_t>(receipt.numbers.size()));
    for (const Numbers& range : receipt.numbers) {
      out.u64(range.first);
      out.u64(range.end);
    }
  }
  return bytes;
}

std::optional<SliceTransfers> SliceTransfers::decode(std::string_view bytes) {
  ByteReader in(bytes);
  SliceTransfers all;
  std::uint64_t end = 1;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const Decision one{in.u64(), in.u64(), in.u64(), in.u64(),
                       static_cast<Decision::Cause>(in.u8())};
    if (one.position < end || one.count == 0 || one.tenure == 0 ||
        std::max({one.position, one.count, one.number}) >= kCarriedNumberLimit ||
        one.cause > Decision::Cause::dropped)
      in.fail();
    end = all.decisions.emplace_back(one).end();
  }
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    all.receipts.push_back(take_carried_receipt(in));
  if (!in.ok() || !in.at_end() || all.empty()) return std::nullopt;
  return all;
}

}  // namespace warren::broker
