// The announcements of the queues that this node leads, and the attachments that answer them.
#include <utility>

#include "node/queues/pipe/home_side.h"

namespace warren::broker::pipe {

/// The next part goes when the peer has taken the last one. The peer asks for the queues that it
/// needs sooner.
void HomeSide::announce_some() {
  constexpr std::size_t kAtOnce = 1'024;
  const auto led = host_.local_queues().led(announcing_->told, kAtOnce);
  for (const auto& [uid, term] : led) tell_leads(uid, term);
  announcing_ = led.size() < kAtOnce
                    ? std::nullopt
                    : std::optional(Announcing{led.back().first, link_.next_frame()});
}

void HomeSide::tell_leads(metadata::QueueUid uid, std::uint64_t term) {
  Out out = op(Op::leads);
  out.num(uid);
  out.num(term);
}

void HomeSide::tell_serves(metadata::QueueUid uid, std::uint64_t term) {
  Out out = op(Op::serves);
  out.num(uid);
  out.num(term);
}

bool HomeSide::on_attach(In& in, Op op) {
  const metadata::QueueUid uid = in.num();
  const std::uint64_t term = in.num();
  Attachment attachment;
  attachment.incarnation = incarnation_;
  attachment.first = in.num();
  attachment.holdings = take_holdings(in);
  Subscribers& subscribers = attachment.subscribers;
  if (op != Op::attach) {
    if (!take_holder(in, subscribers.active)) return false;
    subscribers.count = static_cast<std::uint32_t>(in.num(kPositionsMax));
    subscribers.again = static_cast<std::uint32_t>(in.num(subscribers.count));
    const std::uint8_t flags = in.u8();
    subscribers.ever = (flags & kEverConsumed) != 0;
    subscribers.is_draining = (flags & kIsDraining) != 0;
    attachment.reports_consumers = (flags & kOnlyPublishes) == 0;
  }
  if (op == Op::attach_counted)
    for (Holding& holding : attachment.holdings)
      holding.counts = static_cast<std::uint32_t>(in.num(UINT32_MAX)) - 1U;
  if (!in.ok()) return false;
  if (subscribers.active != 0) subscribers.active = mapped(subscribers.active);
  for (Holding& holding : attachment.holdings) {
    if (holding.holder >> kHolderBits != 0) return false;
    if (holding.holder != 0) holding.holder = mapped(holding.holder);
  }
  if (!attachment.holdings.empty() || subscribers.count != 0) used_.insert(uid);
  host_.local_queues().on_attach(peer_, uid, term, std::move(attachment));
  return true;
}

}  // namespace warren::broker::pipe
