#include "node/broker/definitions/last_backup.h"

#include <boost/json/serialize.hpp>
#include <string>

#include "base/plumbing/hashes.h"
#include "base/plumbing/json_reader.h"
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
    if (!value) break;
    const auto number = [&value](std::string_view key) { return integer_in(*value, key); };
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
  const metadata::ParameterDef* parameter =
      find_global_parameter(catalogue, restore_parameter(key));
  if (parameter == nullptr) return std::nullopt;
  const auto run = parse_json(parameter->value);
  if (!run || !run->is_string()) return std::nullopt;
  return std::string(run->get_string());
}

bool has_unfinished_restore(const metadata::Catalogue& catalogue) {
  const auto& parameters = catalogue.global_parameters();
  const auto first = parameters.lower_bound(restore_parameter({}));
  return first != parameters.end() && first->first.starts_with(kRestoreParameterPrefix);
}

metadata::Command record_restore(std::string_view key, std::string_view run) {
  return metadata::PutParameter{
      {"", "", restore_parameter(key), boost::json::serialize(boost::json::value(run))}};
}

metadata::Command forget_restore(std::string_view key) {
  return metadata::DeleteParameter{"", "", restore_parameter(key)};
}

/// Marks are stored, so every release must compute the same value.
RestoreMark restore_mark_of(std::string_view key) {
  return static_cast<RestoreMark>(fnv1a_32(key) % UINT16_MAX + 1);
}

void pass_restore_mark(const metadata::Catalogue& catalogue, const MessageView& original,
                       char* copy) {
  const RestoreMark mark = original.restore_mark();
  if (mark == 0) return;
  const auto& parameters = catalogue.global_parameters();
  for (auto at = parameters.lower_bound(restore_parameter({}));
       at != parameters.end() && at->first.starts_with(kRestoreParameterPrefix); ++at)
    if (restore_mark_of(std::string_view(at->first).substr(kRestoreParameterPrefix.size())) == mark)
      return set_restore_mark(copy, mark);
}

bool is_backup_record(std::string_view name) {
  return name == kLastBackupParameter || name.starts_with(kRestoreParameterPrefix);
}

}  // namespace warren::broker
