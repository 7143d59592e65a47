#include "node/queues/pipe/terms_wire.h"

#include <algorithm>

namespace warren::broker::pipe {
namespace {

enum TermsFlags : std::uint8_t { kHasTransfer = 1 };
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

}  // namespace

void put_terms(Out& out, const PublishTerms& terms) {
  out.u8(terms.transfer ? kHasTransfer : 0);
  if (terms.transfer) put_transfer(out, *terms.transfer);
}

PublishTerms take_terms(In& in) {
  PublishTerms terms;
  const std::uint8_t flags = in.u8();
  if ((flags & kHasTransfer) != 0) terms.transfer = take_transfer(in);
  return terms;
}

}  // namespace warren::broker::pipe
