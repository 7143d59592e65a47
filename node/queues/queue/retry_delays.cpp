#include "node/queues/queue/retry_delays.h"

namespace warren::broker {

void RetryDelays::add(Position p, Millis until, unsigned level) {
  if (!waiting_) waiting_ = std::make_unique<Waiting>();
  waiting_->index.push({until, p});
  waiting_->messages[p] = {until, static_cast<std::uint8_t>(level)};
}

bool RetryDelays::wake(Millis now, ReadyIndex& ready) {
  constexpr std::uint32_t kWokenPerPump = 4096;
  auto& [index, messages] = *waiting_;
  for (std::uint32_t n = 0; !index.empty() && index.front().at <= now; ++n) {
    if (n == kWokenPerPump) return false;
    const auto [at, p] = index.pop();
    const auto found = messages.find(p);
    if (found == messages.end() || found->second.until != at) continue;  // purged
    ready.put_back(found->second.level, p);
    messages.erase(found);
  }
  if (index.empty()) waiting_.reset();
  return true;
}

void RetryDelays::wake_all(ReadyIndex& ready) {
  if (!waiting_) return;
  for (const auto& [position, message] : waiting_->messages)
    ready.put_back(message.level, position);
  waiting_.reset();
}

std::size_t RetryDelays::memory_bytes() const {
  if (!waiting_) return 0;
  return sizeof(Waiting) + waiting_->index.memory_bytes() + size() * 8 * sizeof(void*);
}

}  // namespace warren::broker
