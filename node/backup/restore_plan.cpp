#include "node/backup/restore_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "cluster/metadata/inert.h"
#include "node/backup/definition_lists.h"
#include "node/backup/json_fields.h"
#include "node/backup/selection.h"

namespace warren::backup {
namespace {

constexpr std::size_t kLongestName = 255;

Result<Selection> selection_of(const BackupSummary& backup, const RestoreRequest& request) {
  if (request.queue) {
    Selection exact = Selection::named(request.vhost, *request.queue);
    if (std::ranges::any_of(backup.queues, [&](const auto& q) { return exact.takes(q.queue.id); }))
      return exact;
  }
  return Selection::make(request.vhost, request.queue);
}

std::set<std::string> vhost_names(const json::value& document) {
  std::set<std::string> names;
  for (const json::value& vhost : array_in(document, "vhosts"))
    names.insert(text_field(vhost, "name"));
  return names;
}

void append_to_list(json::value& document, std::string_view name, const json::value& item) {
  json::value& list = document.as_object()[name];
  if (!list.is_array()) list.emplace_array();
  list.get_array().push_back(item);
}

/// The definitions, with the queues that were declared while the backup ran, and their vhosts.
json::value whole_definitions(const BackupSummary& backup) {
  json::value document = backup.definitions;
  const auto declared = declared_objects(backup.definitions);
  std::set<std::string> vhosts = vhost_names(document);
  for (const QueueSummary& saved : backup.queues) {
    if (declared.contains(saved.queue.id) || !saved.queue.definition.is_object()) continue;
    const QueueName& name = saved.queue.id;
    append_to_list(document, name.delayed ? "exchanges" : "queues", saved.queue.definition);
    if (!vhosts.insert(name.vhost).second) continue;
    json::object vhost;
    set_text_field(vhost, "name", name.vhost);
    append_to_list(document, "vhosts", vhost);
  }
  return document;
}

void set_in_list(json::value& document, std::string_view list, std::string_view key,
                 const std::string& text) {
  json::value* items = document.as_object().if_contains(list);
  if (items == nullptr || !items->is_array()) return;
  for (json::value& item : items->get_array())
    if (item.is_object()) set_text_field(item.get_object(), key, text);
}

/// A renamed queue gets no bindings, because it would receive the messages of the live one. A
/// renamed delayed exchange keeps those that its messages leave through.
void rename_queue(json::value& document, const QueueName& queue, const std::string& name) {
  for (const std::string_view list : {"queues", "exchanges"}) {
    keep_in_list(document, list, [&](const json::value& item) {
      return QueueName{text_field(item, "vhost"), text_field(item, "name"), list == "exchanges"} ==
             queue;
    });
    set_in_list(document, list, "name", name);
  }
  keep_in_list(document, "bindings", [&](const json::value& binding) {
    return QueueName{text_field(binding, "vhost"), text_field(binding, "source"), true} == queue;
  });
  set_in_list(document, "bindings", "source", name);
}

using ObjectKey = std::vector<std::string>;

ObjectKey key_of(const json::value& item) {
  ObjectKey key;
  for (const char* part : {"vhost", "name", "user", "exchange", "component"})
    key.push_back(text_field(item, part));
  return key;
}

/// Bindings stay, because importing one that exists changes nothing.
void drop_existing(json::value& document, const json::value& live) {
  for (const char* list : {"users", "vhosts", "permissions", "topic_permissions", "parameters",
                           "policies", "queues", "exchanges"}) {
    std::set<ObjectKey> existing;
    for (const json::value& item : array_in(live, list)) existing.insert(key_of(item));
    keep_in_list(document, list,
                 [&](const json::value& item) { return !existing.contains(key_of(item)); });
  }
}

/// Permissions, policies and parameters would act on the other queues of a vhost that exists.
void drop_settings_of_live_vhosts(json::value& document, const json::value& live) {
  const std::set<std::string> existing = vhost_names(live);
  for (const char* list : {"permissions", "topic_permissions", "parameters", "policies"})
    keep_in_list(document, list, [&](const json::value& item) {
      return !existing.contains(text_field(item, "vhost"));
    });
  drop_unused_users(document);
}

/// Keeps the bindings of the targets that the restore declares, and the exchanges that they need.
/// A queue that exists keeps the bindings that it has.
void keep_what_targets_need(json::value& document, const RestorePlan& plan,
                            const json::value& live) {
  const auto existing = declared_objects(live);
  std::set<QueueName> fresh;
  for (const auto& [number, target] : plan.targets)
    if (!existing.contains(target)) fresh.insert(target);
  std::set<QueueName> exchanges = fresh;
  keep_in_list(document, "bindings", [&](const json::value& binding) {
    const std::string vhost = text_field(binding, "vhost");
    const QueueName source{vhost, text_field(binding, "source"), true};
    const QueueName destination{vhost, text_field(binding, "destination"),
                                text_field(binding, "destination_type") != "queue"};
    if (!fresh.contains(source) && !fresh.contains(destination)) return false;
    exchanges.insert({source, destination});
    return true;
  });
  const std::set<std::string> live_vhosts = vhost_names(live);
  keep_in_list(document, "exchanges", [&](const json::value& exchange) {
    const QueueName name{text_field(exchange, "vhost"), text_field(exchange, "name"), true};
    return exchanges.contains(name) || !live_vhosts.contains(name.vhost);
  });
}

/// An import leaves the objects that exist as they are, so a live queue never becomes inert.
void mark_targets_inert(RestorePlan& plan) {
  std::set<QueueName> targets;
  for (const auto& [number, target] : plan.targets) targets.insert(target);
  for (const std::string_view list : {"queues", "exchanges"}) {
    json::value* items = plan.definitions.as_object().if_contains(list);
    if (items == nullptr || !items->is_array()) continue;
    for (json::value& item : items->get_array()) {
      const QueueName name{text_field(item, "vhost"), text_field(item, "name"),
                           list == "exchanges"};
      if (!item.is_object() || !targets.contains(name)) continue;
      json::value& arguments = item.get_object()["arguments"];
      if (!arguments.is_object()) arguments.emplace_object();
      arguments.get_object()[metadata::kInertArgument] = true;
    }
  }
}

/// Checks that the selection is not empty, and is narrow enough for the new names.
Result<> check_selected(const RestorePlan& plan, const RestoreRequest& request) {
  const std::set<std::string> vhosts = vhost_names(plan.definitions);
  if (request.vhost && vhosts.empty())
    return make_error(Errc::not_found, fmt::format("the backup has no vhost '{}'", *request.vhost));
  if (request.queue && plan.targets.empty())
    return make_error(Errc::not_found,
                      fmt::format("no queue of the backup matches '{}'; 'backup list' shows them",
                                  *request.queue));
  if (request.new_name && plan.targets.size() != 1)
    return make_error(Errc::invalid_argument,
                      fmt::format("--as needs one queue, and {} are selected; name it with --queue "
                                  "and --vhost",
                                  plan.targets.size()));
  if (request.new_vhost && vhosts.size() != 1)
    return make_error(Errc::invalid_argument,
                      fmt::format("--to-vhost needs one vhost, and {} are selected; name it with "
                                  "--vhost",
                                  vhosts.size()));
  for (const auto& name : {request.new_name, request.new_vhost})
    if (name && (name->empty() || name->size() > kLongestName))
      return make_error(Errc::invalid_argument, "a new name must have 1 to 255 bytes");
  return {};
}

}  // namespace

bool is_marked_inert(const json::value& definition) {
  return !value_in(value_in(definition, "arguments"), metadata::kInertArgument).is_null();
}

Result<RestorePlan> plan_restore(const BackupSummary& backup, const RestoreRequest& request,
                                 const json::value& live) {
  const auto selection = selection_of(backup, request);
  if (!selection) return selection.error();
  RestorePlan plan;
  std::set<std::string> vhosts;
  for (std::uint32_t number = 0; number < backup.queues.size(); ++number) {
    const QueueName& name = backup.queues[number].queue.id;
    if (!selection->takes(name)) continue;
    plan.targets[number] = name;
    vhosts.insert(name.vhost);
  }
  json::value& document = plan.definitions;
  document = whole_definitions(backup);
  selection->narrow(document);
  const bool by_queue = request.queue || request.new_name || backup.header.queue_pattern;
  document.as_object().erase("mqtt_state");
  for (const json::value& entry : array_in(backup.definitions, "mqtt_state")) {
    if (by_queue || !entry.is_object() || !selection->takes_vhost(text_field(entry, "vhost")))
      continue;
    json::object& restored = plan.mqtt_state.emplace_back(entry).get_object();
    if (request.new_vhost) restored["vhost"] = *request.new_vhost;
  }
  if (by_queue) {
    for (const std::string_view list : kVhostLists)
      keep_in_list(document, list, [&](const json::value& item) {
        const std::string vhost = text_field(item, vhost_key(list));
        return vhosts.contains(vhost) || vhost == request.vhost;
      });
  }
  if (auto valid = check_selected(plan, request); !valid) return valid.error();
  if (request.new_name) {
    QueueName& only = plan.targets.begin()->second;
    rename_queue(document, only, *request.new_name);
    only.name = *request.new_name;
  }
  if (request.new_vhost) {
    for (const std::string_view list : kVhostLists)
      set_in_list(document, list, vhost_key(list), *request.new_vhost);
    for (auto& [number, target] : plan.targets) target.vhost = *request.new_vhost;
  }
  if (by_queue) keep_what_targets_need(document, plan, live);
  if (by_queue || request.new_vhost) {
    take_shovels(document);  // their URIs and queues are those of the originals
    drop_settings_of_live_vhosts(document, live);
  }
  if (by_queue || request.new_vhost || request.vhost || backup.header.vhost) {
    keep_in_list(document, "global_parameters", [](const json::value&) { return false; });
    drop_existing(document, live);
  }
  if (request.inert) mark_targets_inert(plan);
  plan.shovels = take_shovels(document);
  return plan;
}

}  // namespace warren::backup
