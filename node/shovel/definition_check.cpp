// Validates the value of a shovel with the rules and error texts of RabbitMQ.

#include <fmt/format.h>

#include <array>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/shovel/definition.h"
#include "node/shovel/value_checks.h"

namespace warren::shovel {

namespace json = boost::json;

namespace {

using checks::check_terms;
using checks::shown;
using checks::Term;

/// Erlang and PHP write an empty object as an empty list.
std::string object(std::string_view key, const json::value& value) {
  if (value.is_object() || (value.is_array() && value.get_array().empty())) return {};
  return fmt::format("{} should be an object, actually was {}", key, shown(value));
}

std::string protocol(std::string_view key, const json::value& value) {
  if (value == "amqp091" || value == "amqp10" || value == "local") return {};
  return fmt::format(
      R"({} should be one of [<<"amqp091">>,<<"amqp10">>,<<"local">>], actually was {})", key,
      shown(value));
}

std::string delete_after(std::string_view key, const json::value& value) {
  const auto* count = value.if_int64();
  // The JSON parser turns an integer of more than 64 bits into a double.
  const bool is_huge = value.is_uint64() || (value.is_double() && value.get_double() >= 0x1p63);
  if ((count != nullptr && *count >= 0) || is_huge ||
      (value.is_string() &&
       (value.get_string() == "never" || value.get_string() == "queue-length")))
    return {};
  return fmt::format(
      R"({} should be a number greater than or equal to 0, "never" or "queue-length", actually was {})",
      key, shown(value));
}

constexpr std::array kTerms{Term{"internal", checks::boolean},
                            Term{"internal_owner", object},
                            Term{"reconnect-delay", checks::number},
                            Term{"ack-mode", checks::ack_mode},
                            Term{"src-protocol", protocol},
                            Term{"dest-protocol", protocol},
                            Term{"src-uri", checks::uris, true},
                            Term{"src-exchange", checks::name},
                            Term{"src-exchange-key", checks::text},
                            Term{"src-queue", checks::name},
                            Term{"src-queue-args", object},
                            Term{"src-consumer-args", object},
                            Term{"prefetch-count", checks::number},
                            Term{"src-prefetch-count", checks::number},
                            Term{"delete-after", delete_after},
                            Term{"src-delete-after", delete_after},
                            Term{"src-predeclared", checks::boolean},
                            Term{"dest-uri", checks::uris, true},
                            Term{"dest-exchange", checks::name},
                            Term{"dest-exchange-key", checks::text},
                            Term{"dest-queue", checks::name},
                            Term{"dest-queue-args", object},
                            Term{"add-forward-headers", checks::boolean},
                            Term{"add-timestamp-header", checks::boolean},
                            Term{"dest-add-forward-headers", checks::boolean},
                            Term{"dest-add-timestamp-header", checks::boolean},
                            Term{"publish-properties", object},
                            Term{"dest-publish-properties", object},
                            Term{"dest-predeclared", checks::boolean},
                            Term{"src-address", checks::text},
                            Term{"dest-address", checks::text},
                            Term{"dest-properties", object},
                            Term{"dest-application-properties", object},
                            Term{"dest-message-annotations", object}};

constexpr std::array kProperties{
    Term{"content_type", checks::name},    Term{"content_encoding", checks::name},
    Term{"delivery_mode", checks::number}, Term{"priority", checks::number},
    Term{"correlation_id", checks::name},  Term{"reply_to", checks::name},
    Term{"expiration", checks::name},      Term{"message_id", checks::name},
    Term{"timestamp", checks::number},     Term{"type", checks::name},
    Term{"user_id", checks::name},         Term{"app_id", checks::name},
    Term{"cluster_id", checks::name}};

bool speaks_amqp10(const json::object& all, std::string_view end) {
  return value_in(all, fmt::format("{}-protocol", end)) == "amqp10";
}

/// Refuses the keys that the protocol of their end does not have.
void check_protocols(const json::object& all, std::vector<std::string>& faults) {
  constexpr std::array kOnlyAmqp10{"src-address", "dest-address", "dest-properties",
                                   "dest-application-properties", "dest-message-annotations"};
  constexpr std::array kNotAmqp10{"src-exchange",
                                  "src-exchange-key",
                                  "src-queue",
                                  "src-queue-args",
                                  "src-consumer-args",
                                  "dest-exchange",
                                  "dest-exchange-key",
                                  "dest-queue",
                                  "dest-queue-args",
                                  "publish-properties",
                                  "dest-publish-properties"};
  const auto end_of = [](std::string_view key) { return key.starts_with("src") ? "src" : "dest"; };
  for (const std::string_view key : kOnlyAmqp10)
    if (all.contains(key) && !speaks_amqp10(all, end_of(key)))
      faults.push_back(fmt::format("{} needs {}-protocol amqp10", key, end_of(key)));
  for (const std::string_view key : kNotAmqp10)
    if (all.contains(key) && speaks_amqp10(all, end_of(key)))
      faults.push_back(fmt::format("{} cannot be used with AMQP 1.0", key));
  for (const std::string_view end : {"src", "dest"})
    if (speaks_amqp10(all, end) && !all.contains(fmt::format("{}-address", end)))
      faults.push_back(fmt::format("Must specify '{}-address' for AMQP 1.0", end));
  if (const auto changes = read_section_changes(all); !changes)
    faults.push_back(changes.error().text);
  if (!speaks_amqp10(all, "src")) return;
  for (const char* key : {"src-delete-after", "delete-after"})
    if (const auto* after = all.if_contains(key); after != nullptr && *after == "queue-length")
      faults.push_back(fmt::format("{} cannot be queue-length with AMQP 1.0", key));
  if (!speaks_amqp10(all, "dest") && !all.contains("dest-queue") && !all.contains("dest-exchange"))
    faults.emplace_back("Must specify 'dest-exchange' or 'dest-queue' for a source in AMQP 1.0");
}

void check_together(const json::object& all, std::vector<std::string>& faults) {
  const auto has = [&](std::string_view key) { return all.contains(key); };
  if (!has("src-exchange") && !has("src-queue") && !speaks_amqp10(all, "src"))
    faults.emplace_back("Must specify 'src-exchange' or 'src-queue'");
  if (has("src-exchange") && has("src-queue"))
    faults.emplace_back("Cannot specify 'src-exchange' and 'src-queue'");
  const auto* after = all.if_contains("src-delete-after");
  if (after == nullptr) after = all.if_contains("delete-after");
  const auto* mode = all.if_contains("ack-mode");
  if (after != nullptr && after->is_number() && mode != nullptr && *mode == "no-ack")
    faults.emplace_back("Cannot specify 'no-ack' and numerical 'delete-after'");
  if (has("dest-exchange") && has("dest-queue"))
    faults.emplace_back("Cannot specify 'dest-exchange' and 'dest-queue'");
}

/// A routing key must fit a frame, unless its end names a queue and therefore never sends the key.
void check_routing_keys(const json::object& all, std::vector<std::string>& faults) {
  for (const std::string_view end : {"src", "dest"}) {
    const std::string key = fmt::format("{}-exchange-key", end);
    const auto* value = all.if_contains(key);
    const auto* queue = all.if_contains(fmt::format("{}-queue", end));
    if (value == nullptr || (queue != nullptr && *queue != "")) continue;
    if (std::string fault = checks::name(key, *value); !fault.empty())
      faults.push_back(std::move(fault));
  }
}

/// An end that speaks AMQP 1.0 needs a host.
void check_hosts(const json::object& all, std::vector<std::string>& faults) {
  for (const std::string_view end : {"src", "dest"}) {
    if (!speaks_amqp10(all, end)) continue;
    const std::string key = fmt::format("{}-uri", end);
    const auto& value = all.at(key);
    const json::array one{value};
    for (const auto& item : value.is_array() ? value.get_array() : one)
      if (const auto uri = parse_uri(item.get_string()); uri && uri->is_here())
        faults.push_back(fmt::format("{} needs a host for AMQP 1.0, such as localhost", key));
  }
}

/// The broker and the virtual host that an end tries first.
std::string first_place_of(const json::object& all, std::string_view end) {
  const json::value& uris = all.at(fmt::format("{}-uri", end));
  if (uris.is_array() && uris.get_array().empty()) return std::string(end);
  const auto uri = parse_uri((uris.is_array() ? uris.get_array().front() : uris).get_string());
  if (!uri) return std::string(end);
  if (uri->is_here() || value_in(all, fmt::format("{}-protocol", end)) == "local")
    return "/" + uri->vhost;
  return fmt::format("{}:{}/{}", uri->host, uri->port, uri->vhost);
}

/// A shovel from a queue to itself would move the same messages for ever.
void check_ends_differ(const json::object& all, std::vector<std::string>& faults) {
  const bool uses_default_exchange = value_in(all, "dest-exchange") == "";
  const std::string from = text_in(all, "src-queue", text_view_in(all, "src-address"));
  const std::string to = text_in(all, uses_default_exchange ? "dest-exchange-key" : "dest-queue",
                                 text_view_in(all, "dest-address"));
  if (!from.empty() && from == to && first_place_of(all, "src") == first_place_of(all, "dest"))
    faults.push_back(fmt::format("Source and destination are the same queue, '{}'", from));
}

}  // namespace

std::vector<std::string> faults_of(std::string_view name, const json::value& value) {
  std::vector<std::string> faults;
  const auto* all = value.if_object();
  if (all == nullptr) return {"the value of a shovel is a JSON object"};
  check_together(*all, faults);
  check_protocols(*all, faults);
  check_terms(name, kTerms, *all, faults);
  for (const char* key : {"publish-properties", "dest-publish-properties"})
    if (const auto* given = all->if_contains(key); given != nullptr && given->is_object())
      check_terms(key, kProperties, given->get_object(), faults);
  if (faults.empty()) check_routing_keys(*all, faults);
  if (faults.empty()) check_hosts(*all, faults);
  if (faults.empty()) check_ends_differ(*all, faults);
  return faults;
}

}  // namespace warren::shovel
