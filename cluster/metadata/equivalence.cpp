#include "cluster/metadata/equivalence.h"

#include "cluster/metadata/argument_table.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/inert.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::metadata {

namespace {

std::string where(const char* kind, std::string_view name, std::string_view vhost) {
  return fmt::format("for {} '{}' in vhost '{}'", kind, name, vhost);
}

std::string differs(std::string_view what, const std::string& where, std::string_view received,
                    std::string_view current) {
  return fmt::format("inequivalent arg '{}' {}: received '{}' but current is '{}'", what, where,
                     received, current);
}

std::string differs(std::string_view what, const std::string& where, bool received, bool current) {
  return differs(what, where, std::string_view(received ? "true" : "false"),
                 std::string_view(current ? "true" : "false"));
}

bool same_value(const FieldValue& a, const FieldValue& b) {
  const auto left = a.as_int(), right = b.as_int();
  if (left && right) return *left == *right;
  return a == b;
}

std::string describe(const FieldValue* value) {
  if (value == nullptr) return "none";
  return fmt::format("the value '{}' of type '{}'", print_argument(*value), value->type_name());
}

std::optional<std::string> compare_argument(std::string_view name, const std::string& where,
                                            const FieldTable& existing,
                                            const FieldTable& requested) {
  const FieldValue* current = existing.find(name);
  const FieldValue* received = requested.find(name);
  if (current == nullptr && received == nullptr) return std::nullopt;
  if (current != nullptr && received != nullptr) {
    if (same_value(*current, *received)) return std::nullopt;
    return differs(name, where, print_argument(*received), print_argument(*current));
  }
  return fmt::format("inequivalent arg '{}' {}: received {} but current is {}", name, where,
                     describe(received), describe(current));
}

constexpr std::string_view kTypeArgument = queue_argument("x-queue-type").name;

/// The type of a queue stands beside its arguments: naming it, or leaving it to the default, is one.
std::optional<std::string> compare_type(const std::string& where, const QueueDef& existing,
                                        const QueueDef& requested) {
  if (existing.type == requested.type) return std::nullopt;
  if (auto text = compare_argument(kTypeArgument, where, existing.arguments, requested.arguments))
    return text;
  return differs(kTypeArgument, where, queue_type_name(requested.type),
                 queue_type_name(existing.type));
}

/// Release 0.8.0 accepts x-delivery-limit in the declaration of an existing classic queue, and ignores it.
bool is_limit_of_unlimited_classic_queue(const QueueDef& existing, std::string_view name) {
  return existing.type == QueueType::classic && name == queue_argument("x-delivery-limit").name &&
         existing.arguments.find(name) == nullptr;
}

QueueDef with_former_arguments(const QueueDef& queue, const FormerArguments& former) {
  QueueDef earlier;
  earlier.type = former.type;
  earlier.arguments = former.arguments;
  earlier.durable = queue.durable;
  earlier.exclusive = queue.exclusive;
  earlier.auto_delete = queue.auto_delete;
  earlier.ignores_grouping = queue.ignores_grouping;
  return earlier;
}

std::string print_table(const FieldTable& table) {
  std::string out = "[";
  for (const auto& [name, value] : table) {
    if (out.size() > 1) out += ',';
    out += fmt::format("{{<<\"{}\">>,{},{}}}", name, value.type_name(), print_argument(value));
  }
  return out + "]";
}

struct Printer {
  std::string operator()(std::monostate) const { return "undefined"; }
  std::string operator()(bool v) const { return v ? "true" : "false"; }
  template <class Number>
  std::string operator()(Number v) const {
    return fmt::format("{}", v);
  }
  std::string operator()(const FieldDecimal& v) const {
    return fmt::format("{{{},{}}}", v.scale, v.value);
  }
  std::string operator()(const FieldTimestamp& v) const { return std::to_string(v.seconds); }
  std::string operator()(const std::string& v) const { return v; }
  std::string operator()(const FieldBytes& v) const { return v.data; }
  std::string operator()(const FieldArray& v) const {
    std::string out = "[";
    for (const auto& item : v) {
      if (out.size() > 1) out += ',';
      out += fmt::format("{{{},{}}}", item.type_name(), print_argument(item));
    }
    return out + "]";
  }
  std::string operator()(const FieldTable& v) const { return print_table(v); }
};

}  // namespace

