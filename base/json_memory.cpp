#include "base/json_memory.h"

#include <boost/json.hpp>

namespace warren {

namespace {

constexpr std::size_t kAllocationBytes = 16;  // the header of a table, and the allocator's rounding

}  // namespace

std::size_t memory_of(const boost::json::value& value) {
  if (const auto* object = value.if_object()) return memory_of(*object);
  if (const auto* text = value.if_string()) return text->size() + kAllocationBytes;
  const auto* items = value.if_array();
  if (items == nullptr) return 0;
  std::size_t bytes = items->capacity() * sizeof(boost::json::value) + kAllocationBytes;
  for (const boost::json::value& item : *items) bytes += memory_of(item);
  return bytes;
}

std::size_t memory_of(const boost::json::object& object) {
  std::size_t bytes = object.capacity() * sizeof(boost::json::key_value_pair) + kAllocationBytes;
  for (const auto& field : object)
    bytes += field.key().size() + kAllocationBytes + memory_of(field.value());
  return bytes;
}

}  // namespace warren
