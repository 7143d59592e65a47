#include "node/broker/queue_exchange_counts.h"

namespace warren::broker {

namespace {

std::uintptr_t address_of_counts(const ExchangeCounts& exchange) {
  return reinterpret_cast<std::uintptr_t>(&exchange);
}

}  // namespace

bool QueueExchangeCounts::add_if_known(metadata::QueueUid queue, const ExchangeCounts& exchange,
                                       std::uint64_t messages, Hint& hint) {
  const Key key{queue, address_of_counts(exchange)};
  if (hint.pair == nullptr || hint.key != key || hint.removals != removals_) {
    const auto found = pairs_.find(key);
    if (found == pairs_.end()) return false;
    hint = {key, &found->second, removals_};
  }
  hint.pair->published += messages;
  return true;
}

void QueueExchangeCounts::add(metadata::QueueUid queue,
                              const std::shared_ptr<ExchangeCounts>& exchange,
                              std::uint64_t messages) {
  if (Hint none; exchange->deleted || add_if_known(queue, *exchange, messages, none)) return;
  if (pairs_.size() >= limit_) {
    uncounted_ += messages;
    return;
  }
  pairs_.emplace(Key{queue, address_of_counts(*exchange)}, Pair{exchange, messages});
  by_exchange_.emplace(address_of_counts(*exchange), queue);
}

void QueueExchangeCounts::forget_queue(metadata::QueueUid queue) {
  for (auto at = pairs_.lower_bound({queue, 0}); at != pairs_.end() && at->first.first == queue;) {
    by_exchange_.erase({at->first.second, queue});
    at = pairs_.erase(at);
    ++removals_;
  }
}

void QueueExchangeCounts::forget_exchange(ExchangeCounts& exchange) {
  exchange.deleted = true;
  const std::uintptr_t address = address_of_counts(exchange);
  for (auto at = by_exchange_.lower_bound({address, 0});
       at != by_exchange_.end() && at->first == address;) {
    pairs_.erase({at->second, address});
    at = by_exchange_.erase(at);
    ++removals_;
  }
}

}  // namespace warren::broker
