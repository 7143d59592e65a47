#include "tests/simulation/queues/queue_contents.h"

#include <iterator>

namespace warren::simulation {

namespace {

std::uint64_t publisher_of(std::uint64_t id) { return id >> 32; }

}  // namespace

void QueueContents::fail(const char* invariant, const Delivered& delivery, const char* why) const {
  throw Violation{invariant, fmt::format("{}: message {}.{} at {} {}", name_, delivery.id.publisher,
                                         delivery.id.number, delivery.position, why)};
}

void QueueContents::delivered(const Delivered& delivery) {
  const std::uint64_t id = delivery.id.value();
  const auto found = published_.find(id);
  if (found == published_.end()) fail("delivered-was-published", delivery, "was never published");
  const Published& message = found->second;
  if (delivery.arrived_ms < message.due_ms) fail("delay-is-kept", delivery, "came too early");
  if (cancelled_.contains(id)) fail("cancellation-holds", delivery, "was cancelled");
  if (message.key != 0 && message_with_key_.try_emplace(message.key, id).first->second != id)
    fail("key-once", delivery, "has the key of another message");
  check_position(delivery);
  if (promises_.stream) check_reader(delivery);
  read_.insert(id);
}

void QueueContents::cancelled(MessageId id) {
  if (!cancelled_.insert(id.value()).second || position_of_.contains(id.value()))
    fail("cancellation-holds", {.id = id}, "was cancelled after it had left");
}

void QueueContents::check_position(const Delivered& delivery) {
  const std::uint64_t id = delivery.id.value();
  if (message_at_.try_emplace(delivery.position, id).first->second != id)
    fail("position-once", delivery, "has the position of another message");
  const auto at = position_of_.try_emplace(id, delivery.position).first;
  if (at->second != delivery.position) fail("enqueued-once", delivery, "has two positions");
  if (!promises_.ordered) return;
  const auto is_reversed = [](const auto& earlier, const auto& later) {
    return publisher_of(earlier.first) == publisher_of(later.first) &&
           earlier.second > later.second;
  };
  if ((at != position_of_.begin() && is_reversed(*std::prev(at), *at)) ||
      (std::next(at) != position_of_.end() && is_reversed(*at, *std::next(at))))
    fail("fifo", delivery, "is out of its publisher's order");
}

/// Every reader begins with the first message that the stream has.
void QueueContents::check_reader(const Delivered& delivery) {
  const broker::Position last = std::exchange(last_of_reader_[delivery.reader], delivery.position);
  if (delivery.position == last + 1) return;
  if (delivery.position <= last) fail("stream-in-order", delivery, "came to its reader again");
  if (!promises_.drops_old) fail("stream-in-order", delivery, "came after a gap");
  read_.clear();  // Retention has overtaken the reader.
}

/// Another message with the same key has come, or retention or an operator may have removed this
/// one.
bool QueueContents::is_excused(std::uint64_t id) const {
  if (optional_.contains(id)) return !promised_.contains(id);
  if (const std::uint32_t key = published_.at(id).key; key != 0) {
    const auto first = message_with_key_.find(key);
    return first != message_with_key_.end() && read_.contains(first->second);
  }
  if (!promises_.drops_old || read_.empty()) return false;
  const auto later = read_.upper_bound(id);
  return later == read_.begin() || publisher_of(*std::prev(later)) != publisher_of(id);
}

std::string QueueContents::missing() const {
  for (const std::uint64_t id : confirmed_)
    if (!read_.contains(id) && !is_excused(id))
      return fmt::format("{}: message {}.{} was confirmed and does not come", name_,
                         publisher_of(id), id & 0xFFFFFFFF);
  return "";
}

}  // namespace warren::simulation
