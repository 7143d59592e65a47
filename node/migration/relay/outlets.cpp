#include "node/migration/relay/outlets.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "node/message/properties.h"
#include "node/migration/queues/arrival.h"

namespace warren::migration {

namespace {

constexpr std::string_view kPrivateExchange = "warren.migration.relay";
constexpr std::size_t kRelayedPerStep = 256;

}  // namespace

LoadOutlet::LoadOutlet(Env& env, std::string vhost, Settled settled)
    : env_(env),
      vhost_(std::move(vhost)),
      settled_(std::move(settled)),
      source_((env.random() >> 1) | 1) {}

void LoadOutlet::add(KeptDelivery message) {
  bytes_ += message.bytes();
  waiting_.push_back(std::move(message));
}

void LoadOutlet::settle(const KeptDelivery& message, std::string_view refusal) {
  bytes_ -= message.bytes();
  settled_(message, refusal);
}

std::size_t LoadOutlet::stalled_bytes() const {
  constexpr Millis kOverdueMs = 500;
  return !batches_.empty() && env_.steady_ms() - made_at_ > kOverdueMs ? bytes_ : 0;
}

void LoadOutlet::advance() {
  if (loading_ || env_.steady_ms() < retry_at_) return;
  if (batches_.empty()) make_batches();
  if (batches_.empty()) return;
  std::vector<SliceLoad> loads;
  loads.reserve(batches_.size());
  for (const auto& [uid, batch] : batches_) loads.push_back({uid, source_, batch.slice, false});
  loading_ = true;
  load_slices(
      env_, std::move(loads),
      lifetime_.guard([this](const std::vector<Result<Loaded>>& results) { on_loaded(results); }));
}

void LoadOutlet::make_batches() {
  constexpr std::size_t kQueuesMax = 32;
  made_at_ = env_.steady_ms();
  std::map<metadata::QueueUid, ArrivalBatch> arrivals;
  for (std::size_t n = 0; n < kRelayedPerStep && !waiting_.empty() && arrivals.size() < kQueuesMax;
       ++n, waiting_.pop_front()) {
    KeptDelivery& message = waiting_.front();
    const metadata::QueueDef* queue = env_.catalogue().find_queue(vhost_, message.consumer_tag);
    if (queue == nullptr) {
      settle(message, "");
      continue;
    }
    ArrivalBatch& arrival = arrivals[queue->uid];
    if (!arrival.takes(message.view())) break;
    if (const auto added = arrival.add(message.view(), {}, env_.wall_ms()); !added)
      settle(message, added.error().text);
    else
      batches_[queue->uid].messages.push_back(std::move(message));
  }
  for (auto& [uid, batch] : batches_) {
    batch.slice = arrivals[uid].encode(loaded_[uid] + 1);
    loaded_[uid] += batch.messages.size();
  }
  // The positions of deleted queues are forgotten faster than new ones are added.
  for (std::size_t n = 0; n < 2 * batches_.size(); ++n) {
    const auto next = loaded_.upper_bound(swept_);
    swept_ = next == loaded_.end() ? 0 : next->first;
    if (env_.catalogue().find_queue(swept_) == nullptr) loaded_.erase(swept_);
  }
}

void LoadOutlet::on_loaded(const std::vector<Result<Loaded>>& results) {
  constexpr Millis kRetryMs = 200, kPatienceMs = 10'000;
  loading_ = false;
  error_.clear();
  auto batch = batches_.begin();
  for (const Result<Loaded>& result : results) {
    if (!result && env_.catalogue().find_queue(batch->first) != nullptr) {
      retry_at_ = env_.steady_ms() + kRetryMs;
      if (retry_at_ - made_at_ > kPatienceMs) error_ = result.error().text;
      ++batch;
      continue;
    }
    for (const KeptDelivery& message : batch->second.messages) settle(message, "");
    batch = batches_.erase(batch);
  }
  advance();
}

PublishOutlet::PublishOutlet(Context& context, Side home, std::string vhost, Settled settled)
    : context_(context), home_(home), vhost_(std::move(vhost)), settled_(std::move(settled)) {}

void PublishOutlet::tick() {
  if (!link_) return;
  link_->tick();
  if (!link_->has_ended()) return;
  error_ = link_->error();
  if (unconfirmed_.size() == 1 && error_.find("PRECONDITION_FAILED") != std::string::npos)
    settled_(unconfirmed_.extract(unconfirmed_.begin()).mapped(), error_);
}

/// Redelivered messages go alone, so that one which the broker refuses can be told from the others.
void PublishOutlet::advance() {
  if (waiting_.empty()) return;
  if (!link_) {
    AmqpLink::Events events{[this] {
      link_->client().call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{}, [](const auto&) {});
    }};
    events.confirm = std::bind_front(&PublishOutlet::on_confirm, this);
    events.after_input = [this] { advance(); };
    link_ = std::make_unique<AmqpLink>(context_.env, context_.old, home_, vhost_, "relay",
                                       std::move(events));
  }
  for (std::size_t n = 0;
       n < kRelayedPerStep && !waiting_.empty() && link_->can_call() && !binding_ && error_.empty();
       ++n, waiting_.pop_front()) {
    const bool waits = !unconfirmed_.empty() &&
                       (waiting_.front().redelivered || unconfirmed_.begin()->second.redelivered);
    if (waits || !publish_first()) break;
  }
  link_->flush();
}

