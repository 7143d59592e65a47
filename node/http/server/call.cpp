// How a request is let in, finds its handler and is answered.

#include "node/http/server/call.h"

#include <boost/asio/steady_timer.hpp>
#include <charconv>
#include <chrono>

#include "base/json_limits.h"
#include "base/json_text.h"
#include "node/broker/attribution.h"
#include "node/control/admin.h"
#include "node/control/audited_call.h"
#include "node/http/protocol/sites.h"
#include "node/http/server/collector.h"
#include "node/http/server/gathered_rows.h"
#include "node/http/server/login.h"
#include "node/http/server/page.h"
#include "node/http/server/plan.h"
#include "node/http/server/refusals.h"
#include "node/http/server/request_check.h"

namespace warren::http {

namespace json = boost::json;

namespace {

std::shared_ptr<Collector> collect(Call& call, std::string_view method,
                                   const json::object& args,
                                   std::function<void(Collector&)> on_end) {
  auto sink = std::make_shared<Collector>(call, std::move(on_end));
  Collector::call_method(call, method, args, sink);
  return sink;
}

bool may_enter(Call& call, std::string_view vhost) {
  if (call.user.remote) return call.user.remote->allows_vhost(vhost).value_or(false);
  return call.broker().access().can_access_vhost(call.user, vhost);
}

/// Errors: exhausted if the body has too many values; invalid_argument.
Result<json::object> parse_request_body(std::string_view body) {
  if (body.empty()) return json::object();
  if (has_more_json_values(body, kJsonValuesMax))
    return make_error(Errc::exhausted,
                      fmt::format("the body has more than {} JSON values", kJsonValuesMax));
  boost::system::error_code ec;
  auto value = json::parse(body, ec, {}, deep_json());
  if (ec) return make_error(Errc::invalid_argument, "the body is not JSON");
  if (value.is_array() && value.get_array().empty()) return json::object();  // PHP's empty object
  if (!value.is_object())
    return make_error(Errc::invalid_argument, "the body is not a JSON object");
  return std::move(value.get_object());
}

void dispatch(const CallRef& call);

}  // namespace

std::string Call::at(std::string_view name) const {
  const auto found = parameters.find(name);
  return found == parameters.end() ? "" : found->second;
}

bool Call::sees(std::string_view vhost) {
  return has_tag(Tag::administrator) || may_enter(*this, vhost);
}

std::vector<std::string> Call::vhosts() {
  if (parameters.contains("vhost")) return {at("vhost")};
  std::vector<std::string> out;
  for (const auto& [name, vhost] : broker().catalogue().vhosts())
    if (sees(name)) out.push_back(name);
  return out;
}

void Call::respond(Response response) {
  if (!answer_) return;
  auto answer = std::move(answer_);
  answer_ = nullptr;
  answer(std::move(response));
}

void Call::ok(json::object value) {
  auto query = ListQuery::read(request);
  Response response;
  append_json(response.body, query ? choose(std::move(value), query->columns) : std::move(value));
  respond(std::move(response));
}

/// Null after a 400.
std::shared_ptr<Listing> Call::listing(Listing::Order order) {
  auto query = ListQuery::read(request);
  if (query)
    return std::make_shared<Listing>(std::move(*query), order,
                                     AnswerCharge(node.listings().account));
  fail(query.error());
  return nullptr;
}

void Call::respond(std::shared_ptr<Listing> listing) {
  if (listing->is_refused()) return fail(503, "unavailable", kNoRoomForAnswer);
  if (const std::string why = listing->beyond_end(); !why.empty())
    return fail(400, "page_out_of_range", why);
  Response response;
  response.more = [listing = std::move(listing)](std::string& out, const auto&) {
    return listing->next(out);
  };
  respond(std::move(response));
}

void Call::list(json::array rows) {
  list([rows = std::move(rows), at = std::size_t{0}](Listing& all) mutable {
    if (at < rows.size() && rows[at].is_object()) all.add(std::move(rows[at].get_object()));
    return ++at < rows.size();
  });
}

void Call::list(std::function<bool(Listing&)> step, Listing::Order order) {
  auto all = listing(order);
  if (!all) return;
  work("http list", [self = shared_from_this(), all, step = std::move(step)] {
    if (step(*all) && !all->is_refused()) return true;
    self->respond(all);
    return false;
  });
}

void Call::list(const Question& question, Shape shape, Listing::Order order) {
  auto all = listing(order);
  if (!all) return;
  each(
      question,
      [all, shape = std::move(shape)](const json::object& row) {
        if (const auto omitted = server::OmittedRows::from_row(row))
          return all->add_omitted(*omitted);
        if (auto shown = shape(row)) all->add(std::move(*shown));
      },
      [self = shared_from_this(), all] { self->respond(all); });
}

void Call::work(std::string cause, std::function<bool()> step) {
  node.loop().background_tasks().add(
      std::move(cause), [self = shared_from_this(), step = std::move(step)] {
        if (self->serving()) return step();
        self->fail(503, "unavailable", "the broker on this node is stopping");
        return false;
      });
}

void Call::created_or_updated(bool existed) {
  Response response;
  response.status = existed ? 204 : 201;
  respond(std::move(response));
}

void Call::no_content() { created_or_updated(true); }

void Call::fail(int status, std::string_view error, std::string_view reason) {
  respond(error_response(status, error, reason));
}

void Call::fail(const Error& error) {
  // Handlers check permissions before they change anything, so a handler can be run again.
  if (user.remote && access::is_pending(error))
    return user.remote->when_answered([self = shared_from_this()] { dispatch(self); });
  const ApiRefusal refusal = refusal_for(request, error);
  fail(refusal.status, refusal.error, refusal.reason);
}

void Call::not_found() { fail(404, "Object Not Found", "Not Found"); }

json::array Call::rows(std::string_view method, const json::object& args) {
  return std::move(collect(*this, method, args, nullptr)->rows);
}

json::value Call::result(std::string_view method, const json::object& args) {
  return std::move(collect(*this, method, args, nullptr)->result);
}

void Call::each(const Question& question, std::function<void(const json::object&)> row,
                std::function<void()> end) {
  auto sink = std::make_shared<Collector>(
      *this, [self = shared_from_this(), end = std::move(end)](Collector& got) {
        if (got.error) return self->fail(*got.error);
        if (!self->serving())
          return self->fail(503, "unavailable", "the broker on this node is stopping");
        end();
      });
  sink->on_row = std::move(row);
  Collector::call_method(*this, question.method, question.args, sink);
}

void Call::gather(const Question& question, Then then) {
  auto rows = std::make_shared<GatheredRows>(node.listings().account);
  each(question, std::bind_front(&GatheredRows::add, rows), [this, rows, then = std::move(then)] {
    rows->is_refused() ? fail(503, "unavailable", kNoRoomForAnswer) : then(rows->take());
  });
}

void Call::gather(const Question& one, const Question& other,
                  std::function<void(json::array, json::array)> then) {
  struct Both {
    std::optional<json::array> first, second;
    std::function<void(json::array, json::array)> then;
    void look() {
      if (first && second) std::exchange(then, nullptr)(std::move(*first), std::move(*second));
    }
  };
  auto both = std::make_shared<Both>();
  both->then = std::move(then);
  gather(one, [both](json::array rows) {
    both->first = std::move(rows);
    both->look();
  });
  gather(other, [both](json::array rows) {
    both->second = std::move(rows);
    both->look();
  });
}

void Call::ask(const std::string& member, const std::string& method,
               std::function<void(Result<json::value>)> then) {
  if (member != node.settings().node_name) {
    const Millis limit = node.settings().cluster.status_timeout_ms * 9 / 10;
    return node.cluster().ask(member, method, {}, limit,
                              [self = shared_from_this(), method,
                               then = std::move(then)](Result<json::value> answer) {
                                const auto disclosure = Disclosure::of(*self, method);
                                if (disclosure && answer && answer->is_object())
                                  disclosure->filter(answer->get_object());
                                then(std::move(answer));
                              });
  }
  collect(*this, method, {}, [self = shared_from_this(), then = std::move(then)](Collector& got) {
    then(got.error ? Result<json::value>(*got.error) : Result<json::value>(std::move(got.result)));
  });
}

void Call::ask_rows(const std::string& member, const std::string& method, const json::object& args,
                    std::function<void(Result<json::array>)> then) {
  if (member == node.settings().node_name)
    return attempt(method, args, [then = std::move(then)](Outcome came) {
      then(came.error ? Result<json::array>(*came.error)
                      : Result<json::array>(std::move(came.rows)));
    });
  node.cluster().ask_members(
      {member}, method, args, node.settings().cluster.status_timeout_ms,
      [self = shared_from_this(), member, line = server::call_line(method, args),
       then = std::move(then)](std::vector<transport::NodeAnswer> answers) mutable {
        if (answers.empty()) return then(make_error(Errc::not_found, "there is no node " + member));
        if (line) line->add("node", member);
        if (!answers[0].answer) {
          if (line)
            line->write_failed(self->node.log(), actor_of(*self), answers[0].answer.error().code);
          return then(answers[0].answer.error());
        }
        if (line) line->write(self->node.log(), actor_of(*self));
        json::array rows;
        for (auto& row : answers[0].answer->rows) rows.push_back(std::move(row));
        then(std::move(rows));
      });
}

json::object Call::with_rates(json::object args) const {
  const auto& settings = node.settings().http;
  if (settings.disable_stats || settings.rates_mode == "none" || request.flag("disable_stats"))
    return args;
  args["rates"] = true;
  args["samples_end"] = node.loop().wall_ms() / 1000;
  for (const char* range : {"lengths", "msg_rates", "data_rates", "node_stats"})
    for (const char* part : {"_age", "_incr"}) {
      const std::string name = std::string(range) + part, text = request.parameter(name);
      std::int64_t seconds = 0;
      const auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), seconds);
      if (ec == std::errc{} && end == text.data() + text.size()) args[name] = seconds;
    }
  return args;
}

