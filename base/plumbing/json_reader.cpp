#include "base/plumbing/json_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace warren {

const boost::json::value* member_in(JsonRef from, std::string_view key) {
  return from.object == nullptr ? nullptr : from.object->if_contains(key);
}

const boost::json::value& value_in(JsonRef from, std::string_view key) {
  static const boost::json::value kMissing;
  const boost::json::value* member = member_in(from, key);
  return member == nullptr ? kMissing : *member;
}

std::string text_in(JsonRef from, std::string_view key, std::string_view otherwise) {
  return std::string(text_view_in(from, key, otherwise));
}

std::string_view text_view_in(JsonRef from, std::string_view key, std::string_view otherwise) {
  const boost::json::string* text = value_in(from, key).if_string();
  return text == nullptr ? otherwise : std::string_view(*text);
}

bool flag_in(JsonRef from, std::string_view key, bool otherwise) {
  const bool* flag = value_in(from, key).if_bool();
  return flag == nullptr ? otherwise : *flag;
}

std::int64_t integer_in(JsonRef from, std::string_view key, std::int64_t otherwise) {
  const boost::json::value& value = value_in(from, key);
  if (value.is_int64()) return value.get_int64();
  if (!value.is_number()) return otherwise;
  if (value.is_uint64())
    return static_cast<std::int64_t>(std::min<std::uint64_t>(value.get_uint64(), INT64_MAX));
  const double real = value.get_double();
  if (std::abs(real) < 0x1p63) return static_cast<std::int64_t>(real);
  return real < 0 ? -INT64_MAX : INT64_MAX;
}

std::uint64_t natural_of(const boost::json::value& value, std::uint64_t otherwise) {
  if (const std::uint64_t* number = value.if_uint64()) return *number;
  if (const std::int64_t* number = value.if_int64())
    return *number < 0 ? otherwise : static_cast<std::uint64_t>(*number);
  const double* real = value.if_double();
  if (real == nullptr || *real < 0 || *real != std::trunc(*real)) return otherwise;
  return *real < 0x1p64 ? static_cast<std::uint64_t>(*real) : UINT64_MAX;
}

std::uint64_t number_in(JsonRef from, std::string_view key, std::uint64_t otherwise) {
  return natural_of(value_in(from, key), otherwise);
}

const boost::json::array& array_in(JsonRef from, std::string_view key) {
  static const boost::json::array kMissing;
  const boost::json::array* array = value_in(from, key).if_array();
  return array == nullptr ? kMissing : *array;
}

const boost::json::object& object_of(const boost::json::value& value) {
  static const boost::json::object kMissing;
  return value.is_object() ? value.get_object() : kMissing;
}

const boost::json::object& object_in(JsonRef from, std::string_view key) {
  return object_of(value_in(from, key));
}

std::vector<std::string> texts_in(JsonRef from, std::string_view key) {
  std::vector<std::string> texts;
  for (const boost::json::value& item : array_in(from, key))
    if (item.is_string()) texts.emplace_back(item.get_string());
  return texts;
}

JsonReader JsonReader::operator[](std::string_view key) const {
  if (!exists() || !value_->is_object()) reject("an object");
  return {member_in(value_, key), fmt::format("{}{}{}", path_, path_.empty() ? "" : ".", key),
          fault_};
}

std::string JsonReader::text() const {
  if (exists() && value_->is_string()) return std::string(value_->get_string());
  reject("a string");
  return {};
}

template <class Number>
Number JsonReader::exact_number(std::string_view expected) const {
  boost::system::error_code error;
  const Number number = exists() ? value_->to_number<Number>(error) : 0;
  if (!exists() || error) reject(expected);
  return number;
}

std::int64_t JsonReader::integer() const { return exact_number<std::int64_t>("an integer"); }

std::uint64_t JsonReader::number() const { return exact_number<std::uint64_t>("a natural number"); }

std::vector<JsonReader> JsonReader::items(std::size_t most) const {
  std::vector<JsonReader> items;
  if (!exists() || !value_->is_array()) {
    reject("an array");
  } else if (value_->get_array().size() > most) {
    reject(fmt::format("an array of at most {} items", most));
  } else {
    items.reserve(value_->get_array().size());
    for (const boost::json::value& item : value_->get_array())
      items.push_back({&item, path_ + '[' + std::to_string(items.size()) + ']', fault_});
  }
  return items;
}

void JsonReader::reject(std::string_view expected) const {
  if (!ok()) return;
  const std::string subject = path_.empty() ? "the document" : "'" + path_ + "'";
  *fault_ = exists() ? fmt::format("{} is not {}", subject, expected) : subject + " is missing";
}

}  // namespace warren
