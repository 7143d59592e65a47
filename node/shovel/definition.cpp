#include "node/shovel/definition.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>

#include "base/error_cause.h"
#include "base/table_json.h"
#include "node/message/text_properties.h"
#include "node/shovel/value_checks.h"

namespace warren::shovel {

namespace json = boost::json;

namespace {

/// Returns the value of the first key that is present. The later keys are older names of the same
/// setting.
const json::value* first(const json::object& all, std::initializer_list<std::string_view> keys) {
  for (const std::string_view key : keys)
    if (const auto* found = all.if_contains(key)) return found;
  return nullptr;
}

std::string text(const json::value* value) {
  return value == nullptr ? std::string() : std::string(value->get_string());
}

std::optional<std::string> maybe_text(const json::value* value) {
  return value == nullptr ? std::nullopt : std::optional(text(value));
}

bool flag(const json::value* value) { return value != nullptr && value->get_bool(); }

std::vector<Uri> uris(const json::value& value) {
  std::vector<Uri> out;
  const auto add = [&](const json::value& one) { out.push_back(*parse_uri(text(&one))); };
  if (const auto* list = value.if_array())
    for (const auto& one : *list) add(one);
  else
    add(value);
  return out;
}

Result<void> read_table(const json::value* value, FieldTable& out) {
  if (value == nullptr || !value->is_object()) return {};  // an empty list stands for no entries
  auto table = json_to_table(value->get_object());
  if (!table) return table.error();
  out = std::move(*table);
  return {};
}

DeleteAfter delete_after(const json::value* value) {
  using Kind = DeleteAfter::Kind;
  if (value == nullptr) return {};
  if (const auto* count = value->if_int64())
    return {Kind::count, static_cast<std::uint64_t>(*count)};
  if (value->is_number()) return {Kind::count, std::numeric_limits<std::int64_t>::max()};
  return {*value == "queue-length" ? Kind::queue_length : Kind::never, 0};
}

amqp::BasicProperties properties(const json::value* value) {
  amqp::BasicProperties out;
  if (value == nullptr || !value->is_object()) return out;
  const auto& all = value->get_object();
  for (const auto& [name, property] : amqp::kTextProperties)
    out.*property = maybe_text(all.if_contains(name));
  const auto number = [&](const char* key) -> std::optional<std::uint64_t> {
    const auto* given = all.if_contains(key);
    if (given == nullptr) return std::nullopt;
    boost::system::error_code ignored;
    return given->to_number<std::uint64_t>(ignored);
  };
  const auto small = [&](const char* key) -> std::optional<std::uint8_t> {
    const auto given = number(key);
    if (!given) return std::nullopt;
    return static_cast<std::uint8_t>(std::min<std::uint64_t>(*given, 255));
  };
  out.delivery_mode = small("delivery_mode");
  out.priority = small("priority");
  out.timestamp = number("timestamp");
  return out;
}

Result<void> read_source(const json::object& all, Source& out) {
  out.uris = uris(all.at("src-uri"));
  out.address = maybe_text(all.if_contains("src-address"));
  out.queue = text(all.if_contains("src-queue"));
  out.exchange = text(all.if_contains("src-exchange"));
  out.exchange_key = text(all.if_contains("src-exchange-key"));
  out.predeclared = flag(all.if_contains("src-predeclared"));
  if (const auto* count = first(all, {"src-prefetch-count", "prefetch-count"}))
    out.prefetch = static_cast<std::uint16_t>(checks::saturated(*count, 0, UINT16_MAX));
  out.delete_after = delete_after(first(all, {"src-delete-after", "delete-after"}));
  if (auto ok = read_table(all.if_contains("src-queue-args"), out.queue_arguments); !ok) return ok;
  return read_table(all.if_contains("src-consumer-args"), out.consumer_arguments);
}

Result<void> read_destination(const json::object& all, Destination& out) {
  out.uris = uris(all.at("dest-uri"));
  out.address = maybe_text(all.if_contains("dest-address"));
  auto sections = read_section_changes(all);
  if (!sections) return sections.error();
  out.sections = std::move(*sections);
  out.queue = maybe_text(all.if_contains("dest-queue"));
  out.exchange = maybe_text(all.if_contains("dest-exchange"));
  out.exchange_key = maybe_text(all.if_contains("dest-exchange-key"));
  out.predeclared = flag(all.if_contains("dest-predeclared"));
  out.forward_headers = flag(first(all, {"dest-add-forward-headers", "add-forward-headers"}));
  out.timestamp_header = flag(first(all, {"dest-add-timestamp-header", "add-timestamp-header"}));
  out.properties = properties(first(all, {"dest-publish-properties", "publish-properties"}));
  return read_table(all.if_contains("dest-queue-args"), out.queue_arguments);
}

/// Removes the parts of an end's URIs that its protocol ignores.
void fit_to_protocol(const json::object& all, std::string_view end, std::vector<Uri>& uris,
                     std::vector<std::string>& warnings) {
  const std::string protocol = text(all.if_contains(fmt::format("{}-protocol", end)));
  for (Uri& uri : uris) {
    if (protocol == "local" && !uri.is_here()) {
      warnings.push_back(
          fmt::format("ignores the host of {0}-uri, because {0}-protocol is local", end));
      uri.host.clear();
      uri.tls = false;
    }
    const std::string sasl = uri.option("sasl");
    if (protocol == "amqp10" && !sasl.empty() && sasl != "plain" && sasl != "anon" &&
        sasl != "external" && sasl != "none") {
      warnings.push_back(fmt::format(
          "ignores the option sasl of {}-uri, which is not plain, anon, external or none", end));
      uri.options.erase("sasl");
    }
  }
}

}  // namespace

std::vector<std::string> Definition::vhosts_here() const {
  std::vector<std::string> out;
  for (const auto* uris : {&source.uris, &destination.uris})
    for (const Uri& uri : *uris)
      if (uri.is_here()) out.push_back(uri.vhost);
  return out;
}

Result<Definition> read_definition(std::string_view vhost, std::string_view name,
                                   const json::value& value, const Defaults& defaults) {
  if (const auto faults = faults_of(name, value); !faults.empty())
    return make_error(Errc::invalid_argument,
                      fmt::format("Validation failed\n\n{}", fmt::join(faults, "\n")),
                      Cause::validation_failed);
  const auto& all = value.get_object();
  Definition out;
  out.vhost = vhost;
  out.name = name;
  if (auto ok = read_source(all, out.source); !ok) return ok.error();
  if (auto ok = read_destination(all, out.destination); !ok) return ok.error();
  fit_to_protocol(all, "src", out.source.uris, out.warnings);
  fit_to_protocol(all, "dest", out.destination.uris, out.warnings);
  for (const std::string& property : out.destination.sections.unknown_properties)
    out.warnings.push_back(fmt::format(
        "ignores '{}' in dest-properties, because AMQP 1.0 has no such property or value",
        property));
  const std::string mode = text(all.if_contains("ack-mode"));
  if (mode == "on-publish") out.ack_mode = AckMode::on_publish;
  if (mode == "no-ack") out.ack_mode = AckMode::no_ack;
  if (const auto* delay = all.if_contains("reconnect-delay"))
    out.reconnect_delay_s = static_cast<std::uint32_t>(checks::saturated(*delay, 0, UINT32_MAX));
  if (!all.contains("src-predeclared")) out.source.predeclared = defaults.predeclared;
  if (!all.contains("dest-predeclared")) out.destination.predeclared = defaults.predeclared;
  for (auto* end : {&out.source.uris, &out.destination.uris})
    for (Uri& uri : *end)
      if (uri.tls) uri.options.insert(defaults.tls_options.begin(), defaults.tls_options.end());
  return out;
}

Result<Definition> read_static_definition(std::string_view name, json::value value,
                                          const Defaults& defaults) {
  const auto take = [&](const char* key) -> Result<std::vector<Declaration>> {
    const json::value* list = value.is_object() ? value.get_object().if_contains(key) : nullptr;
    if (list == nullptr) return std::vector<Declaration>();
    auto read = read_declarations(*list);
    value.get_object().erase(key);
    return read;
  };
  auto at_source = take("src-declarations");
  if (!at_source) return at_source.error();
  auto at_destination = take("dest-declarations");
  if (!at_destination) return at_destination.error();
  auto out = read_definition("/", name, value, defaults);
  if (!out) return out;
  if (out->source.delete_after.kind != DeleteAfter::Kind::never)
    return make_error(Errc::invalid_argument, "a static shovel cannot delete itself");
  if ((out->source.address && !at_source->empty()) ||
      (out->destination.address && !at_destination->empty()))
    return make_error(Errc::invalid_argument, "an end that speaks AMQP 1.0 has no declarations");
  out->is_static = true;
  out->source.declarations = std::move(*at_source);
  out->destination.declarations = std::move(*at_destination);
  return out;
}

}  // namespace warren::shovel
