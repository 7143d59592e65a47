#include "base/table_json.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <cmath>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/json_limits.h"
#include "base/text.h"

namespace warren {

namespace json = boost::json;

namespace {

constexpr std::size_t kNameBytes = 255;

/// Counts depth as FieldTable::decode does: the values of the outermost table have depth 0.
bool fits_depth(const json::value& value, std::size_t depth) {
  if (depth > kValueDepthMax) return false;
  if (const auto* list = value.if_array())
    for (const json::value& item : *list)
      if (!fits_depth(item, depth + 1)) return false;
  if (const auto* object = value.if_object())
    for (const auto& entry : *object)
      if (!fits_depth(entry.value(), depth + 1)) return false;
  return true;
}

Result<FieldValue> to_field(const json::value& value) {
  switch (value.kind()) {
    case json::kind::null: return FieldValue{};
    case json::kind::bool_: return FieldValue(value.get_bool());
    case json::kind::int64: return FieldValue(std::int64_t{value.get_int64()});
    case json::kind::uint64:
      return make_error(Errc::invalid_argument,
                        fmt::format("integer {} has more than 63 bits", value.get_uint64()));
    case json::kind::double_: return FieldValue(value.get_double());
    case json::kind::string: return FieldValue(std::string(value.get_string()));
    case json::kind::array: {
      FieldArray out;
      for (const json::value& item : value.get_array()) {
        auto field = to_field(item);
        if (!field) return field.error();
        out.push_back(std::move(*field));
      }
      return FieldValue(std::move(out));
    }
    case json::kind::object: {
      auto table = json_to_table(value.get_object());
      if (!table) return table.error();
      return FieldValue(std::move(*table));
    }
  }
  return make_error(Errc::internal, "unknown kind of JSON value");
}

/// Returns the longest prefix that is still a valid name when the JSON is read back. Each invalid
/// UTF-8 byte is written as U+FFFD, which takes three bytes.
std::string_view readable_part(std::string_view name) {
  std::size_t read = 0, written = 0;
  while (read < name.size()) {
    const std::size_t length = utf8_length(name.substr(read));
    written += length == 0 ? 3 : length;
    if (written > kNameBytes) break;
    read += length == 0 ? 1 : length;
  }
  return name.substr(0, read);
}

struct ToJson {
  json::value operator()(std::monostate) const { return nullptr; }
  json::value operator()(bool v) const { return v; }
  json::value operator()(float v) const { return static_cast<double>(v); }
  json::value operator()(double v) const { return v; }
  template <class Int>
  requires std::is_integral_v<Int> json::value operator()(Int v) const {
    return static_cast<std::int64_t>(v);
  }
  json::value operator()(const FieldDecimal& v) const {
    return static_cast<double>(v.value) / std::pow(10.0, v.scale);
  }
  json::value operator()(const FieldTimestamp& v) const {
    return static_cast<std::int64_t>(v.seconds);
  }
  json::value operator()(const std::string& v) const { return json::string(v.data(), v.size()); }
  json::value operator()(const FieldBytes& v) const { return (*this)(v.data); }
  json::value operator()(const FieldArray& v) const {
    json::array out;
    for (const FieldValue& item : v) out.push_back(std::visit(*this, item.v));
    return out;
  }
  json::value operator()(const FieldTable& v) const { return table_to_json(v); }
};

}  // namespace

Result<FieldTable> json_to_table(const json::object& object) {
  FieldTable out;
  for (const auto& [name, value] : object) {
    if (name.size() > kNameBytes)
      return make_error(Errc::invalid_argument,
                        fmt::format("the name of argument '{}...' is longer than {} bytes",
                                    std::string_view(name.substr(0, 32)), kNameBytes));
    // A deeper table could be encoded, for example into the Raft log, but never decoded.
    if (!fits_depth(value, 0))
      return make_error(Errc::invalid_argument, fmt::format("'{}' is nested deeper than {} levels",
                                                            std::string(name), kValueDepthMax));
    auto field = to_field(value);
    if (!field)
      return make_error(field.error().code,
                        fmt::format("argument '{}': {}", std::string(name), field.error().text));
    out.entries().emplace_back(std::string(name), std::move(*field));
  }
  return out;
}

json::object table_to_json(const FieldTable& table) {
  json::object out;
  for (const auto& [name, value] : table) out[readable_part(name)] = std::visit(ToJson{}, value.v);
  return out;
}

}  // namespace warren
