#include "base/json_text.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <cmath>
#include <iterator>

#include "base/json_limits.h"
#include "base/text.h"

namespace warren {

namespace json = boost::json;

void append_json(std::string& out, const json::object& object) {
  char between = '{';
  for (const auto& [key, value] : object) {
    out.push_back(between);
    append_json_string(out, {key.data(), key.size()});
    out.push_back(':');
    append_json(out, value);
    between = ',';
  }
  if (object.empty()) out.push_back('{');
  out.push_back('}');
}

void append_json(std::string& out, const json::value& value) {
  switch (value.kind()) {
    case json::kind::null: out += "null"; return;
    case json::kind::bool_: out += value.get_bool() ? "true" : "false"; return;
    case json::kind::int64: out += fmt::format_int(value.get_int64()).c_str(); return;
    case json::kind::uint64: out += fmt::format_int(value.get_uint64()).c_str(); return;
    case json::kind::double_: {
      const double number = value.get_double();
      if (!std::isfinite(number)) {
        out += "null";
        return;
      }
      const std::size_t begin = out.size();
      fmt::format_to(std::back_inserter(out), "{}", number);
      if (out.find_first_of(".e", begin) == std::string::npos) out += ".0";
      return;
    }
    case json::kind::string:
      return append_json_string(out, {value.get_string().data(), value.get_string().size()});
    case json::kind::object: return append_json(out, value.get_object());
    case json::kind::array: {
      char between = '[';
      for (const auto& item : value.get_array()) {
        out.push_back(between);
        append_json(out, item);
        between = ',';
      }
      if (value.get_array().empty()) out.push_back('[');
      out.push_back(']');
      return;
    }
  }
}

std::string json_text(const json::value& value) {
  std::string out;
  append_json(out, value);
  return out;
}

boost::json::value parsed_json(const std::string& text) {
  boost::system::error_code ec;
  auto value = boost::json::parse(text, ec, {}, deep_json());
  return ec ? boost::json::value(nullptr) : value;
}

}  // namespace warren
