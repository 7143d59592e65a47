#include "node/federation/retained.h"

#include <algorithm>
#include <utility>

namespace warren::federation {

void Retained::add(std::uint64_t number, Message message) {
  bytes_ += message.bytes();
  sent_.emplace(number, std::move(message));
}

std::vector<std::uint64_t> Retained::settle(std::uint64_t number, bool multiple, bool accepted) {
  std::vector<std::uint64_t> tags;
  auto at = multiple ? sent_.begin() : sent_.lower_bound(number);
  for (; at != sent_.end() && at->first <= number; at = sent_.erase(at)) {
    Message& message = at->second;
    if (accepted) {
      tags.push_back(message.tag);
      bytes_ -= message.bytes();
      if (message.was_refused) attempts_ += 2;
    } else {
      message.was_refused = true;
      refused_.push_back(std::move(message));
    }
  }
  return tags;
}

std::vector<Retained::Message> Retained::take_due() {
  return take(std::min(std::exchange(attempts_, 0), refused_.size()));
}

std::vector<Retained::Message> Retained::take_refused() { return take(refused_.size()); }

std::vector<Retained::Message> Retained::take(std::size_t count) {
  std::vector<Message> messages;
  messages.reserve(count);
  for (; count > 0; --count) {
    bytes_ -= refused_.front().bytes();
    messages.push_back(std::move(refused_.front()));
    refused_.pop_front();
  }
  return messages;
}

}  // namespace warren::federation