json::object Call::scope() const {
  const auto vhost = parameters.find("vhost");
  if (vhost == parameters.end()) return {{"all_vhosts", true}};
  return {{"vhost", vhost->second}};
}

void Call::give_up_in_time(std::string text) {
  if (answered()) return;
  heard_ms = node.loop().steady_ms();
  watch(std::move(text));
}

void Call::watch(std::string text) {
  const Millis end = *heard_ms + node.settings().cluster.status_timeout_ms * 9 / 10;
  const std::chrono::milliseconds wait(end - node.loop().steady_ms());
  auto timer = std::make_shared<boost::asio::steady_timer>(node.loop().io(), wait);
  timer->async_wait([timer, before = heard_ms, call = weak_from_this(),
                     text = std::move(text)](boost::system::error_code ec) {
    const auto self = call.lock();
    if (!self || ec || self->answered() || !self->heard_ms) return;
    self->node.loop().refresh();
    if (self->heard_ms != before) return self->watch(text);
    self->fail(503, "unavailable", text);
  });
}

void Call::attempt(std::string_view method, const json::object& args,
                   std::function<void(Outcome)> then) {
  collect(*this, method, args, [self = shared_from_this(), then = std::move(then)](Collector& got) {
    then({std::move(got.error), std::move(got.rows), std::move(got.result)});
  });
}

