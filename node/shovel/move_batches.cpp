#include "node/shovel/move_batches.h"

#include <algorithm>
#include <utility>

namespace warren::shovel {

void MoveBatches::add(const Incoming& message, Millis now) {
  if (waiting_.empty()) idle_since_ = now;
  const bool is_large = static_cast<bool>(message.keep);
  waiting_.push_back({message.tag, std::string(message.exchange), std::string(message.routing_key),
                      std::string(message.properties),
                      is_large ? std::string() : std::string(message.body), message.keep,
                      is_large ? message.body : std::string_view(), message.redelivered});
  bytes_ += waiting_.back().bytes();
}

std::size_t MoveBatches::begin(std::uint64_t most, Millis now) {
  if (committing_ != 0 || now < paused_until_) return 0;
  committing_ = std::min<std::uint64_t>({most, limit_, waiting_.size()});
  return committing_;
}

Incoming MoveBatches::at(std::size_t index) const {
  const Message& one = waiting_[index];
  return {one.tag,
          one.exchange,
          one.routing_key,
          one.properties,
          one.keep ? one.large_body : one.small_body,
          one.keep,
          std::nullopt,
          one.redelivered};
}

std::size_t MoveBatches::on_moved(Millis now) {
  for (std::size_t i = 0; i < committing_; ++i) {
    bytes_ -= waiting_.front().bytes();
    waiting_.pop_front();
  }
  in_doubt_ = 0;
  limit_ = std::min(2 * limit_, kBatchMax);
  idle_since_ = now;
  return std::exchange(committing_, 0);
}

bool MoveBatches::on_refused(Millis now) {
  constexpr Millis kPause = 1'000;
  const std::size_t refused = std::exchange(committing_, 0);
  limit_ = std::max<std::size_t>(refused / 2, 1);
  idle_since_ = now;
  if (refused == 1) paused_until_ = now + kPause;
  return refused == 1;
}

}  // namespace warren::shovel
