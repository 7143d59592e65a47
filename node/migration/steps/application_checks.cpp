#include "node/migration/steps/application_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "node/migration/definitions/binding_arguments.h"

namespace warren::migration {

namespace {

constexpr std::size_t kNamedObjectsMax = 5000;

std::string_view change_of_exchange(std::string_view type, bool hashes_alike,
                                    const Estate& estate) {
  if ((type == "x-consistent-hash" || type == "x-modulus-hash") && !hashes_alike)
    return "sends most keys to another queue here, unless it is deleted here and created anew";
  if (type == "x-consistent-hash")
    return "chooses queues by the order of its bindings, which the migration cannot read from the "
           "old broker; before its publishers change over, bind its queues here in the order that "
           "'rabbitmq-diagnostics consistent_hash_exchange_ring_state' prints there";
  if (type == "x-modulus-hash" && level_of(estate) < metadata::CompatLevel::v4_3)
    return "numbers its queues by name here, and the migration cannot read how the old broker "
           "numbers them; keys may reach other queues";
  if (type == "x-local-random")
    return "chooses among the queues of a node, and the queues have other nodes here";
  if (type == "x-message-deduplication")
    return "has a cache on each broker, so a message can pass once on each";
  return {};
}

/// Lists and tables are compared with the types and the order of their fields, which JSON lacks.
bool is_exported_exactly(const json::value& value, bool is_nested) {
  if (value.is_string()) return !value.get_string().starts_with("Not UTF-8, base64 is: ");
  if (value.is_array())
    return std::ranges::all_of(
        value.get_array(), [](const json::value& item) { return is_exported_exactly(item, true); });
  return value.is_bool() || value.is_null() || (value.is_int64() && !is_nested);
}

void check_header_binding(const Definition& binding, Sentences& found) {
  const json::object& arguments = object_in(binding.value, "arguments");
  const bool compares_all = text_in(arguments, "x-match").ends_with("-with-x");
  for (const auto& argument : arguments) {
    const std::string_view header = argument.key();
    if (header.starts_with("x-") && !compares_all) continue;
    if (argument.value() == json::value(kExportedVoid))
      found.add(
          fmt::format("the {} matches any value of '{}' here; this is a change only if it was "
                      "bound with the text '{}' and not with a void value",
                      binding.identity, header, kExportedVoid));
    else if (!is_exported_exactly(argument.value(), false))
      found.add(fmt::format(
          "the {} may match no value of '{}' here, because the old broker does not export that "
          "value exactly; bind it here with an AMQP client before its publishers change over",
          binding.identity, header));
  }
}

}  // namespace

Sentences find_changed_routes(const Estate& estate, const Target& target) {
  Sentences found(kNamedObjectsMax);
  const auto hash_otherwise = exchanges_that_hash_otherwise(target.comparison->here, estate);
  std::set<ObjectName> by_headers;
  for (const Definition& definition : movable_definitions(estate.definitions)) {
    const json::object& row = definition.value;
    if (definition.section == "exchanges") {
      std::string type = text_in(row, "type");
      if (type == "x-delayed-message")
        type = text_in(object_in(row, "arguments"), "x-delayed-type");
      if (type == "headers") by_headers.insert({text_in(row, "vhost"), text_in(row, "name")});
      const bool hashes_alike =
          !hash_otherwise.contains({text_in(row, "vhost"), text_in(row, "name")});
      if (const std::string_view change = change_of_exchange(type, hashes_alike, estate);
          !change.empty())
        found.add(fmt::format("{} ({}) {}", definition.identity, type, change));
    } else if (definition.section == "bindings") {
      const std::string source = text_in(row, "source");
      if (source == "amq.headers" || source == "amq.match" ||
          by_headers.contains({text_in(row, "vhost"), source}))
        check_header_binding(definition, found);
      else if (source.starts_with("amq.rabbitmq."))
        found.add(fmt::format("the {} gets the reports of both brokers", definition.identity));
    }
  }
  return found;
}

/// No other client asks for a name that the broker has chosen.
Sentences find_exclusive_uses(const Estate& estate) {
  Sentences found(kNamedObjectsMax);
  for (const auto& [name, queue] : estate.queues) {
    if (queue.kind == QueueKind::own || queue.kind == QueueKind::mqtt) continue;
    if (queue.kind == QueueKind::exclusive) {
      if (!name.name.starts_with("amq.gen"))
        found.add(describe("exclusive queue", name) + " can have an owner on each broker");
    } else if (queue.has_exclusive_consumer) {
      found.add(describe("queue", name) + " can have an exclusive consumer on each broker");
    } else if (queue.has_single_active_consumer) {
      found.add(describe("queue", name) +
                " has an active consumer on each broker while its consumers use both");
    }
  }
  return found;
}

Sentences find_drained_queues(const Estate& estate) {
  Sentences found(kNamedObjectsMax);
  for (const auto& [name, queue] : estate.queues)
    if ((queue.kind == QueueKind::ordinary || queue.of_session) && queue.consumers.empty() &&
        !queue.holds_retries)
      found.add(describe("queue", name));
  return found;
}

}  // namespace warren::migration
