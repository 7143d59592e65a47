#include "node/migration/mqtt/retained_merge.h"

#include <algorithm>
#include <utility>

#include "node/broker/routing/stable_hash.h"
#include "node/migration/mqtt/marks.h"
#include "node/protocols/mqtt/conversion.h"

namespace warren::migration {

namespace {

/// A retained message is never routed, so the exchange in its record has no effect.
constexpr std::string_view kRetainedExchange = "amq.topic";

/// 0 stands for no message. The expiry interval is left out, because it counts down.
std::uint64_t digest_of(const RetainedCopy& copy) {
  using broker::routing::stable_hash;
  if (copy.payload.empty()) return 0;
  std::string properties;
  mqtt::Properties{copy.properties}.copy_to(properties, mqtt::kForwardedProperties);
  return stable_hash(copy.payload, stable_hash(properties, copy.qos)) >> 1 | 1;
}

/// 0 if the message does not expire.
std::uint64_t expiry_time_of(const RetainedCopy& copy, Millis wall_ms) {
  const auto seconds = mqtt::Properties{copy.properties}.number(mqtt::PropertyId::message_expiry);
  return seconds ? static_cast<std::uint64_t>(wall_ms) + std::uint64_t{1000} * *seconds : 0;
}

/// Whether the message that has moved was published again, with a later expiry or without one.
bool is_prolonged(const RetainedCopy& copy, const json::object& mark, Millis wall_ms) {
  constexpr std::uint64_t kRoundingMs = 2000;
  const std::uint64_t before = number_in(mark, "expires"), after = expiry_time_of(copy, wall_ms);
  return before != 0 && (after == 0 || after > before + kRoundingMs) &&
         digest_of(copy) == number_in(mark, "moved");
}

metadata::ClientStateEntry retained_entry(const ObjectName& topic, const RetainedCopy& copy,
                                          std::uint64_t revision, Millis wall_ms) {
  const mqtt::Publish packet = copy.as_packet(topic.name);
  broker::MqttEncoder encoder;
  encoder.set_topic(topic.name);
  encoder.encode(packet, {}, wall_ms);
  return {topic.vhost,
          metadata::kRetainedEntry + topic.name,
          revision,
          0,
          expiry_time_of(copy, wall_ms),
          encoder.stored(kRetainedExchange, packet, wall_ms).record};
}

bool was_returned(const RetainedReading& reading, const RetainedCopy& copy) {
  return std::ranges::count(reading.returned_payloads,
                            broker::routing::stable_hash(copy.payload)) != 0;
}

/// The old nodes that have not been seen to hold the message that was returned to the old broker.
std::vector<std::string> nodes_lacking(const Context& context, const ObjectName& topic,
                                       const json::object& mark, const RetainedReading& reading) {
  std::vector<std::string> nodes =
      reading.returned ? context.record.source.addresses.at("mqtt") : texts_in(mark, "lacking");
  if (nodes.empty()) return nodes;
  const std::string payload = retained_here(context, topic).payload;
  const json::object& digests = object_in(mark, "nodes");
  std::erase_if(nodes, [&](const std::string& node) {
    const auto answer = reading.copies.find(node);
    if (answer == reading.copies.end()) return false;
    const std::uint64_t digest = digest_of(answer->second);
    const bool was_replaced = digest != 0 && digests.contains(node) &&
                              digest != number_in(digests, node) &&
                              !was_returned(reading, answer->second);
    return was_replaced || answer->second.payload == payload;
  });
  return nodes;
}

/// Whether the node has stored a returned message late, which is no change by a client.
bool has_caught_up(const Context& context, const ObjectName& topic, const json::object& mark,
                   const RetainedReading& reading, const std::string& node) {
  const RetainedCopy& copy = reading.copies.at(node);
  return std::ranges::count(texts_in(mark, "lacking"), node) != 0 &&
         (was_returned(reading, copy) || copy.payload == retained_here(context, topic).payload);
}

}  // namespace

std::uint64_t retained_revision(const Context& context, const ObjectName& topic) {
  const auto* entry = client_entry(context, topic.vhost, metadata::kRetainedEntry + topic.name);
  return entry == nullptr ? 0 : entry->revision;
}

RetainedCopy retained_here(const Context& context, const ObjectName& topic) {
  const auto* entry = client_entry(context, topic.vhost, metadata::kRetainedEntry + topic.name);
  if (entry == nullptr || !broker::MessageView::valid(entry->value)) return {};
  const broker::MessageView message(entry->value.data());
  broker::MqttDecoder decoder;
  RetainedCopy copy{
      std::string(message.body()), {}, std::min<std::uint8_t>(decoder.decode(message).qos, 1)};
  decoder.append_properties(message, kRetainedExchange, context.env.wall_ms(), copy.properties);
  return copy;
}

/// The mark has a digest for each old node, the revision here, whether this cluster's message is
/// the newer one, and the nodes that its return has not reached. If both sides have changed since
/// the mark, this cluster prevails.
RetainedDecision merge_retained(const Context& context, const ObjectName& topic,
                                const RetainedReading& reading) {
  const std::string key = metadata::kRetainedEntry + topic.name;
  const auto* here = client_entry(context, topic.vhost, key);
  const Millis now = context.env.wall_ms();
  const json::object mark = read_mark(context, MarkKind::topic, topic);
  const std::uint64_t revision = reading.returned.value_or(here == nullptr ? 0 : here->revision);
  const std::uint64_t expired_at = number_in(mark, "expires");
  const bool has_expired =
      here == nullptr && expired_at != 0 && std::cmp_less_equal(expired_at, now);
  const bool changed_here =
      !has_expired && std::to_string(revision) != (mark.empty() ? "0" : text_in(mark, "revision"));
  // A node that crashes may lose its retained messages, which must not clear them here.
  const bool trusts_absence =
      reading.was_cleared || revision == 0 || !is_of_this_attempt(mark, context.record);

  RetainedDecision decision;
  json::object digests = object_in(mark, "nodes");
  const RetainedCopy* newer = nullptr;
  bool is_on_old = false;
  for (const auto& [node, copy] : reading.copies) {
    const std::uint64_t digest = digest_of(copy);
    const bool changed = (mark.empty() || digests.contains(node)) &&
                         digest != number_in(digests, node) &&
                         !has_caught_up(context, topic, mark, reading, node);
    is_on_old |= digest != 0;
    if (digest == 0 && (reading.returned ? revision != 0 : changed && !trusts_absence)) {
      decision.is_missing = true;
      continue;
    }
    if ((changed || is_prolonged(copy, mark, now)) && (newer == nullptr || newer->payload.empty()))
      newer = &copy;
    digests[node] = digest;
  }
  if (changed_here || reading.returned) newer = nullptr;
  const bool is_ahead =
      newer == nullptr && !reading.returned && (changed_here || flag_in(mark, "ahead"));
  std::vector<std::string> lacking;
  if (newer == nullptr && !is_ahead) lacking = nodes_lacking(context, topic, mark, reading);
  decision.has_mark = revision != 0 || is_on_old || !lacking.empty();
  const bool is_returning = context.record.phase == Phase::returning;
  for (const std::string& node : lacking)
    decision.is_missing |= is_returning && reading.copies.contains(node);
  if (is_returning && decision.has_mark && !reading.returned && newer == nullptr &&
      (is_ahead || (decision.is_missing && reading.may_return_again)))
    return {.change = {}, .must_return = true};

  const std::uint64_t next = newer == nullptr         ? revision
                             : newer->payload.empty() ? 0
                                                      : context.env.random() | 1;
  const std::uint64_t moved = newer != nullptr ? digest_of(*newer) : number_in(mark, "moved");
  decision.has_moved = decision.has_mark && moved != 0;
  decision.has_returned =
      decision.has_mark && (reading.returned ? !decision.is_missing : flag_in(mark, "returned"));
  json::object agreed;
  if (decision.has_mark)
    agreed = {{"revision", std::to_string(next)},
              {"nodes", std::move(digests)},
              {"ahead", is_ahead},
              {"lacking", to_json_array(lacking)},
              {"expires", newer != nullptr ? expiry_time_of(*newer, now)
                          : changed_here   ? 0
                                           : expired_at},
              {"moved", moved},
              {"returned", decision.has_returned}};
  decision.change = mark_change(context, MarkKind::topic, topic, std::move(agreed));
  if (newer == nullptr) return decision;
  decision.change.expect.emplace_back(key, revision);
  if (next == 0)
    decision.change.erase.push_back(key);
  else
    decision.change.put.push_back(retained_entry(topic, *newer, next, now));
  return decision;
}

}  // namespace warren::migration
