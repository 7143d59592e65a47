// A consumer on the peer, as a queue of this node sees it.

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/queues/pipe/home_side.h"

namespace warren::broker::pipe {

bool HomeConsumer::can_take() const {
  const std::size_t window = side_.allowance() == 0 ? room_ : std::min(room_, side_.allowance());
  return delivered_bytes_ - granted_.freed_bytes < window && delivered_ < granted_.deliveries &&
         !awaits_permit_ && (may_pass_full_link_ || side_.link_has_room(holder_));
}

bool HomeConsumer::has_memory_for(std::size_t bytes, const Block*) {
  if (bytes >= kSmallBytes && std::exchange(may_pass_full_link_, false) &&
      !side_.link_has_room(holder_))
    return false;
  if (side_.allowance() == 0 || bytes <= std::max(side_.allowance(), permit_)) return true;
  awaits_permit_ = true;
  permit_ = 0;
  side_.write_wants(holder_, bytes);
  return false;
}

void HomeConsumer::set_grant(const Grant& grant) {
  granted_ = {grant.deliveries, std::min(grant.freed_bytes, delivered_bytes_)};
  if (grant.permit != 0) permit(grant.permit);
}

void HomeConsumer::permit(std::size_t bytes) {
  permit_ = bytes;
  awaits_permit_ = is_permit_old_ = false;
}

bool HomeConsumer::drop_unused_permit() {
  return std::exchange(is_permit_old_, true) && std::exchange(permit_, 0) != 0;
}

/// All queues share the pipe, so a fault that leaves half an operation in it must end the node.
void HomeConsumer::deliver(const Delivery& delivery) noexcept {
  ++delivered_;
  may_pass_full_link_ = false;
  permit_ = 0;
  delivered_bytes_ += delivery.message.record_size() + kDeliveryCost;
  side_.write_delivery(uid_, holder_, delivery);
}

void HomeConsumer::cancelled() { side_.write_cancelled(holder_); }  // the end of this object

void HomeConsumer::on_notice(std::string_view notice) { side_.write_notice(holder_, notice); }

void HomeConsumer::on_role(RoleNotice notice) { side_.write_role(holder_, notice); }

void HomeConsumer::activated() { side_.write_active(holder_, true); }

void HomeConsumer::deactivated() { side_.write_active(holder_, false); }

// ---- the memory of the peer
// ---------------------------------------------------------------------------

void HomeSide::resume(HolderId holder, const HomeConsumer& consumer) {
  if (auto queue = host_.local_queues().local_queue(consumer.uid())) queue->resume(mapped(holder));
}

/// The answers to gets do not wait for room, and can keep the link full for a long time. Meanwhile
/// the starved consumers take turns in sending one small message each.
void HomeSide::resume_starved() {
  constexpr Millis kBetweenReliefsMs = 100;
  static constexpr Bound<std::size_t> kRelievedAtOnce{"relieved consumers", 128, 1};
  if (starved_.holders.empty() || link_.retained_bytes() < peer_memory_.link_window / 2) {
    starved_.relief_due = 0;
    for (const HolderId holder : std::exchange(starved_.holders, {}))
      if (const auto found = consumers_.find(holder); found != consumers_.end())
        resume(holder, *found->second);
    return;
  }
  const Millis now = host_.pipe_now();
  if (now < starved_.relief_due || std::exchange(starved_.relief_due, now + kBetweenReliefsMs) == 0)
    return;
  for (std::size_t left = std::min<std::size_t>(starved_.holders.size(), kRelievedAtOnce); left > 0;
       --left) {
    const auto next = starved_.holders.upper_bound(starved_.relieved_last);
    starved_.relieved_last =
        starved_.holders.extract(next == starved_.holders.end() ? starved_.holders.begin() : next)
            .value();
    const auto found = consumers_.find(starved_.relieved_last);
    if (found == consumers_.end()) continue;
    found->second->allow_small_message();
    resume(found->first, *found->second);
  }
}

void HomeSide::write_delivery(metadata::QueueUid uid, HolderId holder, const Delivery& delivery) {
  SentRecords& sent = peer_memory_.records;
  const bool is_shared = link_.may_reference(delivery.message.body_size()) &&
                         delivery.block != nullptr && *delivery.block;
  const auto number = is_shared ? sent.find(delivery) : std::nullopt;
  if (!number && is_shared && sent.is_full()) forget_sent_records();
  if (!number) link_.prepare(delivery.message.record_size());
  Out out = op(number ? Op::deliver_again : is_shared ? Op::deliver_kept : Op::deliver);
  out.num(holder);
  put_delivery_head(out, delivery);
  if (number) return out.num(*number);
  link_.append_delivered(uid, delivery);
  if (is_shared) sent.add(delivery);
}

/// The operation joins the last delivery's message, even if that is full.
void HomeSide::forget_sent_records() {
  if (peer_memory_.records.empty()) return;
  peer_memory_.records = {};
  Out(link_.out()).u8(static_cast<std::uint8_t>(Op::forget_kept));
}

void HomeSide::write_wants(HolderId holder, std::size_t bytes) {
  Out out = op(Op::wants);
  out.num(holder);
  out.num(bytes);
}

void HomeSide::write_notice(HolderId holder, std::string_view notice) {
  Out out = op(Op::notice);
  out.num(holder);
  out.text(notice);
}

void HomeSide::write_role(HolderId holder, RoleNotice notice) {
  Out out = op(Op::role);
  out.num(holder);
  out.num(notice.number);
  out.u8(notice.is_active ? 1 : 0);
}

bool HomeSide::on_grant(In& in) {
  const HolderId holder = in.num();
  const Grant grant{in.num(), in.num(), in.num()};
  const auto found = consumers_.find(holder);
  if (!in.ok() || found == consumers_.end()) return in.ok();
  found->second->set_grant(grant);
  if (grant.permit != 0) peer_memory_.permitted.insert(holder);
  resume(holder, *found->second);
  return true;
}

bool HomeSide::on_delivery_limits(In& in) {
  const DeliveryLimits limits{in.num(), in.num()};
  if (!in.ok()) return false;
  const std::uint64_t before = std::exchange(peer_memory_.limits, limits).allowance;
  review_limits();
  if (before == 0 || (limits.allowance != 0 && limits.allowance <= before)) return true;
  for (const auto& [holder, consumer] : consumers_) {
    if (limits.allowance == 0 && consumer->has_permit()) write_wants(holder, 0);
    if (limits.allowance == 0) consumer->permit(0);
    resume(holder, *consumer);
  }
  return true;
}

void HomeSide::review_limits() {
  peer_memory_.link_window = options_.link_window;
  for (const std::uint64_t bytes :
       {peer_memory_.limits.link_bytes, host_.delivery_limits().link_bytes})
    if (bytes != 0)
      peer_memory_.link_window = std::min<std::size_t>(peer_memory_.link_window, bytes);
}

void HomeSide::drop_unused_permits() {
  std::erase_if(peer_memory_.permitted, [this](HolderId holder) {
    const auto found = consumers_.find(holder);
    if (found == consumers_.end()) return true;
    if (found->second->drop_unused_permit()) write_wants(holder, 0);
    return !found->second->has_permit();
  });
}

}  // namespace warren::broker::pipe
