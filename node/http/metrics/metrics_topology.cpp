#include "node/http/metrics/metrics_topology.h"

#include "node/http/metrics/metrics_text.h"

namespace warren::http {

namespace {

constexpr std::size_t kAtOnce = 64;

std::vector<std::string> wanted_vhosts(const server::Node& node, const ObjectQuery& query) {
  std::vector<std::string> out;
  for (const auto& [name, vhost] : node.app()->broker().catalogue().vhosts())
    if (query.in_vhost(name)) out.push_back(name);
  return out;
}

}  // namespace

TopologyMetrics::TopologyMetrics(server::Node& node, const ObjectQuery& query)
    : node_(node),
      vhosts_(wanted_vhosts(node, query)),
      names_(query.wants("exchange_names")),
      bindings_(query.wants("exchange_bindings")),
      exchange_walk_(vhosts_),
      binding_walk_(vhosts_) {}

bool TopologyMetrics::next(std::string& out) {
  bool more = false;
  if (phase_ == 0)
    more = names_ && exchanges(out, "rabbitmq_cluster_exchange_name", false);
  else if (phase_ == 1)
    more = bindings_ && count_bindings();
  else if (phase_ == 2)
    more = bindings_ && exchanges(out, "rabbitmq_cluster_exchange_bindings", true);
  else
    return false;
  if (!more) {
    ++phase_;
    begun_ = false;
    exchange_walk_ = metadata::VhostWalk<>(vhosts_);
  }
  return true;
}

bool TopologyMetrics::exchanges(std::string& out, std::string_view family, bool bindings) {
  if (!std::exchange(begun_, true))
    MetricsText(out).family(family, Metric::gauge,
                            bindings ? "Bindings of the exchange" : "1: the exchange is there");
  return exchange_walk_.some(
      node_.app()->broker().catalogue(), &metadata::Vhost::exchanges, kAtOnce,
      [&](const auto& name, const auto& def) {
        if (!bindings)
          return MetricsText::line(
              out, family, labels({{"vhost", def.vhost}, {"exchange", name}, {"type", def.type}}),
              1);
        const auto count = counts_.find({def.vhost, name});
        MetricsText::line(out, family, labels({{"vhost", def.vhost}, {"exchange", name}}),
                          count == counts_.end() ? 0 : count->second);
      });
}

bool TopologyMetrics::count_bindings() {
  return binding_walk_.some(node_.app()->broker().catalogue(), &metadata::Vhost::bindings, kAtOnce,
                            [&](const auto&, const auto& def) {
                              counts_[{def.vhost, def.source}] += 1;
                            });
}

}  // namespace warren::http
