// The announcements of the queues that this node leads, and the attachments that answer them.
#include <utility>

#include "base/bound.h"
#include "node/queues/pipe/home_side.h"

namespace warren::broker::pipe {

/// The next part goes when the peer has taken the last one. The peer asks for the queues that it
/// needs sooner.
void HomeSide::announce_some() {
  static constexpr Bound<std::size_t> kAtOnce{"announced leaders", 1'024, 1};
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

void HomeSide::tell_fault(metadata::QueueUid uid, const FaultNotice& notice) {
  Out out = op(Op::fault);
  out.num(uid);
  out.num(static_cast<std::uint64_t>(notice.state));
  out.num(notice.term);
  out.num(static_cast<std::uint64_t>(notice.wall_ms));
  out.text(notice.cause);
}

bool HomeSide::on_report(In& in) {
  const metadata::QueueUid uid = in.num();
  const std::uint64_t term = in.num();
  Attachment attachment = take_report(in);
  attachment.incarnation = incarnation_;
  Subscribers& subscribers = attachment.subscribers;
  if (!in.ok()) return false;
  if (subscribers.active != 0) subscribers.active = mapped(subscribers.active);
  for (Holding& holding : attachment.holdings) {
    if (holding.holder >> kHolderBits != 0) return false;
    // An acknowledgement stays valid if the session ends.
    if (!holding.is_acknowledged()) holding.holder = mapped(holding.holder);
  }
  if (!attachment.holdings.empty() || subscribers.count != 0 || subscribers.is_draining)
    used_.insert(uid);
  host_.local_queues().on_attach(peer_, uid, term, std::move(attachment));
  return true;
}

}  // namespace warren::broker::pipe
