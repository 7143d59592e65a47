// ClientSide: consumers of the peer's queues, and what they hold.
#include "base/bound.h"
#include "node/queues/pipe/client_side.h"

#include <algorithm>
#include <utility>

namespace warren::broker::pipe {

namespace {

/// Positions in one operation; the home node takes no more than kPositionsMax.
constexpr Bound<std::size_t> kPositionsTogether{"positions of a frame", 1 << 16, 1};
static_assert(kPositionsTogether.shipped() <= kPositionsMax);

}  // namespace

void ClientSide::subscribe(const metadata::QueueDef& queue, ConsumerSpec spec, ConsumerSink& sink,
                           std::function<void(QueueError)> done) {
  if (!reachable_) return done(QueueError::home_down);
  const HolderId holder = spec.holder;
  Flow& flow = consumers_.emplace(holder, {queue.uid, &sink});
  const std::uint64_t id =
      request(queue.uid, holder,
              [this, holder, done = std::move(done)](QueueError error, In& in, const BlockRef&) {
                if (error != QueueError::none) consumers_.erase(holder);
                if (const auto found = consumers_.find(holder); found != consumers_.end()) {
                  found->second.awaits_answer = false;
                  if (in.remaining() != 0) found->second.sink->starts_at(in.num());
                }
                done(error);
              });
  Out out = op(Op::subscribe);
  out.num(id);
  out.num(queue.uid);
  put_consumer(out, spec);
  renew_grant(holder, flow, true);
}

void ClientSide::unsubscribe(metadata::QueueUid uid, HolderId holder, std::function<void()> done) {
  const auto found = consumers_.find(holder);
  if (found == consumers_.end()) return done();
  found->second.awaits_answer = found->second.is_leaving = true;
  const std::uint64_t id = request(uid, holder, [this, holder, done = std::move(done)](QueueError, In&, const BlockRef&) {
    consumers_.erase(holder);
    done();
  });
  Out out = op(Op::unsubscribe);
  out.num(id);
  out.num(uid);
  out.num(holder);
}

void ClientSide::resume(HolderId holder) {
  if (const auto found = consumers_.find(holder); found != consumers_.end()) renew_grant(holder, found->second);
}

/// Unless it is urgent, a grant goes only when the home node has used half of the messages or a quarter
/// of the bytes, when the sink has no room left, or with a permit.
void ClientSide::renew_grant(HolderId holder, Flow& flow, bool is_urgent) {
  const std::uint64_t room = flow.sink->room();
  if (room == 0) (void)flow.sink->can_take();  // A sink that has refused resumes when it has room.
  const Grant& last = flow.granted;
  const Grant next{room == ConsumerSink::kNoLimit ? room : flow.deliveries + room,
                   std::max(last.freed_bytes, flow.bytes - std::min<std::uint64_t>(flow.bytes, flow.sink->buffered_bytes())),
                   flow.permit.wanted == 0 ? 0 : permits_.grant(flow.permit, *flow.sink)};
  const std::uint64_t unused = last.deliveries - std::min(last.deliveries, flow.deliveries);
  const std::uint64_t freed = next.freed_bytes - last.freed_bytes;
  const bool is_due = is_urgent ? next.deliveries != last.deliveries || freed != 0
                                : (room == 0 ? unused != 0 : unused <= room / 2) ||
                                      freed >= permits_.window(options_.consumer_window) / 4;
  if (!is_due && next.permit == 0) return;
  Out out = op(Op::grant);
  for (const std::uint64_t number : {holder, next.deliveries, next.freed_bytes, next.permit}) out.num(number);
  flow.granted = next;
}

/// The bytes that were freed since the last grant may be more than a smaller window.
void ClientSide::tell_delivery_limits() {
  if (!reachable_ || !permits_.tell_limits()) return;
  for (auto& [holder, flow] : consumers_) renew_grant(holder, flow, true);
}

bool ClientSide::on_wants(In& in) {
  const auto found = consumers_.find(in.num());
  const std::uint64_t bytes = in.num(UINT32_MAX);
  if (!in.ok() || found == consumers_.end()) return in.ok();
  found->second.permit = {bytes, {}};
  renew_grant(found->first, found->second);
  return true;
}

bool ClientSide::on_deliver(Op op, In& in, const BlockRef& block) {
  const Delivery d = kept_records_.take_delivery(op, in, block);
  if (!in.ok()) return false;
  const auto found = consumers_.find(d.holder);
  if (found == consumers_.end()) return true;  // released; the home node takes it back
  Flow& flow = found->second;
  ++flow.deliveries;
  flow.bytes += d.message.record_size() + kDeliveryCost;
  flow.permit.charge.clear();
  flow.sink->deliver(d);
  renew_grant(d.holder, flow);
  return true;
}

void ClientSide::send_request(metadata::QueueUid uid, HolderId holder, const LeaderRequest& asked, const OnReply& done) {
  if (!reachable_) return done ? done({QueueError::home_down}) : void();
  const std::uint64_t id = !done ? 0 : request(uid, holder, [done](QueueError error, In& in, const BlockRef&) {
    const std::uint8_t flags = in.u8();
    done({error, (flags & 1) != 0, std::string(in.text()), (flags & 2) != 0});
  });
  Out out = op(Op::request);
  out.num(id);
  out.num(uid);
  out.num(holder);
  put_request(out, asked);
}

void ClientSide::settle(metadata::QueueUid uid, HolderId holder, std::span<const Position> positions,
                        Settle how, std::string_view headers) {
  if (!reachable_ || (positions.empty() && how != Settle::interrupted)) return;
  do {
    const auto part = positions.first(std::min<std::size_t>(positions.size(), kPositionsTogether));
    positions = positions.subspan(part.size());
    Out out = op(headers.empty() ? Op::settle : Op::settle_with);
    out.num(uid);
    out.num(holder);
    out.u8(static_cast<std::uint8_t>(how));
    put_positions(out, part);
    if (!headers.empty()) out.text(headers);
  } while (!positions.empty());
}

void ClientSide::release(metadata::QueueUid uid, HolderId holder) {
  consumers_.erase(holder);
  requests_.drop(uid, holder);
  if (!reachable_) return;
  Out out = op(Op::release);
  out.num(uid);
  out.num(holder);
}

}  // namespace warren::broker::pipe
