// Describes what an import would change, for display.

#include <fmt/format.h>

#include "node/broker/definitions/definitions.h"

namespace warren::broker {

namespace json = boost::json;

namespace {

/// An object of the document, and whether the catalogue has it already.
struct Change {
  std::string_view kind;
  std::string vhost, name;
  bool existed{false};
};

struct Describe {
  const metadata::Catalogue& catalogue;

  Change operator()(const metadata::PutUser& c) const {
    return {"user", {}, c.def.name, catalogue.find_user(c.def.name) != nullptr};
  }
  Change operator()(const metadata::PutVhost& c) const {
    return {"vhost", {}, c.def.name, catalogue.find_vhost(c.def.name) != nullptr};
  }
  Change operator()(const metadata::PutPermission& c) const {
    return {"permission", c.def.vhost, c.def.user,
            catalogue.find_permission(c.def.user, c.def.vhost) != nullptr};
  }
  Change operator()(const metadata::PutTopicPermission& c) const {
    const bool there =
        catalogue.find_topic_permission(c.def.user, c.def.vhost, c.def.exchange) != nullptr;
    return {"topic permission", c.def.vhost, fmt::format("{} on {}", c.def.user, c.def.exchange),
            there};
  }
  Change operator()(const metadata::PutParameter& c) const {
    const bool there =
        find_parameter(catalogue, c.def.vhost, c.def.component, c.def.name) != nullptr;
    return {"parameter", c.def.vhost, c.def.name, there};
  }
  Change operator()(const metadata::PutPolicy& c) const {
    const auto* vhost = catalogue.find_vhost(c.def.vhost);
    const bool there =
        vhost != nullptr &&
        (c.def.is_operator ? vhost->operator_policies : vhost->policies).contains(c.def.name);
    return {c.def.is_operator ? "operator policy" : "policy", c.def.vhost, c.def.name, there};
  }
  Change operator()(const metadata::DeclareExchange& c) const {
    return {"exchange", c.def.vhost, c.def.name, false};
  }
  Change operator()(const metadata::DeclareQueue& c) const {
    return {"queue", c.def.vhost, c.def.name, false};
  }
  Change operator()(const metadata::Bind& c) const {
    return {"binding", c.def.vhost,
            fmt::format("{} -> {} ({})", c.def.source, c.def.destination, c.def.routing_key),
            false};
  }
  Change operator()(const metadata::PutCluster& c) const {
    if (!c.def.level_chosen) return {"other", {}, {}, true};
    return {"compatibility level", {}, compat_level_name(c.def.level), true};
  }
  template <class Other>
  Change operator()(const Other&) const {
    return {"other", {}, {}, true};  // no document makes any
  }
};

}  // namespace

json::object preview_changes(const std::vector<metadata::Command>& commands,
                             const metadata::Catalogue& catalogue, std::size_t most) {
  json::array changes;
  for (const auto& command : commands) {
    if (changes.size() == most) break;
    const Change change = std::visit(Describe{catalogue}, command);
    json::object row{{"action", change.existed ? "change" : "create"},
                     {"kind", change.kind},
                     {"name", change.name}};
    if (!change.vhost.empty()) row["vhost"] = change.vhost;
    changes.push_back(std::move(row));
  }
  return {{"total", commands.size()}, {"changes", std::move(changes)}};
}

}  // namespace warren::broker