BindingDef normalised(BindingDef def) {
  std::stable_sort(def.arguments.entries().begin(), def.arguments.entries().end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  return def;
}

std::string print_argument(const FieldValue& value) { return std::visit(Printer{}, value.v); }

bool is_compared(const QueueArgument& row, QueueType type) { return includes(row.compared.types, type); }

std::optional<std::string> find_inequivalence(const QueueDef& existing, const QueueDef& requested,
                                              std::span<const std::string_view> uncompared) {
  for (const FormerArguments& former : existing.former)
    if (!find_inequivalence(with_former_arguments(existing, former), requested, uncompared)) return std::nullopt;
  const std::string place = where("queue", existing.name, existing.vhost);
  const bool is_durable = existing.durable && !existing.exclusive;
  const bool asks_durable = requested.durable && !requested.exclusive;
  if (is_durable != asks_durable) return differs("durable", place, asks_durable, is_durable);
  if (existing.auto_delete != requested.auto_delete)
    return differs("auto_delete", place, requested.auto_delete, existing.auto_delete);
  for (const QueueArgument& row : queue_arguments()) {  // the first that differs is named, as in RabbitMQ
    if (!is_compared(row, existing.type) || ignores_argument(existing, row.name)) continue;
    if (std::ranges::count(uncompared, row.name) != 0 || is_limit_of_unlimited_classic_queue(existing, row.name)) continue;
    if (auto text = row.name == kTypeArgument
                        ? compare_type(place, existing, requested)
                        : compare_argument(row.name, place, existing.arguments, requested.arguments))
      return text;
  }
  return std::nullopt;
}

std::optional<std::string> find_inequivalence(const ExchangeDef& existing,
                                              const ExchangeDef& requested) {
  const std::string place = where("exchange", existing.name, existing.vhost);
  if (existing.type != requested.type)
    return differs("type", place, std::string_view(requested.type), std::string_view(existing.type));
  if (existing.durable != requested.durable)
    return differs("durable", place, requested.durable, existing.durable);
  if (existing.auto_delete != requested.auto_delete)
    return differs("auto_delete", place, requested.auto_delete, existing.auto_delete);
  if (existing.internal != requested.internal)
    return differs("internal", place, requested.internal, existing.internal);
  if (auto text = compare_argument("alternate-exchange", place, existing.arguments,
                                   requested.arguments))
    return text;
  if (const auto wanted = requested_hash_algorithm(requested);
      wanted && *wanted != existing.hash_algorithm)
    return differs(kHashAlgorithmArgument, place, std::string_view(hash_algorithm_name(*wanted)),
                   std::string_view(hash_algorithm_name(existing.hash_algorithm)));
  if (existing.type == "x-delayed-message")
    return compare_argument("x-delayed-type", place, existing.arguments, requested.arguments);
  return std::nullopt;
}

void replace_arguments(QueueDef& queue, QueueType type, FieldTable arguments) {
  for (const std::string_view name : {kGroupByArgument, kGroupWindowArgument}) {
    const FieldValue* before = queue.arguments.find(name);
    const FieldValue* after = arguments.find(name);
    if (before != nullptr && after != nullptr ? *before != *after : before != after)
      queue.ignores_grouping = false;
  }
  if (const FieldValue* mark = queue.arguments.find(kInertArgument))
    arguments.set(std::string(kInertArgument), *mark);
  else
    arguments.erase(kInertArgument);
  queue.type = type;
  queue.arguments = std::move(arguments);
}

bool matches_former(const QueueDef& queue, const FormerArguments& former, const QueueDef& requested) {
  return !find_inequivalence(with_former_arguments(queue, former), requested);
}

const FormerArguments* find_used_former(const QueueDef& queue, const QueueDef& requested) {
  const auto matches = [&](const FormerArguments& former) { return matches_former(queue, former, requested); };
  const auto found = std::ranges::find_if(*queue.former, matches);
  return found == queue.former.end() || matches({queue.type, queue.arguments}) ? nullptr : &*found;
}

bool is_locked(const QueueDef& existing, const QueueDef& requested) {
  if (existing.exclusive != requested.exclusive) return true;
  // Connections are numbered by their node, and an exclusive queue lives on its connection's node.
  return existing.exclusive && (existing.owner_connection != requested.owner_connection ||
                                existing.home != requested.home);
}

std::string locked_text(const QueueDef& existing) {
  return fmt::format(
      "cannot obtain exclusive access to locked queue '{}' in vhost '{}'. It could be originally "
      "declared on another connection or the exclusive property value does not match that of the "
      "original declaration.",
      existing.name, existing.vhost);
}

}  // namespace warren::metadata
