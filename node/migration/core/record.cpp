#include "node/migration/core/record.h"

#include <array>
#include <boost/json/serialize.hpp>

#include "node/broker/definitions/json_values.h"
#include "node/broker/definitions/migration_record.h"

namespace warren::migration {

namespace {

constexpr std::array kPhaseNames{"none",     "rehearsing", "moving",  "finishing",
                                 "finished", "returning",  "returned"};
constexpr std::string_view kRecordNote = "state";

std::string parameter_name(std::string_view note) {
  return std::string(broker::kMigrationRecordPrefix).append(note);
}

}  // namespace

const char* phase_name(Phase phase) { return kPhaseNames.at(static_cast<std::size_t>(phase)); }

Record stored_record(const metadata::Catalogue& catalogue) {
  const json::object note = stored_note(catalogue, kRecordNote);
  Record record;
  for (std::size_t i = 0; i < kPhaseNames.size(); ++i)
    if (text_in(note, "phase") == kPhaseNames[i]) record.phase = static_cast<Phase>(i);
  record.id = number_in(note, "id");
  record.began_ms = integer_in(note, "began_ms");
  record.imported = flag_in(note, "imported");
  record.forced = flag_in(note, "forced");
  record.gradual = flag_in(note, "gradual");
  record.cluster_id = text_in(note, "cluster_id");
  record.cluster_name = text_in(note, "cluster_name");
  record.first_uid = number_in(note, "first_uid");
  record.options = object_in(note, "options");
  for (std::string& vhost : texts_in(note, "vhosts")) record.scope.vhosts.insert(std::move(vhost));
  record.source = {{},
                   text_in(note, "user"),
                   text_in(note, "password"),
                   flag_in(note, "own_user"),
                   text_in(note, "ca_file"),
                   text_in(note, "cert_file"),
                   text_in(note, "key_file")};
  const json::object& addresses = object_in(note, "addresses");
  for (const auto& protocol : addresses)
    record.source.addresses[std::string(protocol.key())] = texts_in(addresses, protocol.key());
  return record;
}

metadata::Command put_record(const Record& record) {
  const Source& source = record.source;
  json::object addresses;
  for (const auto& [protocol, urls] : source.addresses) addresses[protocol] = to_json_array(urls);
  // Streams read the first field (broker::is_migration_running).
  return put_note(kRecordNote, {{"running", record.is_active()},
                                {"phase", phase_name(record.phase)},
                                {"id", record.id},
                                {"began_ms", record.began_ms},
                                {"imported", record.imported},
                                {"forced", record.forced},
                                {"gradual", record.gradual},
                                {"cluster_id", record.cluster_id},
                                {"cluster_name", record.cluster_name},
                                {"first_uid", record.first_uid},
                                {"options", record.options},
                                {"vhosts", record.scope.names()},
                                {"addresses", std::move(addresses)},
                                {"user", source.user},
                                {"password", source.password},
                                {"own_user", source.own_user},
                                {"ca_file", source.ca_file},
                                {"cert_file", source.cert_file},
                                {"key_file", source.key_file}});
}

json::object stored_note(const metadata::Catalogue& catalogue, std::string_view name) {
  if (const auto* parameter = find_global_parameter(catalogue, parameter_name(name)))
    if (const auto value = broker::parse_json(parameter->value)) return object_of(*value);
  return {};
}

metadata::Command put_note(std::string_view name, const json::object& note) {
  return metadata::PutParameter{{"", "", parameter_name(name), json::serialize(note)}};
}

std::vector<metadata::Command> delete_notes(const metadata::Catalogue& catalogue,
                                            std::string_view prefix) {
  const std::string wanted = parameter_name(prefix);
  std::vector<metadata::Command> commands;
  for (const metadata::ParameterDef& parameter : catalogue.parameters())
    if (parameter.vhost.empty() && parameter.name.starts_with(wanted))
      commands.emplace_back(metadata::DeleteParameter{"", "", parameter.name});
  return commands;
}

}  // namespace warren::migration
