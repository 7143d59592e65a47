// The plans of the requests that set or delete a user, a permission, a virtual host, a limit or a
// parameter. Such a request replaces an object of the same name, and its plan says so.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <vector>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/http/handlers/handlers.h"
#include "node/http/handlers/permission_copy.h"
#include "node/http/lists/rows.h"

namespace warren::http {

namespace json = boost::json;

namespace {

bool plans_deletion(const CallRef& call) { return call->request.method == "DELETE"; }

void add_setting_change(Plan& plan, std::string_view subject, std::string_view before,
                        std::string_view after) {
  if (before != after)
    plan.effects.push_back(fmt::format("{} will be '{}' instead of '{}'.", subject, after, before));
}

/// Tags are given as a list, or as a text with commas.
std::string requested_tags(const json::object& body) {
  const json::value* tags = body.if_contains("tags");
  if (tags == nullptr || !tags->is_array()) return text_in(body, "tags");
  std::vector<std::string_view> words;
  for (const json::value& tag : tags->get_array())
    if (tag.is_string()) words.emplace_back(tag.get_string());
  return fmt::format("{}", fmt::join(words, ","));
}

void add_user_changes(const CallRef& call, const metadata::UserDef& user, const json::object& body,
                      Plan& plan) {
  const bool is_own = user.name == call->user.name;
  const bool keeps_password =
      !body.contains("password") && text_view_in(body, "password_hash") == user.password_hash;
  const std::string tags = plans_deletion(call) ? "" : requested_tags(body);
  if (plans_deletion(call)) {
    plan.effects.emplace_back("The user's permissions are deleted, and its connections closed.");
  } else {
    plan.effects.push_back(fmt::format("The user '{}' exists already.", user.name));
    if (!keeps_password) plan.effects.emplace_back("Its password is replaced.");
    add_setting_change(plan, "Its tags", fmt::format("{}", fmt::join(user.tags, ",")), tags);
  }
  const bool locks_out = is_own && ("," + tags + ",").find(",administrator,") == std::string::npos;
  if (locks_out)
    plan.effects.emplace_back(
        "This is your own user. You will no longer be an administrator, and cannot undo that.");
  plan.is_destructive = plans_deletion(call) || !keeps_password || locks_out;
  plan.basis.emplace_back(user.password_hash);
}

/// The plan of a request that replaces or deletes a permission of either kind.
template <class Def>
Plan permission_plan(const CallRef& call, const Def* before, const Def& after) {
  Plan plan;
  if (before != nullptr && (plans_deletion(call) || *before != after))
    plan.effects.push_back(
        describe_permission_change(before, plans_deletion(call) ? nullptr : &after));
  return plan;
}

}  // namespace

void plan_user(const CallRef& call, const PlanDone& done) {
  json::object body;
  if (!call->read_body(body)) return;
  Plan plan;
  if (const auto* user = call->broker().catalogue().find_user(call->at("user")))
    add_user_changes(call, *user, body, plan);
  done(plan);
}

void plan_permission(const CallRef& call, const PlanDone& done) {
  json::object body;
  if (!call->read_body(body)) return;
  const metadata::PermissionDef after{call->at("user"), call->at("vhost"),
                                      text_in(body, "configure"), text_in(body, "write"),
                                      text_in(body, "read")};
  done(permission_plan(call, call->broker().catalogue().find_permission(after.user, after.vhost),
                       after));
}

void plan_topic_permission(const CallRef& call, const PlanDone& done) {
  json::object body;
  if (!call->read_body(body)) return;
  const metadata::TopicPermissionDef after{
      call->at("user"), call->at("vhost"),
      plans_deletion(call) ? call->at("exchange") : text_in(body, "exchange"),
      text_in(body, "write"), text_in(body, "read")};
  const metadata::Catalogue& catalogue = call->broker().catalogue();
  done(permission_plan(
      call, catalogue.find_topic_permission(after.user, after.vhost, after.exchange), after));
}

void plan_vhost(const CallRef& call, const PlanDone& done) {
  json::object body;
  if (!call->read_body(body)) return;
  Plan plan;
  if (const auto* vhost = call->broker().catalogue().find_vhost(call->at("name"))) {
    const metadata::VhostDef& def = vhost->def;
    plan.effects.push_back(fmt::format("The virtual host '{}' exists already.", def.name));
    if (body.contains("description"))
      add_setting_change(plan, "Its description", def.description,
                         text_view_in(body, "description"));
    if (body.contains("tags"))
      add_setting_change(plan, "Its tags", fmt::format("{}", fmt::join(def.tags, ",")),
                         requested_tags(body));
    for (const char* key : {"default_queue_type", "defaultqueuetype"})
      if (body.contains(key))
        add_setting_change(plan, "Its default queue type", def.default_queue_type,
                           text_view_in(body, key));
  }
  done(plan);
}

void plan_limit(const CallRef& call, const PlanDone& done) {
  json::object body;
  if (!call->read_body(body)) return;
  const metadata::Catalogue& catalogue = call->broker().catalogue();
  const bool is_of_user = call->parameters.contains("user");
  const metadata::UserDef* user = catalogue.find_user(call->at("user"));
  if (is_of_user && user == nullptr) return call->not_found();
  const auto& limits =
      is_of_user ? user->limits : catalogue.find_vhost(call->at("vhost"))->def.limits;
  Plan plan;
  if (const auto limit = limits.find(call->at("name")); limit != limits.end())
    plan.effects.push_back(fmt::format("The limit {} changes from {} to {}.", limit->first,
                                       limit->second,
                                       plans_deletion(call) ? "none" : json_text(body["value"])));
  done(plan);
}

void plan_parameter(const CallRef& call, const PlanDone& done) {
  Plan plan;
  for (const json::value& row : call->rows("list_parameters", call->scope())) {
    const json::object& parameter = row.as_object();
    if (text_view_in(parameter, "component") != call->at("component") ||
        text_view_in(parameter, "name") != call->at("name"))
      continue;
    plan.basis.push_back(row);
    plan.is_destructive = true;
    if (!plans_deletion(call))
      plan.effects.push_back(fmt::format("The {} '{}' exists already in '{}', and is replaced.",
                                         call->at("component"), call->at("name"),
                                         call->at("vhost")));
  }
  done(plan);
}

}  // namespace warren::http
