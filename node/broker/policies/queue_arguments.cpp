#include "node/broker/policies/queue_arguments.h"

#include "base/error_cause.h"
#include "base/lenient_values.h"
#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/equivalence.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/inert.h"
#include "node/message/group_key.h"
#include "node/queues/stream/stream_start.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::broker {

namespace {

using metadata::QueueDef;
using metadata::QueueType;
using metadata::Values;
using Kind = Values::Kind;

/// What an argument's check finds wrong, as it stands behind the colon of the refusal.
using Finding = std::optional<std::string>;

bool is_integer(const FieldValue& value) {
  return value.as_int().has_value() && !std::holds_alternative<FieldTimestamp>(value.v);
}

Finding unacceptable(const FieldValue& value) {
  return fmt::format("{{unacceptable_type,{}}}", value.type_name());
}

Finding check_number(const Values& values, const FieldValue& value) {
  if (!is_integer(value)) return fmt::format("\"expected integer, got {}\"", value.type_name());
  const std::int64_t number = *value.as_int();
  if (values.kind == Kind::integer) return std::nullopt;
  if (number < 0) return fmt::format("{{value_negative,{}}}", number);
  if (number == 0 && values.kind == Kind::positive) return "{value_zero,0}";
  const auto size = static_cast<std::uint64_t>(number);
  if (size >= values.least && size <= values.most) return std::nullopt;
  return fmt::format(fmt::runtime(values.refusal), number);
}

Finding check_text(const Values& values, const FieldValue& value) {
  const auto* text = std::get_if<std::string>(&value.v);
  if (text == nullptr) return unacceptable(value);
  const bool good = values.kind == Kind::age    ? parse_max_age_ms(*text).has_value()
                    : values.kind == Kind::group_by ? parse_group_by(*text).has_value()
                    : values.kind == Kind::word ? std::ranges::count(values.words, *text) > 0
                                                : text->size() <= values.most;
  return good ? std::nullopt : Finding(fmt::format(fmt::runtime(values.refusal), *text));
}

Finding check_value(const Values& values, const FieldValue& value) {
  switch (values.kind) {
    case Kind::any: return std::nullopt;
    case Kind::boolean:
      return (values.also_as_text ? lenient_bool(value) : value.as_bool()) ? std::nullopt
                                                                           : unacceptable(value);
    case Kind::integer:
    case Kind::not_negative:
    case Kind::rate:
    case Kind::positive: return check_number(values, value);
    case Kind::text:
    case Kind::word:
    case Kind::group_by:
    case Kind::age: return check_text(values, value);
  }
  return std::nullopt;
}

Finding check_argument(const metadata::QueueArgument& row, const FieldValue& value,
                       const FieldTable& arguments) {
  if (auto wrong = check_value(row.values, value)) return wrong;
  if (row.needs.empty() || arguments.find(row.needs) != nullptr) return std::nullopt;
  return std::string(row.refusal_without);
}

Error refused(std::string_view argument, const QueueDef& def, std::string_view finding) {
  return make_error(Errc::invalid_argument,
                    fmt::format("invalid arg '{}' for queue '{}' in vhost '{}': {}", argument,
                                def.name, def.vhost, finding));
}

Result<void> check_properties(const QueueDef& def) {
  const char* wrong = def.auto_delete ? "auto-delete"
                      : def.exclusive ? "exclusive-owner"
                      : !def.durable  ? "non-durable"
                                      : nullptr;
  if (def.type == QueueType::classic || wrong == nullptr) return {};
  return make_error(Errc::invalid_argument,
                    fmt::format("invalid property '{}' for queue '{}' in vhost '{}'", wrong,
                                def.name, def.vhost),
                    Cause::invalid_queue_property);
}

}  // namespace

std::optional<std::int64_t> integer_argument(const FieldTable& arguments, std::string_view name) {
  const FieldValue* value = arguments.find(name);
  if (value == nullptr || !is_integer(*value)) return std::nullopt;
  return value->as_int();
}

std::optional<std::string_view> text_argument(const FieldTable& arguments, std::string_view name) {
  const FieldValue* value = arguments.find(name);
  const auto* text = value == nullptr ? nullptr : std::get_if<std::string>(&value->v);
  if (text == nullptr) return std::nullopt;
  return std::string_view(*text);
}

