#include "node/broker/definitions/exact_arguments.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/encoding.h"
#include "base/json_text.h"
#include "base/table_json.h"
#include "base/text.h"

namespace warren::broker {
namespace {

constexpr std::string_view kExactArgumentsField = "arguments_hex";

bool fits_json(const FieldTable::Entry& entry);

/// The width of an integer does not count, because it has no effect.
bool fits_json(const FieldValue& value) {
  if (const auto* text = std::get_if<std::string>(&value.v)) return is_utf8(*text);
  if (const FieldArray* items = value.as_array())
    return std::ranges::all_of(*items, [](const FieldValue& item) { return fits_json(item); });
  if (const FieldTable* table = value.as_table())
    return std::ranges::all_of(*table, [](const auto& entry) { return fits_json(entry); });
  return value.is_void() || std::holds_alternative<bool>(value.v) ||
         (value.as_int() && !std::holds_alternative<FieldTimestamp>(value.v));
}

bool fits_json(const FieldTable::Entry& entry) {
  return is_utf8(entry.first) && fits_json(entry.second);
}

/// The table as a reader of the exported text sees it.
boost::json::value as_exported(const FieldTable& table) {
  auto parsed = parse_json(json_text(table_to_json(table)));
  return parsed ? std::move(*parsed) : boost::json::value(boost::json::object());
}

}  // namespace

void put_exact_arguments(boost::json::object& definition, const FieldTable& arguments) {
  boost::json::array exact;
  for (const FieldTable::Entry& entry : arguments) {
    if (fits_json(entry)) continue;
    FieldTable alone;
    alone.entries().push_back(entry);
    const auto imported = json_to_table(as_exported(alone).get_object());
    if (!imported || *imported != alone) exact.emplace_back(to_hex(alone.encode()));
  }
  if (!exact.empty()) definition[kExactArgumentsField] = std::move(exact);
}

Result<FieldTable> read_exact_arguments(const Fields& definition) {
  const auto shown = definition.object("arguments");
  if (!shown) return shown.error();
  auto table = json_to_table(*shown);
  if (!table) return definition.wrong(table.error().text);
  const auto exact = definition.words(kExactArgumentsField);
  if (!exact) return exact.error();
  // Several names that are not UTF-8 may be shown as the same one.
  FieldTable replacements;
  boost::json::object replaced;
  for (const std::string& hex : *exact) {
    const auto alone = FieldTable::decode(from_hex(hex).value_or(""));
    if (!alone || alone->size() != 1)
      return definition.wrong("field 'arguments_hex' does not hold encoded arguments");
    const boost::json::value exported = as_exported(*alone);
    for (const auto& [name, value] : exported.get_object()) {
      const boost::json::value* now = shown->if_contains(name);
      if (now == nullptr || (*now != value && name == alone->begin()->first)) continue;
      replaced[name] = true;
      replacements.entries().push_back(*alone->begin());
    }
  }
  std::erase_if(table->entries(),
                [&](const auto& entry) { return replaced.contains(entry.first); });
  table->entries().insert(table->entries().end(), replacements.begin(), replacements.end());
  return table;
}

}  // namespace warren::broker
