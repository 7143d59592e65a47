#include "tests/simulation/migration/leader_env.h"

#include <utility>

#include "base/uri.h"
#include "node/broker/definitions/definitions.h"
#include "node/protocols/mqtt/state/saved_state.h"
#include "tests/simulation/migration/management_api.h"
#include "tests/simulation/standby/contents_calls.h"

namespace warren::simulation::sites {
namespace {

using migration::Body;
using migration::Reply;

Error lost_answer() { return make_error(Errc::timeout, "the answer was lost"); }

}  // namespace

void LeaderEnv::soon(std::function<void()> work) {
  run_after(node_, here_.site.world.prng.between(100, 5'000), lifetime_.guard(std::move(work)));
}

const Machine& LeaderEnv::old_node(std::string_view host) const {
  return *old_.site.machines([host](const Machine& each) { return each.host == host; }).at(0);
}

void LeaderEnv::propose(std::vector<metadata::Command> commands, Proposed done) {
  propose_on(node_, std::move(commands),
             lifetime_.guard([this, done = std::move(done)](std::vector<Result<void>> results) {
               if (loses_answer()) results.assign(results.size(), lost_answer());
               done(std::move(results));
             }));
}

void LeaderEnv::call(const std::string& method, Body request, Reply reply) {
  soon([this, method, request = std::move(request),
        reply = Reply(lifetime_.guard(std::move(reply)))] {
    if (method == "load_contents" || method == "follow_stream") return load(method, request, reply);
    if (method.ends_with("_contents"))
      return call_contents(here_.site, node_, method, request, reply);
    if (method == "import_definitions") return import_definitions(request.fields, reply);
    if (method == "load_mqtt_state") return load_session(request.fields, reply);
    Body answer;
    if (method == "export_definitions")
      answer.bytes = broker::export_definitions(catalogue(), {});
    else if (method == "list_connections")
      answer.fields["rows"] = here_.applications();
    else
      return reply(make_error(Errc::unsupported, "the simulator lacks the method " + method));
    reply(std::move(answer));
  });
}

/// A load that has timed out runs before its repetition, after it, or never.
void LeaderEnv::load(const std::string& method, const Body& request, const Reply& reply) {
  for (const auto& item : array_in(request.fields, "queues"))
    if (item.as_object().contains("source"))
      history_.note_source(number_in(item.as_object(), "source"));
  if (!loses_answer()) return call_contents(here_.site, node_, method, request, reply);
  if (Prng& prng = here_.site.world.prng; prng.chance(2, 3))
    run_after(node_, prng.between(0, 600'000),
              [&site = here_.site, &node = node_, method, request] {
                call_contents(site, node, method, request, [](const Result<Body>&) {});
              });
  reply(lost_answer());
}

void LeaderEnv::load_session(const boost::json::object& args, const Reply& reply) {
  const auto change =
      broker::mqtt_state::restoring_change(node_.broker(), args.at("entries").at(0).as_object());
  if (!change) return reply(change.error());
  if (change->put.empty()) return reply(Body());
  migration::commit_all(*this, {*change}, [reply](const Result<void>& result) {
    result ? reply(Body()) : reply(make_error(Errc::unavailable, result.error().text));
  });
}

void LeaderEnv::import_definitions(const boost::json::object& args, const Reply& reply) {
  auto commands = broker::import_definitions(text_in(args, "definitions"), catalogue(), {});
  if (!commands) return reply(commands.error());
  if (flag_in(args, "dry_run")) commands->clear();
  migration::commit_all(*this, std::move(*commands), [reply](const Result<void>& result) {
    if (!result) return reply(result.error());
    Body answer;
    answer.fields["ok"] = true;
    reply(std::move(answer));
  });
}

void LeaderEnv::in_slices(std::function<bool()> step) {
  soon([this, step = std::move(step)] {
    if (step()) in_slices(step);
  });
}

std::shared_ptr<server::ShovelLink> LeaderEnv::connect(server::LinkUser& user,
                                                       const shovel::Uri& uri, const std::string&) {
  const Machine& machine = node_.machine();
  return uri.is_here() ? here_.connect(user, &machine, machine, Port::amqp)
                       : old_.connect(user, &machine, old_node(uri.host), Port{uri.port});
}

void LeaderEnv::http(outbound::HttpRequest request, outbound::HttpDone done) {
  soon([this, request = std::move(request), done = std::move(done)] {
    App* server = old_node(split_uri(request.url)->host).app();
    if (server == nullptr) return done(make_error(Errc::unavailable, "the connection was refused"));
    if (request.method != migration::HttpMethod::get) return request_change(*server, request, done);
    const auto answer = [done, response = read_api(old_, *server, request)] { done(response); };
    old_.list_delay == 0 ? soon(answer)
                         : run_after(node_, old_.list_delay, lifetime_.guard(answer));
  });
}

/// The server may end or lose its majority before it answers.
void LeaderEnv::request_change(App& server, const outbound::HttpRequest& request,
                               const outbound::HttpDone& done) {
  constexpr Micros kPatience = 5'000'000;
  const auto finish = lifetime_.guard([this, pending = std::make_shared<outbound::HttpDone>(done)](
                                          const Result<outbound::HttpResponse>& response) {
    if (*pending) soon([done = std::exchange(*pending, nullptr), response] { done(response); });
  });
  const bool is_lost = loses_answer();
  run_after(node_, is_lost ? 0 : kPatience, [finish] { finish(lost_answer()); });
  change_through_api(server, request, [finish, is_lost](int status) {
    if (!is_lost) finish(outbound::HttpResponse{status, {}});
  });
}

void LeaderEnv::in_background(std::function<std::function<void()>()> work) { soon(work()); }

broker::QueueSettings LeaderEnv::settings_of(const metadata::QueueDef& queue) {
  return broker::effective_settings(queue, node_.broker().policies_for(queue));
}

}  // namespace warren::simulation::sites
