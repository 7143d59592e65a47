#include "node/clients/publisher_role.h"

#include <algorithm>

#include "node/broker/routing/stable_hash.h"
#include "node/clients/client_name.h"
#include "node/clients/subscriptions.h"
#include "node/message/delivery_mark.h"
#include "node/message/properties.h"

namespace warren::broker {

PublisherTraits PublisherRole::of_connection() const {
  using enum PublisherTraits::Role;
  const ClientSession* const session = caller_.connection();
  if (session == nullptr) return {publisher};
  if (of_connection_.role == unknown)
    of_connection_ = {is_shovel_client(*session) ? shovel : publisher,
                      std::string_view(session->protocol().label) == "stomp"};
  return of_connection_;
}

bool PublisherRole::is_settling() const {
  return deliveries_ != nullptr && deliveries_->is_settling();
}

PublisherTraits PublisherRole::begin_batch(bool is_transaction) {
  using enum PublisherTraits::Role;
  held_queues_.clear();
  if (deliveries_ == nullptr || deliveries_->next_tag_ == 1) return of_connection();
  if (is_transaction && deliveries_->kept_count() != 0) return {mover};
  // A leader of release 0.8.0 marks no deliveries, so any of these messages may be a job's retry.
  if (!has_lasting_transfers(caller_.broker())) return {mover};
  // A search through more deliveries would slow each batch, so the channel counts as a worker.
  constexpr std::size_t kSearchedDeliveriesMax = 2'048;
  if (deliveries_->unacked_.size() > kSearchedDeliveriesMax)
    return {worker, of_connection().is_stomp};
  const QueueEndpoint* last = nullptr;
  for (const Subscriptions::Unacked& delivery : deliveries_->unacked_) {
    const QueueEndpoint* const queue = delivery.queue;
    if (queue == nullptr || queue == last) continue;
    last = queue;
    if (std::ranges::count(held_queues_, queue->def().uid) == 0)
      held_queues_.push_back(queue->def().uid);
  }
  return {consumer, of_connection().is_stomp};
}

PublisherTraits PublisherRole::begin_commit() {
  PublisherTraits traits = begin_batch(true);
  if (!held_queues_.empty()) traits.role = PublisherTraits::Role::worker;
  return traits;
}

bool PublisherRole::holds_deliveries() const {
  return deliveries_ != nullptr && deliveries_->unacked_.size() != deliveries_->settled_inside_;
}

void PublisherRole::note_target(PublisherTraits& traits, metadata::QueueUid queue) const {
  using enum PublisherTraits::Role;
  if (traits.role == consumer && std::ranges::count(held_queues_, queue) != 0) traits.role = worker;
}

std::optional<std::string> PublisherRole::properties_to_hold(std::string_view props,
                                                             const NativeSection* native) const {
  const std::optional<NativeSection> section = native ? std::optional(*native) : std::nullopt;
  const bool is_stomp = of_connection().is_stomp;
  const bool needs_mark = holds_deliveries() && !has_delivery_mark(props, section);
  if ((!needs_mark && !is_stomp) || !may_have_message_id(props, section)) return std::nullopt;
  auto properties = amqp::decode_properties(props);
  if (!properties) return std::nullopt;
  FieldTable& headers = properties->headers ? *properties->headers : properties->headers.emplace();
  if (is_stomp)
    std::erase_if(headers.entries(), [](const auto& entry) { return is_stomp_stamp(entry.first); });
  if (needs_mark) {
    Broker& broker = caller_.broker();
    const std::uint64_t process =
        routing::stable_mix(broker.options().self) + broker.pipes().incarnation();
    set_delivery_mark(headers, routing::stable_mix(process) + broker.next_holder());
  }
  return amqp::encode_properties(*properties);
}

}  // namespace warren::broker