Result<QueueType> queue_type_of(const QueueDef& def, std::string_view vhost_default,
                                std::string_view node_default) {
  if (const FieldValue* value = def.arguments.find("x-queue-type")) {
    const auto* text = std::get_if<std::string>(&value->v);
    if (text == nullptr) return refused("x-queue-type", def, *unacceptable(*value));
    const auto type = metadata::parse_queue_type(*text);
    if (!type)
      return refused("x-queue-type", def, fmt::format("\"unsupported queue type '{}'\"", *text));
    return *type;
  }
  // Defaults are for queues that can have them: a temporary one is always classic.
  if (def.exclusive || def.auto_delete || !def.durable) return QueueType::classic;
  if (const auto type = metadata::parse_queue_type(vhost_default)) return *type;
  return metadata::parse_queue_type(node_default).value_or(QueueType::classic);
}

Result<void> validate_queue_arguments(const QueueDef& def) {
  // A client could escape the limits of an operator policy with it.
  if (metadata::is_inert(def.arguments))
    return refused(metadata::kInertArgument, def, "only a restore or an import of definitions may set it");
  if (const FieldValue* dlx = def.arguments.find("x-dead-letter-exchange");
      dlx != nullptr && !std::holds_alternative<std::string>(dlx->v))
    return make_error(
        Errc::invalid_argument,
        fmt::format("invalid type '{}' for arg 'x-dead-letter-exchange' in queue '{}' in vhost "
                    "'{}'",
                    dlx->type_name(), def.name, def.vhost));
  for (const metadata::QueueArgument& row : metadata::queue_arguments()) {
    const FieldValue* value = def.arguments.find(row.name);
    if (value == nullptr || !includes(row.types, def.type)) continue;
    if (ignores_argument(def, row.name)) continue;
    if (const auto finding = check_argument(row, *value, def.arguments))
      return refused(row.name, def, *finding);
  }
  for (const auto& [name, value] : def.arguments) {
    const auto* row = metadata::find_queue_argument(name);
    if (row != nullptr && !includes(row->types, def.type) && !ignores_argument(def, name))
      return make_error(
          Errc::invalid_argument,
          fmt::format("invalid arg '{}' for queue '{}' in vhost '{}' of queue type rabbit_{}_queue",
                      name, def.name, def.vhost, metadata::queue_type_name(def.type)));
  }
  if (integer_argument(def.arguments, "x-stream-max-segment-size-bytes").value_or(0) >
      metadata::kSegmentBytesMax)
    return make_error(Errc::invalid_argument,
                      "Exceeded max value for x-stream-max-segment-size-bytes");
  if (obeys_group_arguments(def) && text_argument(def.arguments, "x-requeue-to") == "back")
    return refused("x-requeue-to", def, "'back' would break the order that x-group-by keeps");
  return check_properties(def);
}

Result<void> validate_exchange_arguments(const metadata::ExchangeDef& def) {
  if (metadata::is_inert(def.arguments))
    return make_error(Errc::invalid_argument,
                      fmt::format("invalid arg '{}' for exchange '{}' in vhost '{}': only a restore or an import of "
                                  "definitions may set it", metadata::kInertArgument, def.name, def.vhost));
  const FieldValue* alternate = def.arguments.find("alternate-exchange");
  if (alternate == nullptr || std::holds_alternative<std::string>(alternate->v)) return {};
  return make_error(
      Errc::invalid_argument,
      fmt::format("invalid type '{}' for arg 'alternate-exchange' in exchange '{}' in vhost '{}'",
                  alternate->type_name(), def.name, def.vhost));
}

Result<void> check_equivalence(const QueueDef& existing, const QueueDef& requested) {
  if (metadata::is_locked(existing, requested))
    return make_error(Errc::already_exists, metadata::locked_text(existing));
  if (auto text = metadata::find_inequivalence(existing, requested))
    return make_error(Errc::conflict, std::move(*text));
  return {};
}

QueueDef relaxed_declaration(const QueueDef& existing, const QueueDef& requested) {
  if (existing.type != QueueType::quorum || requested.type != QueueType::classic || requested.exclusive) return requested;
  QueueDef relaxed = existing;
  for (const char* name : {"x-expires", "x-message-ttl", "x-dead-letter-exchange", "x-dead-letter-routing-key",
                           "x-max-length", "x-max-length-bytes", "x-single-active-consumer", "x-group-by"}) {
    std::erase_if(relaxed.arguments.entries(), [&](const auto& entry) { return entry.first == name; });
    if (const FieldValue* value = requested.arguments.find(name)) relaxed.arguments.set(name, *value);
  }
  return relaxed;
}

Result<void> check_equivalence(const metadata::ExchangeDef& existing,
                               const metadata::ExchangeDef& requested) {
  if (auto text = metadata::find_inequivalence(existing, requested))
    return make_error(Errc::conflict, std::move(*text));
  return {};
}

}  // namespace warren::broker
