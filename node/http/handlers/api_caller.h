#pragma once
// Wraps a request of the HTTP API as a Caller, so that it can use node/clients like the messaging
// protocols.

#include <functional>
#include <memory>
#include <utility>

#include "node/clients/topology.h"
#include "node/http/server/call.h"

namespace warren::http {

/// Requires: the virtual host of the request's path exists.
struct ApiCaller {
  explicit ApiCaller(CallRef request)
      : call(std::move(request)),
        actor(actor_of(*call)),
        caller(call->broker(), *call->broker().vhost(call->at("vhost")), call->user, actor) {}

  const CallRef call;
  const Actor actor;
  broker::Caller caller;
};

/// Answers with an error of Topology. For a queue that exists but cannot be reached, the protocols
/// report not_found, whereas the API answers 503.
void fail_change(Call& call, const Error& error);

/// Calls `change` with a Topology and the callback to pass to it. An error becomes the request's
/// answer, and a success goes to `then`.
template <class T, class Change>
void change_topology(const CallRef& call, const Change& change, broker::Topology::Done<T> then) {
  if (call->broker().vhost(call->at("vhost")) == nullptr) return call->not_found();
  struct Held {
    explicit Held(const CallRef& request) : api(request), topology(api.caller) {}
    ApiCaller api;
    broker::Topology topology;
  };
  const auto held = std::make_shared<Held>(call);
  const broker::Topology::Done<T> done = [held, then = std::move(then)](const Result<T>& result) {
    result ? then(result) : fail_change(*held->api.call, result.error());
  };
  change(held->topology, done);
}

}  // namespace warren::http
