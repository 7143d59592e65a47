#include "node/broker/definitions/last_backup.h"

#include <boost/json/serialize.hpp>
#include <string>

#include "node/broker/definitions/json_values.h"

namespace warren::broker {

namespace {

constexpr std::string_view kRestoreParameterPrefix = "warren_restore_";

std::string restore_parameter(std::string_view key) {
  return std::string(kRestoreParameterPrefix).append(key);
}

}  // namespace

std::optional<LastBackup> last_backup(const metadata::Catalogue& catalogue) {
  for (const metadata::ParameterDef& parameter : catalogue.parameters()) {
    if (!parameter.vhost.empty() || parameter.name != kLastBackupParameter) continue;
    const auto value = parse_json(parameter.value);
    if (!value || !value->is_object()) break;
    const auto number = [&value](std::string_view key) -> std::int64_t {
      const boost::json::value* field = value->get_object().if_contains(key);
      return field != nullptr && field->is_int64() ? field->get_int64() : 0;
    };
    if (number("began_ms") <= 0) break;
    return LastBackup{number("began_ms"), number("ended_ms"), number("messages"), number("bytes")};
  }
  return std::nullopt;
}

metadata::Command record_backup(const LastBackup& backup) {
  const boost::json::object value{{"began_ms", backup.began_ms},
                                  {"ended_ms", backup.ended_ms},
                                  {"messages", backup.messages},
                                  {"bytes", backup.bytes}};
  return metadata::PutParameter{
      {"", "", std::string(kLastBackupParameter), boost::json::serialize(value)}};
}

std::optional<std::string> unfinished_restore(const metadata::Catalogue& catalogue,
                                              std::string_view key) {
  const std::string name = restore_parameter(key);
  for (const metadata::ParameterDef& parameter : catalogue.parameters()) {
    if (!parameter.vhost.empty() || parameter.name != name) continue;
    if (const auto run = parse_json(parameter.value); run && run->is_string())
      return std::string(run->get_string());
  }
  return std::nullopt;
}

metadata::Command record_restore(std::string_view key, std::string_view run) {
  return metadata::PutParameter{
      {"", "", restore_parameter(key), boost::json::serialize(boost::json::value(run))}};
}

metadata::Command forget_restore(std::string_view key) {
  return metadata::DeleteParameter{"", "", restore_parameter(key)};
}

bool is_backup_record(std::string_view name) {
  return name == kLastBackupParameter || name.starts_with(kRestoreParameterPrefix);
}

}  // namespace warren::broker
