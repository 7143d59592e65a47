#include "node/clients/publisher_role.h"

#include <algorithm>

#include "node/broker/routing/stable_hash.h"
#include "node/clients/client_name.h"
#include "node/clients/subscriptions.h"
#include "node/message/delivery_mark.h"
#include "node/message/properties.h"

namespace warren::broker {
namespace {

/// A leader of release 0.8.0 spares only the messages of a mover.
PublisherTraits::Role role_of_worker(const Broker& broker) {
  using enum PublisherTraits::Role;
  return has_lasting_transfers(broker) ? worker : mover;
}

}  // namespace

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
  // A leader of release 0.8.0 marks no deliveries, so a job's retry may also follow its settlement.
  const bool has_marks = has_lasting_transfers(caller_.broker());
  PublisherTraits traits{has_marks ? consumer : publisher, of_connection().is_stomp};
  if (has_marks && !holds_deliveries()) return traits;
  // A search through the deliveries would slow each batch, so all queues of the channel count.
  constexpr std::size_t kSourcesMax = 64;
  const Subscriptions& all = *deliveries_;
  if (all.consumers_.size() + all.retired_.size() + all.got_from_.size() > kSourcesMax) {
    traits.role = role_of_worker(caller_.broker());
    return traits;
  }
  for (const auto& [tag, active] : all.consumers_)
    held_queues_.push_back(active->queue().def().uid);
  for (const auto& cancelled : all.retired_) held_queues_.push_back(cancelled->queue().def().uid);
  for (const auto& [uid, polled] : all.got_from_) held_queues_.push_back(uid);
  return traits;
}

PublisherTraits PublisherRole::begin_commit() {
  PublisherTraits traits = begin_batch(true);
  if (!held_queues_.empty()) traits.role = role_of_worker(caller_.broker());
  return traits;
}

bool PublisherRole::holds_deliveries() const {
  return deliveries_ != nullptr && deliveries_->unacked_.size() != deliveries_->settled_inside_;
}

void PublisherRole::note_target(PublisherTraits& traits, metadata::QueueUid queue) const {
  using enum PublisherTraits::Role;
  if ((traits.role == consumer || traits.role == publisher) &&
      std::ranges::count(held_queues_, queue) != 0)
    traits.role = role_of_worker(caller_.broker());
}

std::optional<std::string> PublisherRole::properties_to_hold(std::string_view props,
                                                             const NativeSection* native) const {
  const std::optional<NativeSection> section = native ? std::optional(*native) : std::nullopt;
  const bool is_stomp = of_connection().is_stomp;
  const bool is_shovel = of_connection().role == PublisherTraits::Role::shovel;
  const bool needs_mark = (is_shovel || holds_deliveries()) && !has_delivery_mark(props, section);
  if ((!needs_mark && !is_stomp) || !may_have_message_id(props, section)) return std::nullopt;
  auto properties = amqp::decode_properties(props);
  if (!properties) return std::nullopt;
  FieldTable& headers = properties->headers ? *properties->headers : properties->headers.emplace();
  if (is_stomp)
    std::erase_if(headers.entries(), [](const auto& entry) { return is_stomp_stamp(entry.first); });
  if (needs_mark && is_shovel) {
    set_delivery_mark(headers, 0);  // Its own repetition is thus still dropped.
  } else if (needs_mark) {
    Broker& broker = caller_.broker();
    const std::uint64_t process =
        routing::stable_mix(broker.options().self) + broker.pipes().incarnation();
    set_delivery_mark(headers, routing::stable_mix(process) + broker.next_holder());
  }
  return amqp::encode_properties(*properties);
}

}  // namespace warren::broker
