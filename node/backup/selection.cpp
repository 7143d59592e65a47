#include "node/backup/selection.h"

#include <utility>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "node/access/patterns.h"
#include "node/backup/definition_lists.h"
#include "node/backup/json_fields.h"

namespace warren::backup {

Result<Selection> Selection::make(std::optional<std::string> vhost,
                                  std::optional<std::string> pattern) {
  Selection selection;
  if (pattern) {
    if (auto valid = access::check_pattern(*pattern); !valid) return valid.error();
    selection.matcher_ = std::make_shared<access::Patterns>();
  }
  selection.vhost_ = std::move(vhost);
  selection.pattern_ = std::move(pattern);
  return selection;
}

Selection Selection::named(std::optional<std::string> vhost, std::string name) {
  Selection selection;
  selection.vhost_ = std::move(vhost);
  selection.pattern_ = std::move(name);
  return selection;
}

bool Selection::takes(const QueueName& queue) const {
  if (!takes_vhost(queue.vhost)) return false;
  if (!pattern_) return true;
  if (!matcher_) return queue.name == *pattern_;
  // A search that gives up must not leave a queue out of a backup unnoticed.
  const auto found = matcher_->search(*pattern_, queue.name);
  return !found || *found;
}

void Selection::narrow(json::value& document) const {
  if (everything()) return;
  keep_in_list(document, "global_parameters", [](const json::value&) { return false; });
  for (const std::string_view list : kVhostLists)
    keep_in_list(document, list, [&](const json::value& item) {
      return takes_vhost(text_field(item, vhost_key(list)));
    });
  drop_unused_users(document);
  if (!pattern_) return;
  take_shovels(document);
  keep_in_list(document, "queues", [this](const json::value& queue) {
    return takes({text_field(queue, "vhost"), text_field(queue, "name")});
  });
  keep_in_list(document, "bindings", [this](const json::value& binding) {
    const std::string vhost = text_field(binding, "vhost");
    return text_field(binding, "destination_type") != "queue" ||
           takes({vhost, text_field(binding, "destination")}) ||
           takes({vhost, text_field(binding, "source"), true});
  });
}

Result<> Selection::narrow_for_backup(json::value& document,
                                      const std::set<QueueName>& stores) const {
  narrow(document);
  if (vhost_ && array_in(document, "vhosts").empty())
    return make_error(Errc::not_found, "Virtual host '" + *vhost_ + "' does not exist",
                      Cause::no_such_vhost);
  if (!pattern_) return {};
  std::set<std::string> vhosts;
  for (const auto& [name, definition] : declared_objects(document))
    if (takes(name) && (!name.delayed || stores.contains(name))) vhosts.insert(name.vhost);
  if (vhosts.empty()) return make_error(Errc::not_found, "no queue matches '" + *pattern_ + "'");
  for (const std::string_view list : kVhostLists)
    keep_in_list(document, list, [&](const json::value& item) {
      return !list.ends_with("permissions") && vhosts.contains(text_field(item, vhost_key(list)));
    });
  drop_unused_users(document);
  return {};
}

}  // namespace warren::backup