std::shared_ptr<transport::CallSink> Call::sink(std::function<void()> then) {
  return std::make_shared<Collector>(
      *this, [self = shared_from_this(), then = std::move(then)](Collector& got) {
        if (got.error) return self->fail(*got.error);
        then();
      });
}

std::shared_ptr<transport::CallSink> Call::passing_on() {
  return std::make_shared<Collector>(*this, [self = shared_from_this()](Collector& got) {
    if (got.error) return self->fail(*got.error);
    if (!got.result.is_object())
      return self->fail(500, "internal_error", "the node gave no answer");
    self->ok(std::move(got.result.as_object()));
  });
}

void Call::pass_on(std::string_view method, const json::object& args) {
  Collector::call_method(*this, method, args, std::static_pointer_cast<Collector>(passing_on()));
}

void Call::run(std::string_view method, const json::object& args, std::function<void()> then) {
  server::handle_admin_call(node, std::string(method), args, sink(std::move(then)));
}

void Call::apply(const metadata::Command& command, std::function<void()> then) {
  broker::apply_as(broker(), actor_of(*this), command,
                   [self = shared_from_this(), then = std::move(then)](Result<void> result) {
                     if (!result) return self->fail(result.error());
                     then();
                   });
}

bool Call::read_body(json::object& out) {
  auto body = checked_body ? Result<json::object>(std::move(*checked_body))
                            : parse_request_body(request.body);
  checked_body.reset();
  if (body)
    out = std::move(*body);
  else if (body.error().code == Errc::exhausted)
    fail(413, "payload_too_large", body.error().text);
  else
    fail(400, "bad_request", body.error().text);
  return static_cast<bool>(body);
}

