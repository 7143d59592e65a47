#include "node/backup/definition_lists.h"

#include <set>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/backup/json_fields.h"

namespace warren::backup {

json::array keep_in_list(json::value& document, std::string_view list,
                         const std::function<bool(const json::value&)>& keep) {
  json::array kept, removed;
  json::value* items = document.is_object() ? document.get_object().if_contains(list) : nullptr;
  if (items == nullptr || !items->is_array()) return removed;
  for (json::value& item : items->get_array()) {
    json::array& into = keep(item) ? kept : removed;
    into.push_back(std::move(item));
  }
  *items = std::move(kept);
  return removed;
}

void drop_unused_users(json::value& document) {
  std::set<std::string> used;
  for (const char* list : {"permissions", "topic_permissions"})
    for (const json::value& permission : array_in(document, list))
      used.insert(text_field(permission, "user"));
  keep_in_list(document, "users",
               [&](const json::value& user) { return used.contains(text_field(user, "name")); });
}

json::array take_shovels(json::value& document) {
  return keep_in_list(document, "parameters", [](const json::value& parameter) {
    const std::string component = text_field(parameter, "component");
    return component != "shovel" && component != "federation-upstream";
  });
}

}  // namespace warren::backup
