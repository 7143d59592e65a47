// The life of node and app: ping, stop, stop_app, start_app, is_running, await_startup.

#include "node/control/admin.h"

#include <unistd.h>

namespace warren::server {

namespace json = boost::json;

namespace {

void stop(AdminCall& call) {
  call.sink->done(json::object{{"pid", getpid()}});
  call.node.shut_down("asked by an operator", /*may_be_awaited=*/true);
}

void stop_app(AdminCall& call) {
  call.node.stop_app([sink = call.sink](const std::string& given_up) {
    if (given_up.empty()) return sink->done(json::object{});
    sink->fail(Errc::timeout, "the broker has stopped, but messages may be lost, because it has given up " + given_up);
  });
}

void await_stop(AdminCall& call) {
  if (!call.node.app_stops()) return done(call);
  call.node.stop_app([sink = call.sink](const std::string& given_up) { sink->done(json::object{{"given_up", given_up}}); });
}

void start_app(AdminCall& call) {
  call.node.start_app(StartMode::serve, [sink = call.sink](const Result<void>& started) {
    if (!started) return sink->fail(started.error());
    sink->done(json::object{});
  });
}

void is_running(AdminCall& call) {
  call.sink->done(json::object{{"result", call.app != nullptr && !call.node.booting()}});
}

void is_booting(AdminCall& call) { call.sink->done(json::object{{"result", call.node.booting()}}); }

void await_startup(AdminCall& call) {
  if (call.app != nullptr) return done(call);
  call.sink->fail(Errc::timeout, "the broker on this node is not running");
}

}  // namespace

void add_lifecycle_methods(AdminTable& table) {
  table["ping"] = reading(Needs::nothing, done);
  table["stop"] = {Needs::nothing, stop};
  table["shutdown"] = {Needs::nothing, stop};
  table["stop_app"] = {Needs::nothing, stop_app};
  table["await_stop"] = reading(Needs::nothing, await_stop);
  table["start_app"] = {Needs::nothing, start_app};
  table["is_running"] = reading(Needs::nothing, is_running);
  table["is_booting"] = reading(Needs::nothing, is_booting);
  table["await_startup"] = reading(Needs::nothing, await_startup);
}

}  // namespace warren::server
