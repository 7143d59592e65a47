#include "node/protocols/mqtt/bindings.h"

#include <algorithm>
#include <span>

#include "base/text.h"
#include "node/access/passwords.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/message/message.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker {
namespace {

constexpr const char* kOptionsArgument = "x-mqtt-subscription-opts";

/// A name that would be too long ends with a digest of the whole.
std::string mqtt_queue_name(std::string_view middle, std::string_view suffix) {
  std::string name(routing::kMqttQueuePrefix);
  const std::size_t room = kMaxNameBytes - name.size() - suffix.size();
  if (middle.size() <= room) return name.append(middle).append(suffix);
  const auto no_salt = [](std::span<std::uint8_t> salt) { std::ranges::fill(salt, 0); };
  const std::string digest =
      access::hash_password(access::kDefaultHashing, middle, no_salt).value();
  return name.append(cut_text(middle, room - digest.size())).append(digest).append(suffix);
}

}  // namespace

std::string mqtt_session_queue(std::string_view client_id, bool acknowledged) {
  return mqtt_queue_name(client_id, acknowledged ? "qos1" : "qos0");
}

std::string mqtt_shared_queue(std::string_view filter) {
  return mqtt_queue_name(filter, metadata::kMqttSharedSuffix);
}

std::string_view mqtt_matching_filter(std::string_view filter) {
  return mqtt::is_shared(filter) ? mqtt::shared_filter(filter).value_or(filter) : filter;
}

std::string mqtt_binding_key(std::string_view filter) {
  return mqtt::to_routing_key(cut_text(mqtt_matching_filter(filter), kMaxNameBytes));
}

FieldTable mqtt_binding_arguments(std::string_view filter, const mqtt::SubscriptionOptions& options,
                                  mqtt::Version version) {
  FieldTable arguments;
  if (version == mqtt::Version::v5 || options.qos == 2) {
    FieldTable table;
    if (options.id != 0) table.set("id", FieldValue(static_cast<std::int32_t>(options.id)));
    table.set("no-local", FieldValue(options.no_local));
    table.set("qos", FieldValue(options.qos));
    table.set("retain-as-published", FieldValue(options.retain_as_published));
    table.set("retain-handling", FieldValue(options.retain_handling));
    arguments.set("x-binding-key", FieldValue(mqtt_binding_key(filter)));
    arguments.set(kOptionsArgument, FieldValue(std::move(table)));
  }
  if (mqtt::is_shared(filter) || !mqtt::survives_translation(filter))
    arguments.set(std::string(routing::kMqttFilterArgument), FieldValue(std::string(filter)));
  return arguments;
}

mqtt::SubscriptionOptions mqtt_options_of(const metadata::BindingDef& binding, bool acknowledged) {
  mqtt::SubscriptionOptions options;
  options.qos = acknowledged ? 1 : 0;
  const FieldValue* argument = binding.arguments.find(kOptionsArgument);
  const FieldTable* table = argument == nullptr ? nullptr : argument->as_table();
  if (table == nullptr) return options;
  // An operator may have written the arguments.
  const auto number = [table](const char* name, std::int64_t most) {
    const FieldValue* value = table->find(name);
    return std::clamp<std::int64_t>(value == nullptr ? 0 : value->as_int().value_or(0), 0, most);
  };
  const auto flag = [table](const char* name) {
    const FieldValue* value = table->find(name);
    return value != nullptr && value->as_bool().value_or(false);
  };
  options.qos = static_cast<std::uint8_t>(number("qos", 2));
  options.no_local = flag("no-local");
  options.retain_as_published = flag("retain-as-published");
  options.retain_handling = static_cast<std::uint8_t>(number("retain-handling", 2));
  options.id = static_cast<std::uint32_t>(number("id", mqtt::kVarintMax));
  return options;
}

}  // namespace warren::broker
