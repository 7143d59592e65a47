#include "node/migration/steps/bridge_handover.h"

#include <boost/json/serialize.hpp>
#include <utility>

#include "base/json_text.h"
#include "node/shovel/definition.h"

namespace warren::migration {

namespace {

constexpr std::string_view kBridgesNote = "bridges";

std::vector<Definition> bridges_among(json::array parameters) {
  json::object document;
  document["parameters"] = std::move(parameters);
  std::vector<Definition> definitions = movable_definitions(document);
  std::erase_if(definitions, [](const Definition& definition) { return !is_bridge(definition); });
  return definitions;
}

/// Such a shovel stays on the old broker, and the account names it.
bool is_faulty_shovel(const Definition& bridge) {
  const json::object& row = bridge.value;
  return text_in(row, "component") == "shovel" &&
         !shovel::faults_of(text_in(row, "name"), object_in(row, "value")).empty();
}

metadata::Command put_taken(const std::set<std::string>& names) {
  json::object note;
  note["taken"] = to_json_array({names.begin(), names.end()});
  return put_note(kBridgesNote, note);
}

ApiRequest about_parameter(HttpMethod method, const json::object& row) {
  return {method,
          api_path({"parameters", text_in(row, "component"), text_in(row, "vhost"),
                    text_in(row, "name")}),
          json::serialize(row)};
}

}  // namespace

std::set<std::string> BridgeHandover::taken() const {
  const std::vector<std::string> names =
      texts_in(stored_note(context_.env.catalogue(), kBridgesNote), "taken");
  return {names.begin(), names.end()};
}

/// As this cluster has them now.
std::vector<Definition> BridgeHandover::taken_definitions() const {
  json::array rows;
  for (const metadata::ParameterDef& def : context_.env.catalogue().parameters())
    if (!def.vhost.empty() && context_.record.scope.includes(def.vhost))
      rows.push_back(json::object{{"vhost", def.vhost},
                                  {"component", def.component},
                                  {"name", def.name},
                                  {"value", parsed_json(def.value)}});
  std::vector<Definition> definitions = bridges_among(std::move(rows));
  std::erase_if(definitions, [names = taken()](const Definition& definition) {
    return !names.contains(definition.identity);
  });
  return definitions;
}

std::set<std::string> BridgeHandover::running_here() const {
  std::set<std::string> names;
  for (Definition& bridge : taken_definitions()) names.insert(std::move(bridge.identity));
  return names;
}

void BridgeHandover::take_over(const Done& done) {
  std::vector<Definition> bridges =
      bridges_among(array_in(context_.estate->definitions, "parameters"));
  std::erase_if(bridges, is_faulty_shovel);
  if (bridges.empty()) return done({});
  std::set<std::string> names = taken();
  for (const Definition& bridge : bridges) names.insert(bridge.identity);
  const auto stop_old_shovels = lifetime_.guard([this, done](const Result<Body>& imported) {
    if (!imported) return done(imported.error());
    std::vector<ApiRequest> requests;
    for (const Definition& bridge : taken_definitions())
      if (text_in(bridge.value, "component") == "shovel")
        requests.push_back(about_parameter(HttpMethod::remove, bridge.value));
    context_.old.send_all(std::move(requests), lifetime_.guard(done));
  });
  commit_all(context_.env, {put_taken(names)},
             lifetime_.guard([=, this](const Result<void>& stored) {
               if (!stored) return done(stored);
               import_here(context_.env, import_text(bridges, *context_.estate), Import::apply,
                           stop_old_shovels);
             }));
}

void BridgeHandover::give_back(const Done& done) {
  std::vector<ApiRequest> requests;
  std::vector<metadata::Command> commands;
  std::set<std::string> remaining;
  if (!context_.record.scope.is_whole_broker()) remaining = taken();
  for (const Definition& bridge : taken_definitions()) {
    const json::object& row = bridge.value;
    if (text_in(row, "component") == "shovel")
      requests.push_back(about_parameter(HttpMethod::put, row));
    remaining.erase(bridge.identity);
    commands.emplace_back(metadata::DeleteParameter{
        text_in(row, "vhost"), text_in(row, "component"), text_in(row, "name")});
  }
  commands.push_back(put_taken(remaining));
  context_.old.send_all(std::move(requests), lifetime_.guard([=, this](const Result<void>& sent) {
    sent ? commit_all(context_.env, commands, lifetime_.guard(done)) : done(sent);
  }));
}

}  // namespace warren::migration
