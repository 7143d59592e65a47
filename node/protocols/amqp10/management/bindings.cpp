#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/uri.h"
#include "node/clients/topology.h"
#include "node/protocols/amqp10/management/resources.h"
#include "node/wire/amqp10/message/from_basic.h"

namespace warren::amqp10::management {

namespace {

using metadata::BindingDef;

/// The parts of a binding as a request names them.
struct BindingParts {
  std::optional<std::string> source, queue, exchange, key, hash;

  /// Returns a refusal if a part is missing or not valid. Of two destinations the queue counts.
  std::optional<Response> fill(const Call& call, BindingDef& def) const {
    if (!source || !key || (!queue && !exchange))
      return refusal(400, "a binding needs a source, a destination and a binding key");
    if (key->size() > broker::kMaxNameBytes)
      return refusal(400, "the binding key is longer than 255 bytes");
    def.vhost = call.caller.vhost_name();
    def.source = *source;
    def.to_queue = queue.has_value();
    def.destination = queue.value_or(exchange.value_or(""));
    def.routing_key = *key;
    return std::nullopt;
  }

  void set(std::string_view name, std::optional<std::string> value) {
    if (name == "src")
      source = std::move(value);
    else if (name == "dstq")
      queue = std::move(value);
    else if (name == "dste")
      exchange = std::move(value);
    else if (name == "key")
      key = std::move(value);
    else if (name == "args")
      hash = std::move(value);
  }
};

std::optional<Response> check_binding_ends(const BindingDef& def) {
  if (auto refused = check_exchange_name(def.source)) return refused;
  return def.to_queue ? check_name(def.destination) : check_exchange_name(def.destination);
}

/// Tells apart the bindings that differ only in their arguments. Clients take it from a listing.
std::string arguments_hash(const BindingDef& def) {
  if (def.arguments.empty()) return {};
  return fmt::format("{:08x}", crc32c(0, metadata::binding_key(def).arguments));
}

/// Calls `then` with the bindings that have the ends and the key of `like`. Another node may have
/// made one a moment ago, so this node first catches up.
void find_bindings(const Call& call, const BindingDef& like,
                   const std::function<void(const std::vector<BindingDef>&)>& then,
                   broker::Attempt attempt = {}) {
  const auto again = [=](broker::Attempt next) { find_bindings(call, like, then, next); };
  if (call.caller.may_catch_up(attempt)) return call.caller.catch_up(attempt, again);
  std::vector<BindingDef> found;
  if (const auto* vhost = call.caller.broker().catalogue().find_vhost(like.vhost)) {
    metadata::BindingKey key{like.source, like.destination, like.to_queue, like.routing_key, {}};
    for (auto at = vhost->bindings.lower_bound(key); at != vhost->bindings.end(); ++at) {
      key.arguments = at->first.arguments;
      if (at->first != key) break;
      found.push_back(at->second);
    }
  }
  if (!found.empty() || !attempt.in_vain) return then(found);
  const Error error = make_error(Errc::unavailable,
                                 "this node does not know the binding and cannot ask the cluster");
  if (!call.caller.may_retry(error, attempt)) return call.fail(error);
  call.caller.retry(error, attempt, again);
}

broker::Topology::Done<> reply_without_content(const Call& call) {
  return [call](const Result<void>& result) {
    result ? call.reply(Response{}) : call.fail(result.error());
  };
}

void write_binding(Writer& w, const BindingDef& def) {
  const auto map = w.begin_map();
  w.string("source").string(def.source).string("binding_key").string(def.routing_key);
  w.string(def.to_queue ? "destination_queue" : "destination_exchange").string(def.destination);
  write_arguments(w.string("arguments"), def.arguments);
  w.string("location")
      .string(fmt::format("/bindings/src={};dst{}={};key={};args={}",
                          encode_address_part(def.source), def.to_queue ? 'q' : 'e',
                          encode_address_part(def.destination),
                          encode_address_part(def.routing_key), arguments_hash(def)));
  w.end_map(map);
}

}  // namespace

void post_binding(const Call& call, const Value& body) {
  BindingParts parts;
  BindingDef def;
  const Field fields[] = {{.name = "source", .text = &parts.source},
                          {.name = "destination_queue", .text = &parts.queue},
                          {.name = "destination_exchange", .text = &parts.exchange},
                          {.name = "binding_key", .text = &parts.key},
                          {.name = "arguments", .table = &def.arguments}};
  if (auto refused = read_fields(body, "binding", fields)) return call.reply(*refused);
  if (auto refused = parts.fill(call, def)) return call.reply(*refused);
  if (auto refused = check_binding_ends(def)) return call.reply(*refused);
  call.topology.bind(def, reply_without_content(call));
}

void get_bindings(const Call& call, std::string_view query) {
  BindingParts parts;
  if (auto parameters = query_parameters(query, Plus::space))
    for (auto& [name, value] : *parameters) parts.set(name, value.value_or(""));
  BindingDef like;
  if (auto refused = parts.fill(call, like)) return call.reply(*refused);
  find_bindings(call, like, [call](const std::vector<BindingDef>& found) {
    Response response{200};
    Writer w(response.value);
    const auto list = w.begin_list();
    for (const BindingDef& def : found) write_binding(w, def);
    w.end_list(list);
    call.reply(response);
  });
}

void delete_binding(const Call& call, std::string_view segment) {
  BindingParts parts;
  for (std::string_view rest = segment; !rest.empty();) {
    const std::string_view part = rest.substr(0, rest.find(';'));
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
    if (const std::size_t equals = part.find('='); equals != std::string_view::npos)
      parts.set(part.substr(0, equals), percent_decode(part.substr(equals + 1)));
  }
  BindingDef like;
  if (!parts.hash || parts.fill(call, like))
    return call.reply(refusal(400, fmt::format("bad binding path segment '{}'", segment)));
  if (auto refused = check_binding_ends(like)) return call.reply(*refused);
  if (parts.hash->empty()) return call.topology.unbind(like, reply_without_content(call));
  find_bindings(call, like, [call, hash = *parts.hash](const std::vector<BindingDef>& found) {
    const auto def = std::ranges::find(found, hash, arguments_hash);
    if (def == found.end()) return call.reply(Response{});
    call.topology.unbind(*def, reply_without_content(call));
  });
}

}  // namespace warren::amqp10::management
