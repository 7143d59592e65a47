// Bindings: listed, made and removed by the key that names them in a path.

#include "base/plumbing/hashes.h"
#include "base/uri.h"
#include "cluster/metadata/walk.h"
#include "node/broker/definitions/definitions.h"
#include "node/http/handlers/api_caller.h"
#include "node/http/handlers/handlers.h"
#include "node/http/server/call.h"

#include <fmt/format.h>

namespace warren::http {

namespace json = boost::json;
using metadata::BindingWalk;
namespace {

constexpr std::size_t kBindingsPerStep = 16;

/// Names a binding among those between the same two: the routing key, and a hash of the arguments
/// when there are any. The hash (FNV-1a) only has to tell apart and stay the same.
std::string properties_key(const std::string& routing_key, const FieldTable& arguments) {
  if (arguments.empty()) return routing_key.empty() ? "~" : quote_plus(routing_key);
  return fmt::format("{}~{:016x}", quote_plus(routing_key), fnv1a_64(arguments.encode()));
}

json::object binding_json(const metadata::BindingDef& b) {
  return {{"source", b.source}, {"vhost", b.vhost}, {"destination", b.destination},
          {"destination_type", b.to_queue ? "queue" : "exchange"}, {"routing_key", b.routing_key},
          {"arguments", broker::table_to_json(b.arguments)},
          {"properties_key", properties_key(b.routing_key, b.arguments)}};
}

metadata::BindingDef implicit(const std::string& vhost, const std::string& queue) {
  metadata::BindingDef b;
  b.vhost = vhost;
  b.destination = b.routing_key = queue;
  return b;
}

bool path_to_queue(const CallRef& call) { return call->request.path.size() > 5 && call->request.path[5] == "q"; }

BindingWalk walk_between(const CallRef& call, std::optional<std::string> routing_key = std::nullopt) {
  return BindingWalk::between(call->at("vhost"), exchange_name(call->at("source")),
                              {call->at("destination"), path_to_queue(call)}, std::move(routing_key));
}

/// The binding of the default exchange, if the two ends of the path have one.
std::optional<metadata::BindingDef> implicit_between(const CallRef& call) {
  if (!exchange_name(call->at("source")).empty() || !path_to_queue(call) ||
      call->broker().catalogue().find_queue(call->at("vhost"), call->at("destination")) == nullptr)
    return std::nullopt;
  return implicit(call->at("vhost"), call->at("destination"));
}

/// Both ends of the path exist; answers 404 when not.
bool ends_exist(const CallRef& call) {
  const auto& catalogue = call->broker().catalogue();
  const std::string source = exchange_name(call->at("source"));
  const bool there = (source.empty() || catalogue.find_exchange(call->at("vhost"), source) != nullptr) &&
                     (path_to_queue(call)
                          ? catalogue.find_queue(call->at("vhost"), call->at("destination")) != nullptr
                          : catalogue.find_exchange(call->at("vhost"), call->at("destination")) != nullptr);
  if (!there) call->not_found();
  return there;
}

/// Adds the next bindings of the default exchanges. Returns false after the last.
bool add_implicit(const CallRef& call, metadata::VhostWalk<>& queues, Listing& out) {
  return queues.some(call->broker().catalogue(), &metadata::Vhost::queues, kBindingsPerStep,
                     [&](const auto& name, const auto& def) { out.add(binding_json(implicit(def.vhost, name))); });
}

void list_walk(const CallRef& call, BindingWalk walk, std::optional<metadata::BindingDef> first = std::nullopt) {
  call->list([call, walk = std::move(walk), first = std::move(first)](Listing& out) mutable {
    if (const auto binding = std::exchange(first, std::nullopt)) out.add(binding_json(*binding));
    return walk.some(call->broker().catalogue(), kBindingsPerStep, [&](const auto& b) { out.add(binding_json(b)); });
  });
}

/// As a part of a Location: tools compare its end with properties_key, where ~ stands as it is.
std::string in_location(const std::string& text) {
  std::string out = quote_plus(text);
  for (auto at = out.find("%7E"); at != std::string::npos; at = out.find("%7E", at)) out.replace(at, 3, "~");
  return out;
}

/// `then` gets the binding of the path; none is a 404. Many programs know only the routing key, so that is taken,
/// too, when no binding has it as its properties key.
void find_binding(const CallRef& call, std::function<void(const metadata::BindingDef&)> then) {
  const std::string props = call->at("props");
  const std::string named_key = percent_decode(props.substr(0, props.find('~')), Plus::space).value_or(props);
  call->work("http binding", [call, props, then = std::move(then), by_routing_key = std::optional<metadata::BindingDef>(),
                              of_named_key = walk_between(call, named_key), of_props = walk_between(call, props)]() mutable {
    std::optional<metadata::BindingDef> found;
    const auto examine = [&](const metadata::BindingDef& b) {
      if (properties_key(b.routing_key, b.arguments) == props) found = b;
      if (b.arguments.empty() && b.routing_key == props) by_routing_key = b;
    };
    if (const auto binding = implicit_between(call)) examine(*binding);
    const auto& catalogue = call->broker().catalogue();
    const bool more = of_named_key.some(catalogue, kBindingsPerStep, examine) || of_props.some(catalogue, kBindingsPerStep, examine);
    if (!found && !more) found = std::move(by_routing_key);
    if (found) then(*found);
    if (!found && !more) call->not_found();
    return more && !found;
  });
}

}  // namespace

std::string exchange_name(const std::string& in_path) { return in_path == "amq.default" ? "" : in_path; }

void list_bindings(const CallRef& call) {
  call->list([call, has_implicit = true, queues = metadata::VhostWalk<>(call->vhosts()),
              bindings = metadata::VhostWalk<metadata::BindingKey>(call->vhosts())](Listing& out) mutable {
    has_implicit = has_implicit && add_implicit(call, queues, out);
    return has_implicit || bindings.some(call->broker().catalogue(), &metadata::Vhost::bindings, kBindingsPerStep,
                                         [&](const auto&, const auto& b) { out.add(binding_json(b)); });
  });
}

void queue_bindings(const CallRef& call) {
  const std::string vhost = call->at("vhost"), name = call->at("name");
  if (!call->broker().endpoint(vhost, name)) return call->not_found();
  list_walk(call, BindingWalk::to(vhost, {name, true}), implicit(vhost, name));
}

void exchange_source_bindings(const CallRef& call) {
  const std::string source = exchange_name(call->at("name"));
  if (!source.empty()) return list_walk(call, BindingWalk::from(call->at("vhost"), source));
  call->list([call, queues = metadata::VhostWalk<>(call->vhosts())](Listing& out) mutable { return add_implicit(call, queues, out); });
}

void exchange_destination_bindings(const CallRef& call) {
  list_walk(call, BindingWalk::to(call->at("vhost"), {call->at("name"), false}));
}

void list_bindings_between(const CallRef& call) {
  if (ends_exist(call)) list_walk(call, walk_between(call), implicit_between(call));
}

void post_binding(const CallRef& call) {
  json::object body;
  if (!call->read_body(body) || !ends_exist(call)) return;
  metadata::BindingDef def;
  def.vhost = call->at("vhost");
  def.source = exchange_name(call->at("source"));
  def.destination = call->at("destination");
  def.to_queue = path_to_queue(call);
  if (const auto* key = body.if_contains("routing_key"); key != nullptr && !key->is_null()) {
    if (!key->is_string()) return call->fail(400, "bad_request", "routing_key is not a string");
    def.routing_key = std::string(key->as_string());
  }
  if (!read_arguments(call, body, def.arguments)) return;
  if (def.routing_key.size() > 255) return call->fail(400, "bad_request", "the routing key is longer than 255 bytes");
  const std::string location = in_location(def.destination) + "/" + in_location(properties_key(def.routing_key, def.arguments));
  const auto bind = [&](auto& topology, const auto& done) { topology.bind(def, done); };
  change_topology<void>(call, bind, [call, location](const auto&) {
    Response response;
    response.status = 201;
    response.headers.emplace_back("location", location);
    call->respond(std::move(response));
  });
}

void get_binding(const CallRef& call) {
  find_binding(call, [call](const metadata::BindingDef& found) { call->ok(binding_json(found)); });
}

void delete_binding(const CallRef& call) {
  find_binding(call, [call](const metadata::BindingDef& found) {
    change_topology<void>(call, [&](auto& topology, const auto& done) { topology.unbind(found, done); },
                          [call](const auto&) { call->no_content(); });
  });
}

}  // namespace warren::http
