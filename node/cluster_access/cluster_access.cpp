#include "node/cluster_access/cluster_access.h"

#include <utility>

#include "base/error_cause.h"

namespace warren::cluster_access {

void commit_all(ClusterAccess& env, std::vector<metadata::Command> commands, Done done) {
  if (commands.empty()) return done({});
  env.propose(std::move(commands),
              [done = std::move(done)](const std::vector<Result<void>>& results) {
                for (const Result<void>& result : results)
                  if (!result) return done(result);
                done({});
              });
}

std::uint64_t number_in(const json::object& object, std::string_view key) {
  const json::value* value = object.if_contains(key);
  if (value == nullptr) return 0;
  if (value->is_uint64()) return value->get_uint64();
  return value->is_int64() ? static_cast<std::uint64_t>(value->get_int64()) : 0;
}

bool flag_in(const json::object& object, std::string_view key) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_bool() && value->get_bool();
}

std::string text_in(const json::object& object, std::string_view key) {
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
}

const json::array& array_in(const json::object& object, std::string_view key) {
  static const json::array kNone;
  const json::value* value = object.if_contains(key);
  return value != nullptr && value->is_array() ? value->get_array() : kNone;
}

const json::object& object_of(const json::value& value) {
  static const json::object kNone;
  return value.is_object() ? value.get_object() : kNone;
}

const json::object& object_in(const json::object& object, std::string_view key) {
  static const json::value kNull;
  const json::value* value = object.if_contains(key);
  return object_of(value != nullptr ? *value : kNull);
}

std::vector<std::string> texts_in(const json::object& object, std::string_view key) {
  std::vector<std::string> texts;
  for (const json::value& item : array_in(object, key))
    if (item.is_string()) texts.emplace_back(item.get_string());
  return texts;
}

json::array to_json_array(const std::vector<std::string>& texts) {
  json::array array;
  for (const std::string& text : texts) array.emplace_back(text);
  return array;
}

json::object failure_fields(const Error& error) {
  return {
      {"error", errc_name(error.code)}, {"text", error.text}, {"cause", wire_name(error.cause)}};
}

Result<void> failure_in(const json::object& object) {
  const std::string name = text_in(object, "error");
  if (name.empty()) return {};
  Errc code = Errc::invalid_argument;
  while (code != Errc::internal && name != errc_name(code))
    code = static_cast<Errc>(static_cast<int>(code) + 1);
  return received_error(code, text_in(object, "text"), text_in(object, "cause"));
}

}  // namespace warren::cluster_access
