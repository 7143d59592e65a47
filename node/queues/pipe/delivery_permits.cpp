#include "node/queues/pipe/delivery_permits.h"

#include <algorithm>
#include <utility>

namespace warren::broker::pipe {

void DeliveryPermits::send(Op op, std::uint64_t first, std::uint64_t second) {
  if (link_.full()) link_.cut();
  if (link_.out().empty()) host_.want_pipe_turn();
  Out out(link_.out());
  out.u8(static_cast<std::uint8_t>(op));
  out.num(first);
  out.num(second);
}

bool DeliveryPermits::tell_limits() {
  const DeliveryLimits limits = host_.delivery_limits();
  if (limits == told_ || !link_.takes_version(6)) return false;
  told_ = limits;
  send(Op::delivery_limits, limits.link_bytes, limits.allowance);
  return limits.allowance != 0;
}

std::size_t DeliveryPermits::window(std::size_t most) const {
  return told_.allowance == 0 ? most : std::min<std::size_t>(most, told_.allowance);
}

void DeliveryPermits::grant(Permit& permit, HolderId holder, ConsumerSink& sink) {
  if (told_.allowance == 0) permit.wanted = 0;  // the peer has stopped waiting
  if (permit.wanted == 0 || !sink.can_take() || !sink.has_memory_for(permit.wanted, nullptr))
    return;
  if (MemoryAccount* account = host_.delivery_account()) permit.charge.set(*account, permit.wanted);
  send(Op::permit, holder, std::exchange(permit.wanted, 0));
}

}  // namespace warren::broker::pipe
