#include "tests/simulation/keys/key_checker.h"

#include "tests/simulation/world/world.h"

namespace warren::simulation {

void KeyChecker::received(const Receipt& receipt) {
  if (!receipt.may_predate_policy) {
    if (!receipt.may_be_past_grace) check_other_deliveries(receipt);
    check_predecessors(receipt);
  }
  const Delivery delivery{receipt.holder, receipt.position};
  seen_.insert(delivery);
  if (!receipt.may_be_past_grace) held_[delivery] = receipt.key;
}

void KeyChecker::settled(const Holder& holder, Position position, bool removes) {
  held_.erase({holder, position});
  if (removes) finished_.insert(position);
}

void KeyChecker::forfeit(std::uint32_t worker) {
  std::erase_if(held_, [worker](const auto& held) { return held.first.first.first == worker; });
}

void KeyChecker::check_predecessors(const Receipt& receipt) const {
  if (receipt.predecessors.size() >= window_)
    fail("key-window-is-kept", receipt,
         fmt::format("the log still has {} earlier messages, from {} on",
                     receipt.predecessors.size(), receipt.predecessors.front()));
  for (const Position earlier : receipt.predecessors)
    if (!seen_.contains({receipt.holder, earlier}) && !finished_.contains(earlier))
      fail("key-in-order", receipt, fmt::format("it has not received {}", earlier));
}

void KeyChecker::check_other_deliveries(const Receipt& receipt) {
  for (const auto& [delivery, key] : held_)
    if (key == receipt.key && delivery.first != receipt.holder)
      fail("key-has-one-holder", receipt,
           fmt::format("worker {} holds {}", delivery.first.first, delivery.second));
  const Position newest = std::exchange(newest_[receipt.key], receipt.position);
  if (window_ == 1 && newest > receipt.position)
    fail("key-never-goes-back", receipt, fmt::format("{} has been delivered", newest));
}

void KeyChecker::fail(const char* invariant, const Receipt& receipt,
                      const std::string& cause) const {
  throw Violation{invariant,
                  fmt::format("{} with window {}: worker {} gets {} of key {}, although {}", queue_,
                              window_, receipt.holder.first, receipt.position, receipt.key, cause)};
}

}  // namespace warren::simulation
