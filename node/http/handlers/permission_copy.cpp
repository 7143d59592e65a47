#include "node/http/handlers/permission_copy.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace {

using metadata::PermissionDef;
using metadata::TopicPermissionDef;

std::string permission_words(const PermissionDef* def) {
  if (def == nullptr) return "no access";
  return fmt::format("configure '{}', write '{}', read '{}'", def->configure, def->write,
                     def->read);
}

std::string permission_words(const TopicPermissionDef* def) {
  if (def == nullptr) return "every routing key";
  return fmt::format("write '{}', read '{}'", def->write, def->read);
}

/// The commands restrict first and grant last, so an interrupted copy grants nothing that neither
/// user had.
class PermissionCopy {
 public:
  PermissionCopy(const metadata::Catalogue& catalogue, const std::string& source,
                 const std::string& target) {
    std::vector<PermissionDef> permissions = catalogue.permissions();
    std::vector<TopicPermissionDef> topics = catalogue.topic_permissions();
    for (const PermissionDef& own : permissions)
      if (own.user == target && catalogue.find_permission(source, own.vhost) == nullptr)
        add(metadata::DeletePermission{target, own.vhost},
            describe_permission_change(&own, nullptr));
    for (TopicPermissionDef wanted : topics) {
      if (std::exchange(wanted.user, target) != source) continue;
      const auto* own = catalogue.find_topic_permission(target, wanted.vhost, wanted.exchange);
      if (own == nullptr || *own != wanted)
        add(metadata::PutTopicPermission{wanted}, describe_permission_change(own, &wanted));
    }
    for (PermissionDef& wanted : permissions) {
      if (std::exchange(wanted.user, target) != source) continue;
      const auto* own = catalogue.find_permission(target, wanted.vhost);
      if (own == nullptr || *own != wanted)
        add(metadata::PutPermission{wanted}, describe_permission_change(own, &wanted));
    }
    for (const TopicPermissionDef& own : topics)
      if (own.user == target &&
          catalogue.find_topic_permission(source, own.vhost, own.exchange) == nullptr)
        add(metadata::DeleteTopicPermission{target, own.vhost, own.exchange},
            describe_permission_change(&own, nullptr));
  }

  std::vector<metadata::Command> commands;
  std::vector<std::string> effects;

 private:
  void add(metadata::Command command, std::string effect) {
    commands.push_back(std::move(command));
    effects.push_back(std::move(effect));
  }
};

/// Returns nothing after a refusal.
std::optional<PermissionCopy> requested_permission_copy(const CallRef& call) {
  boost::json::object body;
  if (!call->read_body(body)) return std::nullopt;
  const metadata::Catalogue& catalogue = call->broker().catalogue();
  const std::string source(text_view_in(body, "from"));
  if (catalogue.find_user(call->at("user")) == nullptr)
    call->not_found();
  else if (catalogue.find_user(source) == nullptr)
    call->fail(400, "bad_request", "from must name an existing user");
  else
    return PermissionCopy(catalogue, source, call->at("user"));
  return std::nullopt;
}

}  // namespace

std::string describe_permission_change(const PermissionDef* before, const PermissionDef* after) {
  return fmt::format("The permissions in '{}' change from {} to {}.",
                     (before != nullptr ? before : after)->vhost, permission_words(before),
                     permission_words(after));
}

std::string describe_permission_change(const TopicPermissionDef* before,
                                       const TopicPermissionDef* after) {
  const TopicPermissionDef* given = before != nullptr ? before : after;
  return fmt::format("The topic permissions for '{}' in '{}' change from {} to {}.",
                     given->exchange, given->vhost, permission_words(before),
                     permission_words(after));
}

void copy_permissions(const CallRef& call) {
  auto copy = requested_permission_copy(call);
  if (!copy) return;
  call->broker().apply_all(
      std::move(copy->commands),
      [call](const Result<void>& result) {
        result ? call->no_content() : call->fail(result.error());
      },
      actor_of(*call));
}

void plan_permission_copy(const CallRef& call, const PlanDone& done) {
  auto copy = requested_permission_copy(call);
  if (!copy) return;
  Plan plan;
  plan.effects = std::move(copy->effects);
  done(plan);
}

}  // namespace warren::http
