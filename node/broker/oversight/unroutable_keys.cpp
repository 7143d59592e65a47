#include "node/broker/oversight/unroutable_keys.h"

#include <algorithm>
#include <iterator>

namespace warren::broker {

namespace {

/// Moves the matching element to the front, and returns true. Without one, the front becomes a new
/// element, or the last of a full list, whose memory is then used again.
template <class Element, class Matches>
bool bring_to_front(std::list<Element>& list, std::size_t most, const Matches& matches) {
  const auto found = std::ranges::find_if(list, matches);
  const bool is_known = found != list.end();
  if (!is_known && list.size() < most)
    list.emplace_front();
  else
    list.splice(list.begin(), list, is_known ? found : std::prev(list.end()));
  return is_known;
}

}  // namespace

void UnroutableKeys::note(std::string_view vhost, const std::shared_ptr<ExchangeCounts>& exchange,
                          const Unroutable<std::string_view>& message) {
  constexpr std::size_t kUserBytesMax = 255;
  if (!bring_to_front(exchanges_, kExchangesMax, [&](const Exchange& one) {
        return !one.counts.owner_before(exchange) && !exchange.owner_before(one.counts);
      }))
    exchanges_.front() = {std::string(vhost), exchange, {}};
  auto& keys = exchanges_.front().keys;
  const std::string_view user = message.user.substr(0, kUserBytesMax);
  const bool is_known = bring_to_front(keys, kKeysMax, [&](const Unroutable<std::string>& one) {
    return one.routing_key == message.routing_key && one.user == user &&
           one.queue == message.queue && one.was_returned == message.was_returned;
  });
  Unroutable<std::string>& key = keys.front();
  if (!is_known) {
    key.routing_key = message.routing_key;
    key.user = user;
    key.queue = message.queue;
    key.was_returned = message.was_returned;
    key.count = 0;
  }
  key.connection = message.connection;
  key.time_ms = message.time_ms;
  key.count += message.count;
}

}  // namespace warren::broker
