// Bindings: listed, made and removed by the key that names them in a path.

#include "base/plumbing/hashes.h"
#include "cluster/metadata/walk.h"
#include "node/broker/definitions/definitions.h"
#include "node/http/handlers/api_caller.h"
#include "node/http/handlers/handlers.h"
#include "node/http/server/call.h"

#include <fmt/format.h>

namespace warren::http {

namespace json = boost::json;
namespace {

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

bool between(const CallRef& call, const metadata::BindingDef& b) {
  return b.source == exchange_name(call->at("source")) && b.destination == call->at("destination") &&
         b.to_queue == path_to_queue(call);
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

/// All bindings of some vhosts in small steps, those of the default exchange first.
class BindingWalk {
 public:
  explicit BindingWalk(std::vector<std::string> vhosts) : queues_(vhosts), bindings_(std::move(vhosts)) {}

  /// False: that was the end.
  template <class F>
  bool some(const metadata::Catalogue& catalogue, F&& take) {
    constexpr std::size_t kStep = 16;
    if (implicit_) {
      implicit_ = queues_.some(catalogue, &metadata::Vhost::queues, kStep,
                               [&](const auto& name, const auto& def) { take(implicit(def.vhost, name)); });
      return true;
    }
    return bindings_.some(catalogue, &metadata::Vhost::bindings, kStep, [&](const auto&, const auto& def) { take(def); });
  }

 private:
  bool implicit_{true};
  metadata::VhostWalk<> queues_;
  metadata::VhostWalk<metadata::BindingKey> bindings_;
};

void list_where(const CallRef& call, std::function<bool(const metadata::BindingDef&)> wanted) {
  call->list([call, wanted = std::move(wanted), walk = BindingWalk(call->vhosts())](Listing& out) mutable {
    return walk.some(call->broker().catalogue(), [&](const metadata::BindingDef& b) {
      if (wanted(b)) out.add(binding_json(b));
    });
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
  call->work("http binding", [call, then = std::move(then), by_routing_key = std::optional<metadata::BindingDef>(),
                              walk = BindingWalk({call->at("vhost")})]() mutable {
    std::optional<metadata::BindingDef> found;
    const bool more = walk.some(call->broker().catalogue(), [&](const metadata::BindingDef& b) {
      if (!between(call, b)) return;
      if (properties_key(b.routing_key, b.arguments) == call->at("props")) found = b;
      if (b.arguments.empty() && b.routing_key == call->at("props")) by_routing_key = b;
    });
    if (!found && !more) found = std::move(by_routing_key);
    if (found) then(*found);
    if (!found && !more) call->not_found();
    return more && !found;
  });
}

}  // namespace

std::string exchange_name(const std::string& in_path) { return in_path == "amq.default" ? "" : in_path; }

void list_bindings(const CallRef& call) {
  list_where(call, [](const auto&) { return true; });
}

void queue_bindings(const CallRef& call) {
  if (!call->broker().endpoint(call->at("vhost"), call->at("name"))) return call->not_found();
  list_where(call, [call](const auto& b) { return b.to_queue && b.destination == call->at("name"); });
}

void exchange_source_bindings(const CallRef& call) {
  list_where(call, [call](const auto& b) { return b.source == exchange_name(call->at("name")); });
}

void exchange_destination_bindings(const CallRef& call) {
  list_where(call, [call](const auto& b) { return !b.to_queue && b.destination == call->at("name"); });
}

void list_bindings_between(const CallRef& call) {
  if (ends_exist(call)) list_where(call, [call](const auto& b) { return between(call, b); });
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
