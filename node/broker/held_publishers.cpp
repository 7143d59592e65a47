#include "node/broker/held_publishers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "node/broker/broker.h"

namespace warren::broker {

namespace {

std::string shown_connection_name(const Client& client) {
  constexpr std::size_t kNameMax = 100;
  const std::string own = printable(client.user_provided_name().substr(0, kNameMax));
  const std::string name = client.name().substr(0, 2 * kNameMax);
  return own.empty() ? name : name + " (" + own + ")";
}

}  // namespace

bool is_consuming(const Client& client) {
  bool any = false;
  client.each_channel([&any](const ChannelInfo& channel) {
    any = any || channel.consumers != 0 || channel.unacked != 0;
  });
  return any;
}

std::uint64_t HeldPublishers::route_version_of(const Client& client) const {
  const VhostRuntime* vhost = broker_.vhost(client.vhost_name());
  return vhost == nullptr ? 0 : broker_.route_version(*vhost);
}

void HeldPublishers::add(Client& client, metadata::QueueUid queue, const std::string& reason,
                         std::weak_ptr<char> alive, std::function<void()> go_on) {
  // A connection that is read further buffers up to a megabyte. Beyond a few connections, only
  // those with consumers may do that.
  constexpr std::size_t kReadFurtherMax = 16;
  waiting_[queue].push_back(
      {client.id(), route_version_of(client), std::move(alive), std::move(go_on)});
  ++waiters_;
  if (client.hold.waits++ != 0) return;
  client.hold.stops_reading = waiters_ > kReadFurtherMax && !is_consuming(client);
  log_hold(client, reason);
  client.hold_changed(reason);
}

void HeldPublishers::log_hold(const Client& client, const std::string& reason) {
  if (!log_limiter_.admits(broker_.steady_ms())) return;
  broker_.log().warning(
      LogArea::connection, "connection {} of user '{}' is held back: {}{}",
      shown_connection_name(client), client.user(), reason,
      log_limiter_.is_used_up() ? "; further connections are not logged in this minute" : "");
}

void HeldPublishers::release(const std::function<bool(metadata::QueueUid)>& is_held) {
  std::erase_if(waiting_, [&](auto& entry) { return entry.second.empty(); });
  for (auto& [queue, waiters] : waiting_) {
    if (is_held(queue)) continue;
    std::ranges::move(waiters, std::back_inserter(scheduled_));
    waiters.clear();
  }
}

void HeldPublishers::review(const std::function<void(metadata::QueueUid)>& on_gone) {
  for (auto& [queue, waiters] : waiting_)
    for (Waiter& waiter : std::exchange(waiters, {})) {
      const Client* client = broker_.clients().find(waiter.client);
      if (client == nullptr || waiter.alive.expired()) on_gone(queue);
      if (client != nullptr && !waiter.alive.expired() &&
          waiter.route_version == route_version_of(*client))
        waiters.push_back(std::move(waiter));
      else
        scheduled_.push_back(std::move(waiter));
    }
}

/// A client's count is lowered after its attempt, so a client that must wait again is told nothing.
bool HeldPublishers::resume_some() {
  constexpr int kAtOnce = 8;
  for (int n = 0; n < kAtOnce && !scheduled_.empty(); ++n) {
    const Waiter waiter = std::move(scheduled_.front());
    scheduled_.pop_front();
    --waiters_;
    if (!waiter.alive.expired()) waiter.go_on();
    Client* client = broker_.clients().find(waiter.client);
    if (client == nullptr || --client->hold.waits != 0) continue;
    client->hold.stops_reading = false;
    client->hold_changed({});
  }
  return !scheduled_.empty();
}

std::map<metadata::QueueUid, PublishersOfQueue> HeldPublishers::by_queue() const {
  std::map<metadata::QueueUid, PublishersOfQueue> all;
  std::vector<std::uint64_t> ids;
  for (const auto& [queue, waiters] : waiting_) {
    ids.clear();
    for (const Waiter& waiter : waiters) ids.push_back(waiter.client);
    std::ranges::sort(ids);
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    if (ids.empty()) continue;
    PublishersOfQueue& publishers = all[queue];
    publishers.count = ids.size();
    ids.resize(std::min(ids.size(), kNamedPerQueue));
    for (const std::uint64_t id : ids)
      if (const Client* client = broker_.clients().find(id))
        publishers.named.push_back(
            {client->user().substr(0, kMaxNameBytes), shown_connection_name(*client)});
  }
  return all;
}

}  // namespace warren::broker
