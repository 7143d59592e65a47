#include "node/broker/routing/federation_upstream.h"

#include <algorithm>

namespace warren::broker::routing {
namespace {

std::optional<std::string> text_field_of(const FieldTable& table, std::string_view name) {
  const FieldValue* value = table.find(name);
  const auto text = value == nullptr ? std::nullopt : value->as_string();
  return text ? std::optional<std::string>(*text) : std::nullopt;
}

}  // namespace

/// The name is "federation: X -> CLUSTER:VHOST:EXCHANGE". It lacks the queue's own virtual host.
std::vector<std::string> exchanges_federated_from(std::string_view queue_vhost,
                                                  std::string_view queue,
                                                  const std::string& vhost) {
  std::vector<std::string> exchanges;
  if (!queue.starts_with("federation: ")) return exchanges;
  const std::string separator = queue_vhost == vhost ? ":" : ":" + vhost + ":";
  for (std::size_t at = queue.find(separator, queue.find(" -> ")); at != std::string_view::npos;
       at = queue.find(separator, at + 1))
    exchanges.emplace_back(queue.substr(at + separator.size()));
  return exchanges;
}

FederationUpstreamMatcher::FederationUpstreamMatcher(const metadata::ExchangeDef& def)
    : downstream_name_(text_field_of(def.arguments, "x-downstream-name")),
      downstream_vhost_(text_field_of(def.arguments, "x-downstream-vhost")) {
  if (const FieldValue* hops = def.arguments.find("x-max-hops"))
    max_hops_ = hops->as_int().value_or(1);
}

void FederationUpstreamMatcher::route(const RouteInput& input, Matches& out) {
  if (forwards(input.headers)) fanout_.route(input, out);
}

bool FederationUpstreamMatcher::forwards(std::string_view headers) const {
  constexpr std::string_view kHops = "x-received-from";
  if (headers.find(kHops) == std::string_view::npos) return true;
  const auto table = FieldTable::decode(headers);
  const FieldValue* value = table ? table->find(kHops) : nullptr;
  const FieldArray* hops = value == nullptr ? nullptr : value->as_array();
  if (hops == nullptr) return true;
  const auto is_downstream = [this](const FieldValue& hop) {
    const FieldTable* fields = hop.as_table();
    return fields != nullptr && downstream_name_ && downstream_vhost_ &&
           text_field_of(*fields, "cluster-name") == downstream_name_ &&
           text_field_of(*fields, "vhost") == downstream_vhost_;
  };
  return static_cast<std::int64_t>(hops->size()) < max_hops_ &&
         std::none_of(hops->begin(), hops->end(), is_downstream);
}

}  // namespace warren::broker::routing
