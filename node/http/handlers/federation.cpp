#include "node/http/handlers/federation.h"

#include <fmt/format.h>

#include "base/plumbing/json_reader.h"
#include "node/access/remote_login.h"
#include "node/clients/topic_rights.h"
#include "node/federation/upstream.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// Returns nothing if the path or the user's permissions exclude the link.
std::optional<json::object> shown_link(Call& call, const json::object& row) {
  const std::string wanted = call.at("vhost"), vhost(text_view_in(row, "vhost"));
  if ((!wanted.empty() && vhost != wanted) || !call.sees(vhost)) return std::nullopt;
  json::object out;
  for (const auto& [key, value] : row) out[key == "last_changed" ? "timestamp" : key] = value;
  return out;
}

void list_links(const CallRef& call, bool only_down) {
  json::object args;
  args["only_down"] = only_down;
  call->list({"list_federation_links", args},
             [call](const json::object& row) { return shown_link(*call, row); });
}

/// A link without a password is not authenticated, and without a user it may do everything. The
/// names that it uses cannot be checked here, because policies and sets choose them later.
std::string local_uri_refusal(Call& call, const shovel::Uri& uri) {
  if (!call.sees(uri.vhost)) return fmt::format("may not connect to vhost \"{}\"", uri.vhost);
  if (uri.password) return {};
  if (uri.user) return fmt::format("must give the password of user \"{}\" in the URI", *uri.user);
  if (broker::has_topic_permissions(call.broker(), call.user, uri.vhost))
    return fmt::format(
        "has topic permissions in vhost \"{}\", so the URI needs a user and a password", uri.vhost);
  const auto* permission =
      call.user.token || call.user.remote
          ? nullptr
          : call.broker().catalogue().find_permission(call.user.name, uri.vhost);
  if (permission != nullptr && broker::matches_everything(permission->configure) &&
      broker::matches_everything(permission->write) && broker::matches_everything(permission->read))
    return {};
  return fmt::format(
      "does not have all three permissions \".*\" in vhost \"{}\", so the URI needs a user and "
      "a password",
      uri.vhost);
}

}  // namespace

void list_federation_links(const CallRef& call) { list_links(call, false); }

void list_failed_federation_links(const CallRef& call) { list_links(call, true); }

/// The node in the path is ignored here and in a restart, because the link may have moved.
void get_federation_link(const CallRef& call) {
  const auto found = std::make_shared<std::optional<json::object>>();
  call->each(
      {"list_federation_links", {}},
      [call, found](const json::object& row) {
        if (text_view_in(row, "id") == call->at("id")) *found = shown_link(*call, row);
      },
      [call, found] { *found ? call->ok(**found) : call->not_found(); });
}

void restart_federation_link(const CallRef& call) {
  call->run("restart_federation_link",
            {{"link_id", call->at("id")}, {"in_vhost", call->at("vhost")}},
            [call] { call->no_content(); });
}

bool may_set_upstream(const CallRef& call, const json::value& value) {
  if (call->has_tag(Tag::administrator)) return true;
  const std::string vhost = call->at("vhost");
  const auto upstream = federation::read_upstream(call->at("name"), value, {vhost});
  if (!upstream) return true;  // set_parameter refuses it and names the faults
  for (const shovel::Uri& uri : upstream->uris) {
    if (!uri.is_here()) continue;
    if (call->user.remote && !call->user.remote->allows_vhost(uri.vhost).has_value()) {
      // The request is repeated when the backend has answered.
      call->fail(access::pending_error());
      return false;
    }
    const std::string refusal = local_uri_refusal(*call, uri);
    if (refusal.empty()) continue;
    call->fail(400, "bad_request",
               fmt::format("Validation failed\n\nuser \"{}\" {}", call->user.name, refusal));
    return false;
  }
  return true;
}

}  // namespace warren::http