// ---- letting in ---------------------------------------------------------------------------------

Response error_response(int status, std::string_view error, std::string_view reason) {
  Response response;
  response.status = status;
  append_json(response.body, json::object{{"error", error}, {"reason", reason}});
  return response;
}

namespace {

void authenticate(server::Node& node, const Request& request, LoginDone done,
                  bool repeated = false) {
  identify(node.app()->broker(), node.app()->life(), node.cookie().secret, request, repeated,
           std::move(done));
}

Response login_failed(const Request& request) {
  Response response = wrong_login();
  // A challenge makes a browser put its own window before a page's login form. Browsers send
  // Sec-Fetch-Site only over TLS and to localhost.
  if (!request.is_from_script && request.fetch_site != "same-origin")
    response.headers.emplace_back("www-authenticate", "Basic realm=\"RabbitMQ Management\"");
  return response;
}

/// A vhost of the path must exist, and be one the user may look into or work in. False: answered.
bool vhost_allowed(Call& call, const Route& route) {
  if (!call.parameters.contains("vhost")) return true;
  const std::string vhost = call.at("vhost");
  if (call.broker().catalogue().find_vhost(vhost) == nullptr) {
    const ApiRefusal refusal = refusal_for_missing_vhost(call.request);
    call.fail(refusal.status, refusal.error, refusal.reason);
    return false;
  }
  const bool enters = may_enter(call, vhost);
  const bool allowed = route.tag == Tag::administrator ||
                       (route.tag == Tag::policymaker && call.has_tag(Tag::administrator)) ||
                       (call.request.method == "GET" ? call.sees(vhost) : enters);
  if (!allowed) call.fail(401, "not_authorised", "User not authorised to access virtual host");
  return allowed;
}

/// A request that would change something must pass check_request(). False: answered.
bool inputs_allowed(Call& call, const Route& route) {
  if (route.method == "GET") return true;
  if (!takes_form(route))
    if (auto body = parse_request_body(call.request.body)) call.checked_body = std::move(*body);
  const auto checked =
      check_request(route, call.request, call.checked_body ? &*call.checked_body : nullptr);
  if (!checked) call.fail(400, "bad_request", checked.error().text);
  return static_cast<bool>(checked);
}

void dispatch(const CallRef& call) {
  if (!call->serving()) return call->fail(503, "unavailable", "the broker on this node is stopped");
  const std::vector<std::string> path(call->request.path.begin() + 1, call->request.path.end());
  Match match = match_route(all_routes(), call->request.method, path);
  if (match.route == nullptr) {
    if (match.methods.empty()) return call->not_found();
    Response response = error_response(405, "method_not_allowed", "Method Not Allowed");
    std::string allow;
    for (const auto& method : match.methods) allow += method + ", ";
    response.headers.emplace_back("allow", allow + "OPTIONS");
    if (call->request.method == "OPTIONS") {
      response.status = 200;
      response.body.clear();
    }
    return call->respond(std::move(response));
  }
  call->parameters = std::move(match.parameters);
  if (!call->has_tag(match.route->tag))
    return call->fail(401, "not_authorised", missing_tag_reason(call->tags, match.route->tag));
  const auto is_admitted = [call, route = match.route] {
    if (!call->serving()) call->fail(503, "unavailable", "the broker on this node is stopped");
    return call->serving() && vhost_allowed(*call, *route);
  };
  const auto run = [call, route = match.route, is_admitted] {
    if (is_admitted() && inputs_allowed(*call, *route)) run_as_planned(call, *route, is_admitted);
  };
  if (!call->user.remote) return run();
  std::vector<std::string> vhosts;
  if (call->parameters.contains("vhost"))
    vhosts.push_back(call->at("vhost"));
  else if (!call->has_tag(Tag::administrator) && depends_on_vhosts(match.route->pattern))
    for (const auto& [name, vhost] : call->broker().catalogue().vhosts()) vhosts.push_back(name);
  ask_about_vhosts(call->user.remote, std::move(vhosts), run);
}

void take_login(const CallRef& call, Result<access::Identity> user) {
  if (!call->serving()) return call->fail(503, "unavailable", "the broker on this node is stopped");
  const Request& asked = call->request;
  if (!user) {
    if (!asked.authorization.empty())
      call->node.log().warning(LogArea::general, "HTTP access denied: {}", user.error().text);
    if (user.error().code == Errc::unavailable) return call->respond(login_unavailable());
    if (user.error().code == Errc::permission_denied && parse_basic(asked.authorization))
      return call->fail(401, "not_authorised", "User can only log in via localhost");
    return call->respond(login_failed(asked));
  }
  call->user = std::move(*user);
  call->tags = call->broker().access().tags(call->user);
  dispatch(call);
}

/// Whether the path is there for everybody: probes have no password.
bool is_open(const Request& request) {
  const std::vector<std::string> path(request.path.begin() + 1, request.path.end());
  const Match match = match_route(all_routes(), request.method, path);
  return match.route != nullptr && match.route->tag == Tag::anybody;
}

}  // namespace

