#include "cluster/transport/calls/call_args.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <cmath>

#include "base/json_limits.h"
#include "base/plumbing/json_reader.h"

namespace warren::transport {

namespace json = boost::json;

namespace {

/// Numbers beyond a double read as infinity, which does not read again once it is written.
bool is_finite(const json::value& value) {
  if (value.is_double()) return std::isfinite(value.get_double());
  if (value.is_array())
    return std::all_of(value.get_array().begin(), value.get_array().end(), is_finite);
  if (!value.is_object()) return true;
  return std::all_of(value.get_object().begin(), value.get_object().end(),
                     [](const auto& cell) { return is_finite(cell.value()); });
}

}  // namespace

std::string encode_call_json(const json::object& object) {
  const auto* raw = member_in(object, kRawBytesKey);
  if (raw == nullptr || !raw->is_string()) return json::serialize(object);
  json::object rest;
  for (const auto& cell : object)
    if (&cell.value() != raw) rest.emplace(cell.key(), cell.value());
  std::string text = json::serialize(rest);
  text.reserve(text.size() + 1 + raw->get_string().size());
  text.push_back('\0');
  text.append(raw->get_string().data(), raw->get_string().size());
  return text;
}

std::string encode_call_json(const json::value& value) {
  return value.is_object() ? encode_call_json(value.get_object()) : json::serialize(value);
}

std::pair<std::string_view, std::optional<std::string_view>> split_raw_bytes(
    std::string_view text) {
  const std::size_t cut = text.find('\0');
  if (cut == std::string_view::npos) return {text, std::nullopt};
  return {text.substr(0, cut), text.substr(cut + 1)};
}

Result<json::object> parse_call_args(std::string_view bytes) {
  const auto [text, raw] = split_raw_bytes(bytes);
  boost::system::error_code error;
  json::parse_options parsing = deep_json();
  parsing.allow_invalid_utf8 = true;  // names are bytes
  json::value args = json::parse({text.data(), text.size()}, error, {}, parsing);
  if (error || !args.is_object())
    return make_error(Errc::invalid_argument, "the arguments are not a JSON object");
  if (!is_finite(args)) return make_error(Errc::invalid_argument, "a number in the arguments is too large");
  if (raw) args.get_object()[kRawBytesKey] = *raw;
  return std::move(args.get_object());
}

std::set<std::string, std::less<>> wanted_columns(const json::object& args) {
  const std::vector<std::string> columns = texts_in(args, "columns");
  return {columns.begin(), columns.end()};
}

}  // namespace warren::transport
