#include "node/broker/policies/argument_limit.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::broker {

namespace {

std::size_t count_nested_values(const FieldValue& value);

std::size_t count_nested_values(const FieldTable& table) {
  std::size_t count = 0;
  for (const auto& entry : table) count += count_nested_values(entry.second);
  return count;
}

std::size_t count_nested_values(const FieldValue& value) {
  if (const FieldTable* table = value.as_table())
    return table->size() + count_nested_values(*table);
  std::size_t count = 0;
  if (const FieldArray* array = value.as_array())
    for (const FieldValue& item : *array) count += 1 + count_nested_values(item);
  return count;
}

}  // namespace

Result<void> check_argument_count(const FieldTable& arguments, const FieldTable* stored) {
  if (arguments.size() > std::max(kArgumentCountMax, stored == nullptr ? 0 : stored->size()))
    return make_error(Errc::invalid_argument,
                      fmt::format("too many arguments: {} were given, and the limit is {}",
                                  arguments.size(), kArgumentCountMax));
  const std::size_t nested = count_nested_values(arguments);
  if (nested <= kNestedArgumentValuesMax ||
      (stored != nullptr && nested <= count_nested_values(*stored)))
    return {};
  return make_error(
      Errc::invalid_argument,
      fmt::format("too many values within the arguments: {} were given, and the limit is {}",
                  nested, kNestedArgumentValuesMax));
}

}  // namespace warren::broker
