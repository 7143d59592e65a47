#include "node/queues/pipe/terms_wire.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace warren::broker::pipe {
namespace {

enum TermsFlags : std::uint8_t { kHasTransfer = 1, kHasCommit = 2, kHasTerms = 4 };
enum PieceFlags : std::uint8_t { kPieceDecides = 1, kPieceIsByOperator = 2 };
/// A number stays far below this, so that a range around it cannot wrap.
constexpr std::uint64_t kTransferNumberMax = std::uint64_t{1} << 62;

void put_transfer(Out& out, const Transfer& transfer) {
  for (const std::uint64_t number : {transfer.source, transfer.tenure, transfer.oldest_tenure})
    out.num(number);
  out.num(transfer.finished.size());
  for (const NumberRange& range : transfer.finished) {
    out.num(range.first);
    out.num(range.end - range.first);
  }
  put_positions(out, transfer.numbers);
}

Transfer take_transfer(In& in) {
  Transfer transfer{in.num(), in.num(), in.num()};
  for (std::uint64_t left = in.num(in.remaining()); left > 0 && in.ok(); --left) {
    const std::uint64_t first = in.num(kTransferNumberMax), count = in.num(kTransferNumberMax);
    if (count == 0) in.fail();
    transfer.finished.push_back({first, first + count});
  }
  transfer.numbers = take_positions(in);
  if (transfer.numbers.empty() || std::ranges::max(transfer.numbers) > kTransferNumberMax)
    in.fail();
  return transfer;
}

void put_piece(Out& out, const CommitPiece& piece) {
  out.fixed(piece.commit);
  out.num(piece.index);
  out.u8((piece.decides ? kPieceDecides : 0) | (piece.is_by_operator ? kPieceIsByOperator : 0));
  out.num(piece.heir);
  out.num(piece.settlements.size());
  for (const auto& [holder, how, positions] : piece.settlements) {
    out.num(holder);
    out.num(static_cast<std::uint64_t>(how));
    put_positions(out, positions);
  }
}

CommitPiece take_piece(In& in, HolderId first_holder) {
  CommitPiece piece{in.fixed(), static_cast<std::uint32_t>(in.num(UINT32_MAX))};
  const std::uint8_t flags = in.u8();
  piece.decides = (flags & kPieceDecides) != 0;
  piece.is_by_operator = (flags & kPieceIsByOperator) != 0;
  piece.heir = first_holder + in.num(kHoldersPerSession - 1);
  for (std::uint64_t left = in.num(in.remaining()); left > 0 && in.ok(); --left)
    piece.settlements.push_back(
        {first_holder + in.num(kHoldersPerSession - 1),
         static_cast<Settle>(in.num(static_cast<std::uint64_t>(Settle::failed_reject))),
         take_positions(in)});
  if (piece.commit == 0) in.fail();
  return piece;
}

}  // namespace

void put_terms(Out& out, const PublishBatch& batch) {
  out.num(batch.traits.encode(MessageView(batch.block->data()).timestamp_ms()));
  if (!batch.terms) return out.u8(0);
  const PublishTerms& terms = *batch.terms;
  out.u8(kHasTerms | (terms.transfer ? kHasTransfer : 0) | (terms.commit ? kHasCommit : 0));
  out.num(static_cast<std::uint64_t>(terms.limits));
  if (terms.transfer) put_transfer(out, *terms.transfer);
  if (terms.commit) put_piece(out, *terms.commit);
}

void take_terms(In& in, HolderId first_holder, PublishBatch& batch) {
  using Limits = PublishTerms::Limits;
  batch.traits = PublisherTraits::decode(in.num(UINT32_MAX));
  const std::uint8_t flags = in.u8();
  if ((flags & kHasTerms) == 0) return;
  auto terms = std::make_shared<PublishTerms>();
  terms->limits = static_cast<Limits>(in.num(static_cast<std::uint64_t>(Limits::waived)));
  if ((flags & kHasTransfer) != 0) terms->transfer = take_transfer(in);
  if ((flags & kHasCommit) != 0) terms->commit = take_piece(in, first_holder);
  batch.terms = std::move(terms);
}

}  // namespace warren::broker::pipe
