#include "node/standby/service/standby_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "node/message/contents_slice.h"
#include "node/runtime/node.h"
#include "node/standby/link/follow_request.h"
#include "node/standby/link/role_inquiry.h"
#include "node/standby/link/site_driver.h"
#include "node/standby/service/link_listener.h"
#include "node/standby/service/node_site.h"
#include "node/standby/service/standby_list.h"

namespace warren::server {
namespace {

namespace json = boost::json;
using metadata::SiteDef;
using metadata::SiteRole;

constexpr std::chrono::milliseconds kStandbyBusyTick{25}, kStandbyIdleTick{500};
constexpr Millis kShareEveryMs = 450;

std::string link_interface(const Node& node) {
  const std::string own = node.config().get_string("warren.standby.interface");
  return own.empty() ? node.settings().cluster.dist_address : own;
}

void add_member_warnings(const std::string& node, const json::object& state,
                         json::array& warnings) {
  if (const std::string why = text_in(state, "port_error"); !why.empty())
    warnings.emplace_back(fmt::format("node {} {}", node, why));
  if (const std::uint64_t count = number_in(state, "transient"); count != 0)
    warnings.emplace_back(fmt::format(
        "node {} keeps {} messages only in memory; a standby does not get those", node, count));
}

}  // namespace

struct StandbyService::Run {
  explicit Run(Node& node)
      : env(node),
        listener(node.loop(), env, link_interface(node),
                 [this](const standby::Hello& standby, const json::object& report) {
                   standbys.heard(standby, report, env.steady_ms());
                   if (inquiry) inquiry->heard_from(standby.id);
                 }) {}

