#include "node/queues/pipe/delivery_permits.h"

#include <algorithm>
#include <utility>

namespace warren::broker::pipe {

bool DeliveryPermits::tell_limits() {
  const DeliveryLimits limits = host_.delivery_limits();
  if (limits == told_ || !link_.open()) return false;
  told_ = limits;
  if (link_.full()) link_.cut();
  if (link_.out().empty()) host_.want_pipe_turn();
  Out out(link_.out());
  out.u8(static_cast<std::uint8_t>(Op::delivery_limits));
  out.num(limits.link_bytes);
  out.num(limits.allowance);
  return limits.allowance != 0;
}

std::size_t DeliveryPermits::window(std::size_t most) const {
  return told_.allowance == 0 ? most : std::min<std::size_t>(most, told_.allowance);
}

std::size_t DeliveryPermits::grant(Permit& permit, ConsumerSink& sink) {
  if (told_.allowance == 0) permit.wanted = 0;  // the peer has stopped waiting
  if (permit.wanted == 0 || !sink.can_take() || !sink.has_memory_for(permit.wanted, nullptr))
    return 0;
  if (MemoryAccount* account = host_.delivery_account()) permit.charge.set(*account, permit.wanted);
  return std::exchange(permit.wanted, 0);
}

}  // namespace warren::broker::pipe
