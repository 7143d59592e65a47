#include "node/migration/steps/rehearsal.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/definitions/json_values.h"
#include "node/migration/definitions/comparison.h"
#include "node/migration/steps/ending.h"
#include "node/migration/steps/source.h"

namespace warren::migration {

namespace {

constexpr std::string_view kBaselineNote = "baseline";

/// The last command comes first.
std::vector<metadata::Command> deletions_in(const metadata::Catalogue& catalogue) {
  std::vector<metadata::Command> commands;
  if (std::string name = text_in(stored_note(catalogue, kBaselineNote), "cluster_name");
      !name.empty())
    commands.emplace_back(metadata::PutCluster{{"", std::move(name)}});
  for (const auto& [name, user] : catalogue.users())
    commands.emplace_back(metadata::DeleteUser{name});
  for (const metadata::ParameterDef& parameter : catalogue.parameters())
    if (parameter.vhost.empty() &&
        (parameter.name == "cluster_name" || !broker::is_local_parameter("", parameter.name)))
      commands.emplace_back(metadata::DeleteParameter{"", "", parameter.name});
  for (const auto& [name, vhost] : catalogue.vhosts()) {
    metadata::VhostDef unprotected = vhost.def;
    unprotected.protected_from_deletion = false;
    commands.emplace_back(metadata::DeleteVhost{name});
    commands.emplace_back(metadata::PutVhost{std::move(unprotected)});
  }
  return commands;
}

}  // namespace

metadata::Command put_baseline(const metadata::Catalogue& catalogue) {
  return put_note(kBaselineNote, {{"definitions", broker::export_definitions(catalogue, {})},
                                  {"cluster_name", catalogue.cluster().name}});
}

Discard::Discard(Env& env, Record record, bool force, Answer answer)
    : Command(std::move(answer)), env_(env), record_(std::move(record)) {
  list_clients_here(
      env_, then([this, force](const std::vector<OldClient>& clients) {
        if (!clients.empty() && !force)
          return end(
              make_error(Errc::conflict,
                         fmt::format("{} clients are connected, among them {}. Discarding deletes "
                                     "every queue of this cluster; stop them, or use --force",
                                     clients.size(), describe(clients.front()))));
        record_.imported = false;  // stops the parts
        commit_all(env_, {put_record(record_)}, then([this] {
                     deletions_ = deletions_in(env_.catalogue());
                     delete_next();
                   }));
      }));
}

void Discard::delete_next() {
  if (deletions_.empty()) return restore_baseline();
  metadata::Command command = std::move(deletions_.back());
  deletions_.pop_back();
  commit_all(env_, {std::move(command)}, then([this] { delete_next(); }));
}

void Discard::restore_baseline() {
  import_here(env_, text_in(stored_note(env_.catalogue(), kBaselineNote), "definitions"),
              Import::apply, then([this] { delete_own_users(); }));
}

void Discard::delete_own_users() {
  old_.send({HttpMethod::get, "users"}, [this](const Result<std::string>& text) {
    if (!text) return forget(text.error());
    const auto users = broker::parse_json(*text);
    if (!users || !users->is_array())
      return forget(make_error(Errc::invalid_argument, "its list of users is unreadable"));
    old_.send_all(own_user_deletions(env_.catalogue(), record_.source, users->get_array()),
                  [this](const Result<void>& cleaned) { forget(cleaned); });
  });
}

void Discard::forget(const Result<void>& cleaned) {
  json::object result;
  if (!cleaned)
    result["warnings"] = to_json_array(
        {fmt::format("delete any users of the old broker whose names begin with '{}': {}",
                     own_user_prefix(env_.catalogue()), cleaned.error().text)});
  commit_all(env_, delete_notes(env_.catalogue()), then([this, result] { end(result); }));
}

}  // namespace warren::migration