  NodeSite env;
  StandbyList standbys;
  LinkListener listener;
  standby::SiteDriver driver{env};
  std::unique_ptr<standby::FollowRequest> request;
  std::unique_ptr<standby::RoleInquiry> inquiry;  ///< only while the app starts
  std::function<void()> go_on_starting;
  SiteRole role{SiteRole::primary};  ///< the last one that was logged
  std::string key;                   ///< with which `standbys` were heard
  Millis share_at{0};
  bool sharing{false};
};

StandbyService::StandbyService(Node& node) : node_(node), timer_(node.loop().io()) { tick(); }

StandbyService::~StandbyService() = default;

StandbyService::Run* StandbyService::run() {
  if (run_ && !run_->env.app_runs()) run_.reset();
  if (!run_ && node_.app() != nullptr) run_ = std::make_unique<Run>(node_);
  return run_.get();
}

void StandbyService::confirm_role(std::function<void()> done) {
  run_.reset();
  const SiteDef& site = node_.member_app()->broker().catalogue().cluster().site;
  if (site.passive() || site.key.empty()) return done();
  node_.loop().refresh();
  run_ = std::make_unique<Run>(node_);
  run_->inquiry = std::make_unique<standby::RoleInquiry>(run_->env);
  run_->go_on_starting = std::move(done);
  tick();
}

/// Returns true while the app has to wait.
bool StandbyService::inquire() {
  if (run_->inquiry->tick()) {
    run_->listener.look();
    return true;
  }
  const auto go_on = std::move(run_->go_on_starting);
  run_.reset();
  go_on();
  return false;
}

void StandbyService::tick() {
  bool busy = false;
  Run* now = run();
  if (now != nullptr && now->inquiry) {
    busy = inquire();
  } else if (now != nullptr && (now->env.site().revision != 0 || now->request)) {
    log_role();
    now->env.complete_fence();
    now->listener.look();
    if (now->env.site().passive()) (void)now->env.describe();
    if (now->request && !now->request->tick()) now->request.reset();
    busy = now->driver.tick(now->env.app().group()->leads()) || now->request;
    share();
  }
  timer_.expires_after(busy ? kStandbyBusyTick : kStandbyIdleTick);
  timer_.async_wait([this](const boost::system::error_code& cancelled) {
    if (cancelled) return;
    node_.loop().refresh();
    const LongTurns::Watch watch(node_.loop().long_turns(), "standby");
    tick();
  });
}

void StandbyService::log_role() {
  const SiteDef& site = run_->env.site();
  if (run_->key != site.key) run_->standbys = {};
  run_->key = site.key;
  if (std::exchange(run_->role, site.role) == site.role) return;
  if (site.role != SiteRole::handing_over) run_->standbys = {};
  node_.log().warning(LogArea::cluster, "standby: {}",
                      site.passive()
                          ? metadata::site_refusal(site)
                          : fmt::format("this cluster is a primary, in epoch {}", site.epoch));
}

/// Every node shows the status, and any of them may be the next leader.
void StandbyService::share() {
  Run& now = *run_;
  if (now.sharing || now.env.steady_ms() < now.share_at) return;
  now.share_at = now.env.steady_ms() + kShareEveryMs;
  const SiteDef& site = now.env.site();
  json::object news;
  if (json::array standbys = now.standbys.take_news(); !standbys.empty())
    news["standbys"] = std::move(standbys);
  if (now.env.app().group()->leads() && (site.role == SiteRole::standby || site.fencing))
    news["progress"] = now.driver.progress();
  if (news.contains("progress") && site.role == SiteRole::standby)
    news["progress"].as_object()["fitness"] = now.driver.fitness();
  // The answers name the members' ports, which a primary's leader announces to its standbys.
  const bool needs_ports = now.env.app().group()->leads() && now.env.lacks_ports() &&
                           !standby::known_standbys(now.env.catalogue()).empty();
  if (news.empty() && !needs_ports) return;
  now.sharing = true;
  now.env.tell_members(news, [&now](const auto&) { now.sharing = false; });
}

json::object StandbyService::member(const json::object& news) {
  Run& now = *run();
  if (flag_in(news, "look")) tick();
  now.env.take_ports(news);
  now.standbys.add_news(array_in(news, "standbys"), now.env.steady_ms());
  if (const json::value* progress = news.if_contains("progress");
      progress != nullptr && progress->is_object())
    now.driver.take_progress(progress->get_object());
  json::object state = now.env.describe(flag_in(news, "count"));
  if (flag_in(news, "profile")) state["profile"] = now.env.node_profile().row();
  state["port_error"] = now.listener.error();
  return state;
}

json::object StandbyService::status() {
  const Run* now = run();
  if (now == nullptr) return {};
  const SiteDef& site = now->env.site();
  json::object status{{"role", metadata::site_role_name(site.role)},
                      {"epoch", site.epoch},
                      {"has_credential", !site.key.empty()},
                      {"port", now->listener.open() ? now->env.port() : 0},
                      {"now_ms", now->env.wall_ms()}};
  if (!now->listener.error().empty()) status["port_error"] = now->listener.error();
  if (site.role == SiteRole::primary || site.role == SiteRole::handing_over) {
    status["standbys"] = now->standbys.rows(now->env.steady_ms());
    status["fencing"] = site.fencing ? site.peer_name : "";
    if (site.fencing) status["error"] = text_in(now->driver.progress(), "error");
    return status;
  }
  status["primary"] = site.peer_name;
  status["addresses"] = standby::to_json_array(site.addresses);
  if (site.role == SiteRole::fenced) return status;
  status["members"] =
      standby::to_json_array(standby::members_of(now->env.catalogue(), site.peer_id));
  const json::object progress = now->driver.progress();
  for (const auto& field : progress) status[field.key()] = field.value();
  status.erase("revision");
  status["fitness"] = now->driver.fitness();
  status["lag_seconds"] = nullptr;
  if (const auto current = integer_in(progress, "current_until_ms"))
    status["lag_seconds"] =
        static_cast<double>(std::max<Millis>(0, now->env.wall_ms() - current)) / 1000;
  return status;
}

// ---- commands -----------------------------------------------------------------------------------

/// Delays a good answer until every node has acted on the change, and adds their problems to it.
StandbyService::Answer StandbyService::after_all_members(Answer answer) {
  NodeSite& env = run()->env;
  return [this, &env, answer = std::move(answer)](Result<json::object> result) {
    if (!result) return answer(std::move(result));
    const json::object look{{"look", true}, {"count", result->contains("credential")}};
    env.tell_members(look, [this, look, answer, outcome = std::move(*result)](
                               std::vector<transport::NodeAnswer> members) mutable {
      members.push_back({node_.settings().node_name, transport::CallAnswer{{}, member(look)}});
      json::array warnings = array_in(outcome, "warnings");
      for (const auto& one : members)
        if (const json::object* state = one.answer ? one.answer->result.if_object() : nullptr)
          add_member_warnings(one.node_name, *state, warnings);
      outcome["warnings"] = std::move(warnings);
      outcome["now_ms"] = node_.loop().wall_ms();
      answer(std::move(outcome));
    });
  };
}

void StandbyService::credential(const json::object& args, Answer answer) {
  NodeSite& env = run()->env;
  SiteDef site = env.site();
  const bool revoke = flag_in(args, "revoke");
  const bool changes = revoke || flag_in(args, "rotate") || site.key.empty();
  if (changes && site.passive())
    return answer(make_error(Errc::conflict, metadata::site_refusal(site)));
  json::object outcome;
  if (changes) {
    if (std::exchange(site.fencing, false))
      outcome["warnings"].emplace_array().emplace_back(
          fmt::format("the former primary '{}' will serve clients if it returns", site.peer_name));
    site.key.assign(revoke ? 0 : standby::kKeyBytes, '\0');
    env.app().random(site.key);
  }
  if (!revoke) outcome["credential"] = standby::credential_text(site.key);
  const Answer when_open = after_all_members(std::move(answer));
  if (!changes) return when_open(std::move(outcome));
  // A standby cannot be asked about its role once its credential has ended.
  standby::Commands commands = standby::forget_standbys(env.catalogue());
  ++site.revision;
  commands.insert(commands.begin(), standby::site_command(std::move(site)));
  standby::commit_all(env, std::move(commands), [outcome, when_open](const Result<void>& result) {
    result ? when_open(outcome) : when_open(result.error());
  });
}

void StandbyService::follow(const json::object& args, Answer answer) {
  Run& now = *run();
  if (now.request) return answer(make_error(Errc::conflict, "another 'standby follow' is running"));
  now.request = std::make_unique<standby::FollowRequest>(
      now.env,
      standby::FollowRequest::Options{texts_in(args, "addresses"), text_in(args, "credential"),
                                      flag_in(args, "discard_data")},
      [&now, answer = after_all_members(std::move(answer))](const Result<void>& result) {
        result ? answer(json::object{{"primary", now.env.site().peer_name}})
               : answer(result.error());
      });
  tick();
}

void StandbyService::promote(const json::object& args, Answer answer) {
  run()->driver.promote(flag_in(args, "force"), after_all_members(std::move(answer)));
  tick();
}

void StandbyService::switchover(const json::object& args, Millis within, Answer answer) {
  Run& now = *run();
  // The clients are not stopped so late that the caller would miss the outcome.
  const Millis catch_up = std::max(within / 3, within - standby::Switchover::kPrimaryWaitsMs);
  now.driver.switchover(
      {texts_in(args, "addresses"), false, flag_in(args, "force"), now.env.steady_ms() + catch_up},
      after_all_members(std::move(answer)));
  tick();
}

void StandbyService::detach(Answer answer) {
  run()->driver.detach(after_all_members(std::move(answer)));
}

}  // namespace warren::server