/// The header BCC selects the queue, and the broker removes it. Returns false if the message waits.
bool PublishOutlet::publish_first() {
  KeptDelivery& message = waiting_.front();
  const std::string& address = message.consumer_tag;
  auto properties = amqp::decode_properties(message.properties);
  if (!properties) return settled_(message, properties.error().text), true;
  FieldTable headers = properties->headers.value_or(FieldTable());
  std::string_view exchange;
  if (is_direct_reply(address)) {
    if (properties->headers) properties->headers->erase("CC");
  } else if (const bool is_ambiguous = reaches_others(message, headers);
             is_ambiguous || message.routing_key != address) {
    if (is_ambiguous) {
      // A client that reconnects may have a new queue of the same name, which lacks the binding.
      if (context_.env.steady_ms() >= rebind_at_) bound_.clear();
      const auto bound = bound_.find(address);
      if (bound == bound_.end()) return bind_to_private_exchange(address), false;
      if (!bound->second.empty()) return settled_(message, bound->second), true;
      exchange = kPrivateExchange;
    }
    FieldArray keys;
    keys.emplace_back(is_ambiguous ? stand_in_name(address) : address);
    headers.set("BCC", std::move(keys));
    properties->headers = std::move(headers);
  }
  link_->client().publish({0, exchange, message.routing_key, false, false},
                          amqp::encode_properties(*properties), message.body->bytes(),
                          message.body);
  error_ = link_->client().too_large();
  if (!error_.empty()) return settled_(message, error_), true;
  unconfirmed_.emplace(++published_, std::move(message));
  return true;
}

/// The default exchange also serves the queues that are named like the routing key or a CC key.
bool PublishOutlet::reaches_others(const KeptDelivery& message, const FieldTable& headers) const {
  const std::string& key = message.routing_key;
  return headers.find("CC") != nullptr ||
         (key != message.consumer_tag &&
          (is_direct_reply(key) || key.starts_with(kOwnPrefix) ||
           context_.estate->queues.contains({vhost_, key}) ||
           context_.env.catalogue().find_queue(vhost_, key) != nullptr));
}

/// Only an import of definitions can bind the exclusive queue of another connection.
void PublishOutlet::bind_to_private_exchange(const std::string& queue) {
  json::object document;
  document["exchanges"].emplace_array().emplace_back(json::object{{"vhost", vhost_},
                                                                  {"name", kPrivateExchange},
                                                                  {"type", "direct"},
                                                                  {"durable", true},
                                                                  {"auto_delete", false},
                                                                  {"arguments", json::object()}});
  document["bindings"].emplace_array().emplace_back(
      json::object{{"vhost", vhost_},
                   {"source", kPrivateExchange},
                   {"destination", queue},
                   {"destination_type", "queue"},
                   {"routing_key", stand_in_name(queue)},
                   {"arguments", json::object()}});
  binding_ = true;
  context_.old.send({HttpMethod::post, "definitions", json::serialize(document)},
                    lifetime_.guard([this, queue](const Result<std::string>& answer) {
                      constexpr Millis kTrustedMs = 5000, kTrustedPerQueueMs = 100;
                      binding_ = false;
                      rebind_at_ = bound_.empty() ? context_.env.steady_ms() + kTrustedMs
                                                  : rebind_at_ + kTrustedPerQueueMs;
                      if (bound_.size() == kStandInsMax) bound_.clear();
                      bound_[queue] = answer ? "" : answer.error().text;
                      if (!answer && answer.error().code == Errc::unavailable)
                        error_ = answer.error().text;
                      advance();
                    }));
}

void PublishOutlet::on_confirm(std::uint64_t number, bool multiple, bool accepted) {
  const auto first = multiple ? unconfirmed_.begin() : unconfirmed_.lower_bound(number);
  const auto end = unconfirmed_.upper_bound(number);
  for (auto at = first; at != end; ++at)
    settled_(at->second, accepted ? "" : "the queue is full or unavailable");
  unconfirmed_.erase(first, end);
}

}  // namespace warren::migration
