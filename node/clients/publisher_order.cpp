#include "node/clients/publisher_order.h"

#include <utility>

#include "base/text.h"
#include "cluster/metadata/session_queues.h"
#include "node/broker/obeyed_settings.h"
#include "node/clients/caller.h"

namespace warren::broker {

namespace {

/// Requires: `id` was that of a ClientSession. Returns null if the session is gone.
const ClientSession* find_client_session(Broker& broker, std::uint64_t id) {
  return static_cast<const ClientSession*>(broker.clients().find(id));
}

}  // namespace

PublisherOrder::PublisherOrder(const Caller& caller)
    : broker_(caller.broker()),
      connection_(caller.connection() == nullptr ? 0 : caller.connection()->id()) {}

void PublisherOrder::note_resumable_session(std::function<bool()> is_resumed) {
  is_resumed_ = std::move(is_resumed);
}

void PublisherOrder::watch_request(std::function<bool()> has_left, bool has_given_up) {
  has_request_ended_ = std::move(has_left);
  is_request_given_up_ = has_given_up;
}

/// While the only node stalls, no successor of a message can be stored.
bool PublisherOrder::is_input_late(const Caller& caller) const {
  const ClientSession* session = caller.connection();
  return broker_.catalogue().members().size() > 1 &&
         (session == nullptr ? is_request_given_up_ : session->has_given_up() || is_resumed());
}

bool PublisherOrder::protects(const metadata::QueueDef& queue) const {
  const bool is_of_mqtt_session =
      queue.outlasts_clients() && queue.name.starts_with(metadata::kMqttQueuePrefix);
  return is_resumable() || is_of_mqtt_session ||
         obeyed_settings(broker_, queue, broker_.policies_for(queue)).grouping.has_value();
}

bool PublisherOrder::has_publisher_left() const {
  if (connection_ == 0) return has_request_ended_ && has_request_ended_();
  const ClientSession* session = find_client_session(broker_, connection_);
  return session == nullptr || session->over() || session->has_hung_up() || is_resumed();
}

bool PublisherOrder::may_publisher_have_moved() const {
  return is_resumable() && !broker_.env().freshness().is_current;
}

void PublisherOrder::refuse(PublishBatch& batch, std::span<const RecordRef> records,
                            const metadata::QueueDef& queue) {
  batch.reject(records, queue.uid, RefusalReason::outage);
  if (std::exchange(has_warned_, true)) return;
  broker_.log().warning(LogArea::connection,
                        "dropping late messages for queue '{}' in vhost '{}' to keep its order: "
                        "their publisher has left without a confirm",
                        printable(queue.name), printable(queue.vhost));
}

}  // namespace warren::broker