void check_credentials(server::Node& node, const Request& request,
                       const std::function<void(const Result<void>&)>& done) {
  if (node.app() == nullptr) return done(make_error(Errc::unauthenticated, "no broker"));
  authenticate(node, request, [&node, done](const Result<access::Identity>& user) {
    if (!user) return done(user.error());
    if (tags_allow(node.app()->broker().access().tags(*user), Tag::management)) return done({});
    done(make_error(Errc::permission_denied, "Not management user"));
  });
}

Actor actor_of(const Call& call) {
  const auto is_waiting = [weak = call.weak_from_this()] {
    const auto open = weak.lock();
    return open && !open->answered() && !(open->request.has_hung_up && open->request.has_hung_up());
  };
  return {call.user.name, call.request.peer_host, "http", {}, Requester(is_waiting)};
}

void log_in_again(const Call& call, std::function<void(Result<access::Identity>)> done) {
  authenticate(call.node, call.request, std::move(done), true);
}

void handle_for(server::Node& node, Request request, const access::Identity& user,
                std::function<void(Response)> answer) {
  auto call = std::make_shared<Call>(node, std::move(request), std::move(answer));
  if (node.app() == nullptr)
    return call->fail(503, "unavailable", "the broker on this node is stopped");
  call->user = user;
  call->tags = call->broker().access().tags(user);
  dispatch(call);
}

void handle(server::Node& node, Request request, std::function<void(Response)> answer) {
  const std::string last = request.path.empty() ? "" : request.path.back();
  if (strip_prefix(request.path, node.settings().http.path_prefix) && request.path.empty() &&
      !request.ends_in_slash && request.method == "GET") {
    Response moved;  // the page names its files and the API relative to its own address
    moved.status = 301;
    moved.headers.emplace_back("location", "./" + quote_plus(last) + "/");
    return answer(std::move(moved));
  }
  if (const auto refusal = refuse_page(request, node.settings().http.cors_origins);
      refusal.status != 0)
    return answer(error_response(refusal.status,
                                 refusal.status == 403 ? "forbidden" : "unsupported_media_type",
                                 refusal.reason));
  if (auto page = page_response(request)) return answer(std::move(*page));
  if (request.path.empty() && request.method == "OPTIONS") {  // a plain check of HAProxy's
    Response allowed;
    allowed.headers.emplace_back("allow", "GET, OPTIONS");
    return answer(std::move(allowed));
  }
  auto call = std::make_shared<Call>(node, std::move(request), std::move(answer));
  const Request& asked = call->request;
  if (asked.path.empty() || asked.path.front() != "api") return call->not_found();
  if (node.app() == nullptr)
    return call->fail(503, "unavailable", "the broker on this node is stopped");
  if (asked.method != "OPTIONS" && !is_open(asked))
    return authenticate(
        node, asked, [call, since = node.loop().steady_ms()](Result<access::Identity> user) {
          // A login may wait for the cluster or for a backend. Messages have their own rules.
          if (call->request.method != "GET" && call->request.method != "POST" &&
              has_gone_after_delay(actor_of(*call).requester,
                                   call->node.loop().steady_ms() - since))
            return call->fail(503, "unavailable",
                              "the client left while its login waited; nothing was changed");
          take_login(call, std::move(user));
        });
  // OPTIONS reaches no handler, only the list of methods; an open path looks at no user.
  if (asked.method == "OPTIONS") call->tags = {"administrator"};
  dispatch(call);
}

}  // namespace warren::http
