// Logging in to and out of the management page, and the list of login attempts to the broker.

#include "base/encoding.h"
#include "base/feature_list.h"
#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/control/admin_values.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/http/protocol/session.h"
#include "node/http/server/login.h"
#include "node/http/server/logouts.h"

namespace warren::http {

namespace json = boost::json;

namespace {

std::string cookie(const CallRef& call, std::string_view value, std::int64_t lasts_s) {
  const Sessions sessions(call->node.cookie().secret);
  const auto& prefix = call->node.settings().http.path_prefix;
  // A proxy may have ended the browser's TLS.
  const bool is_secure = call->request.tls || call->request.origin.starts_with("https://");
  return sessions.cookie_name() + "=" + std::string(value) +
         "; Path=" + (prefix.empty() ? "/" : prefix) + "; Max-Age=" + std::to_string(lasts_s) +
         "; HttpOnly; SameSite=Strict" + (is_secure ? "; Secure" : "");
}

/// Reads the user name and password from a form or a JSON object. Returns false after answering
/// with 400.
bool read_login(const CallRef& call, std::string& name, std::string& password) {
  const Request& request = call->request;
  if (request.content_type.starts_with("application/x-www-form-urlencoded")) {
    name = form_field(request.body, "username").value_or("");
    password = form_field(request.body, "password").value_or("");
  } else {
    json::object body;
    if (!call->read_body(body)) return false;
    name = text_view_in(body, "username");
    password = text_view_in(body, "password");
  }
  if (!name.empty()) return true;
  call->fail(400, "bad_request", "username and password are missing");
  return false;
}

void begin_session(const CallRef& call, const std::string& name, const std::string& password,
                   const Result<access::Identity>& who) {
  if (!call->serving()) return call->fail(503, "unavailable", "the broker on this node is stopped");
  auto& broker = call->broker();
  const std::int64_t now_s = broker.wall_ms() / 1000;
  if (!who) {
    call->node.log().warning(LogArea::general, "HTTP access denied: {}", who.error().text);
    if (who.error().code == Errc::unavailable) return call->respond(login_unavailable());
    // The client's address is checked only after the password has been verified.
    const bool elsewhere = who.error().code == Errc::permission_denied;
    return call->fail(401, "not_authorised",
                      elsewhere ? "User '" + name + "' can only log in from the node's own host"
                                : std::string("Login failed"));
  }
  const auto tags = broker.access().tags(*who);
  if (!tags_allow(tags, Tag::management))
    return call->fail(401, "not_authorised",
                      "User '" + name +
                          "' has no tag that opens the management: management, "
                          "policymaker, monitoring or administrator");
  if (who->credential != nullptr)
    return call->fail(400, "bad_request", "a token needs no login: send it as a Bearer token");
  const std::int64_t lasts_s = call->node.settings().http.session_timeout_min * 60;
  const Sessions sessions(call->node.cookie().secret);
  const metadata::Catalogue& catalogue = broker.catalogue();
  const std::int64_t until_s =
      std::max(now_s + lasts_s, Logouts(catalogue, name).all_ended_until_s() + 1);
  std::string nonce(catalogue.has_flag(Feature::logouts) ? 8 : 0, '\0');
  broker.env().random(nonce);
  const std::string value =
      who->external
          ? sessions.seal(name, password, until_s)
          : sessions.make(name, catalogue.find_user(name)->password_hash, until_s, to_hex(nonce));
  Response response;
  response.headers.emplace_back("set-cookie", cookie(call, value, lasts_s));
  append_json(response.body, json::object{{"name", name}, {"tags", server::strings_json(tags)}});
  call->respond(std::move(response));
}

/// The browser forgets its cookie in either case.
void answer_logout(const CallRef& call, bool has_ended) {
  if (call->answered()) return;
  Response response;
  response.status = 204;
  if (!has_ended)
    response = error_response(503, "unavailable",
                              "the cluster has not recorded the logout, so a copy of the cookie "
                              "may stay valid until it expires or the password changes");
  response.headers.emplace_back("set-cookie", cookie(call, "", 0));
  call->respond(std::move(response));
}

}  // namespace

void log_in(const CallRef& call) {
  std::string name, password;
  if (!read_login(call, name, password)) return;
  check_login(call->broker(), call->app().life(), call->request, {name, password},
              [call, name, password](const Result<access::Identity>& who) {
                begin_session(call, name, password, who);
              });
}

void log_out(const CallRef& call) {
  broker::Broker& broker = call->broker();
  const auto session = session_of(broker, call->node.cookie().secret, call->request);
  if (!session || !broker.catalogue().has_flag(Feature::logouts)) return answer_logout(call, true);
  const Millis limit_ms = call->node.settings().cluster.status_timeout_ms * 9 / 10;
  call->node.loop().after(limit_ms, [weak = std::weak_ptr(call)] {
    if (const auto waiting = weak.lock()) answer_logout(waiting, false);
  });
  broker.apply_all(Logouts(broker.catalogue(), session->user)
                       .end(session->cookie, session->until_s, broker.wall_ms() / 1000),
                   [call](const Result<void>& done) {
                     // Only the removal of an old record can fail with not_found.
                     answer_logout(call, done || done.error().code == Errc::not_found);
                   });
}

/// Web pages request this before they show a login form. PageLogin answers it if OAuth is on.
void auth_settings(const CallRef& call) {
  call->ok({{"enable_uaa", false},
            {"uaa_client_id", ""},
            {"uaa_location", ""},
            {"oauth_enabled", false}});
}

namespace {

void auth_attempts(const CallRef& call, bool by_source) {
  if (call->broker().catalogue().find_member(std::string_view(call->at("node"))) == nullptr &&
      call->at("node") != call->node.settings().node_name)
    return call->not_found();
  call->ask_rows(call->at("node"), "list_node_auth_attempt_stats", {{"by_source", by_source}},
                 [call](Result<json::array> rows) {
                   rows ? call->list(std::move(*rows)) : call->fail(rows.error());
                 });
}

}  // namespace

void list_auth_attempts(const CallRef& call) { auth_attempts(call, false); }
void list_auth_sources(const CallRef& call) { auth_attempts(call, true); }

void reset_auth_attempts(const CallRef& call) {
  call->ask_rows(call->at("node"), "reset_node_auth_attempt_metrics", {},
                 [call](const Result<json::array>& done) {
                   done ? call->no_content() : call->fail(done.error());
                 });
}

}  // namespace warren::http
