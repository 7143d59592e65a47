#include "node/bridges/upstream_table.h"

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"

namespace warren::server {

namespace {

std::optional<std::string> string_member(const boost::json::value& value, std::string_view key) {
  return value_in(value, key).is_string() ? std::optional(text_in(value, key)) : std::nullopt;
}

}  // namespace

SelectedUpstream::SelectedUpstream(metadata::ParameterDef parameter, std::string set_entry,
                                   const TlsDefaults& tls)
    : parameter_(std::move(parameter)), set_entry_(std::move(set_entry)), tls_(tls) {}

const Result<federation::Upstream>& SelectedUpstream::settings() const {
  if (settings_) return *settings_;
  const boost::json::value entry = parsed_json(set_entry_);
  return settings_.emplace(
      federation::read_upstream(parameter_.name, parsed_json(parameter_.value),
                                {parameter_.vhost, entry.is_null() ? nullptr : &entry, &tls_}));
}

UpstreamTable::UpstreamTable(const metadata::Catalogue& catalogue, Logger& log)
    : catalogue_(catalogue), log_(log) {}

bool UpstreamTable::may_federate(const metadata::PolicyDef& policy) {
  return policy.definition.find("federation-upstream") != std::string::npos;
}

void UpstreamTable::reload() {
  stale_ = false;
  vhosts_.clear();
  for (auto& parameter : catalogue_.parameters()) {
    if (parameter.component == federation::kUpstreamSetComponent)
      vhosts_[parameter.vhost].set_values[parameter.name] = parameter.value;
    if (parameter.component != federation::kUpstreamComponent) continue;
    Parameters& here = vhosts_[parameter.vhost];
    here.upstream_values[parameter.name] = parameter.value;
    auto& upstream = here.upstreams[parameter.name];
    upstream = std::make_shared<const SelectedUpstream>(std::move(parameter), "", tls_);
  }
}

std::shared_ptr<const UpstreamSelection> UpstreamTable::select(const metadata::PolicyDef& policy) {
  if (!may_federate(policy)) return nullptr;
  const auto [known, is_new] = selections_[policy.vhost].try_emplace(policy.name);
  if (!is_new) return known->second;
  if (stale_) reload();
  if (UpstreamSelection selection = resolve(policy); !selection.upstreams.empty())
    known->second = std::make_shared<const UpstreamSelection>(std::move(selection));
  return known->second;
}

UpstreamSelection UpstreamTable::resolve(const metadata::PolicyDef& policy) {
  UpstreamSelection out{policy.name, {}};
  const boost::json::value definition = parsed_json(policy.definition);
  const auto& all = vhosts_[policy.vhost].upstreams;
  if (const auto name = string_member(definition, "federation-upstream")) {
    if (const auto found = all.find(*name); found != all.end())
      out.upstreams.insert(*found);
    else
      log_missing(policy, "upstream", *name);
  } else if (const auto pattern = string_member(definition, "federation-upstream-pattern")) {
    for (const auto& upstream : all)
      if (patterns_.matches(*pattern, upstream.first)) out.upstreams.insert(upstream);
  } else if (const auto set = string_member(definition, "federation-upstream-set")) {
    if (*set == "all")
      out.upstreams = all;
    else
      add_set(policy, *set, out);
  }
  return out;
}

void UpstreamTable::add_set(const metadata::PolicyDef& policy, const std::string& set,
                            UpstreamSelection& out) {
  const Parameters& here = vhosts_[policy.vhost];
  const auto found = here.set_values.find(set);
  const boost::json::value entries =
      found == here.set_values.end() ? boost::json::value() : parsed_json(found->second);
  if (!entries.is_array()) return log_missing(policy, "upstream set", set);
  for (const boost::json::value& entry : entries.get_array()) {
    if (!entry.is_object()) continue;
    const std::string name = string_member(entry, "upstream").value_or("");
    const auto value = here.upstream_values.find(name);
    if (value == here.upstream_values.end()) {
      log_missing(policy, "upstream", name);
      continue;
    }
    std::string key = name;
    const auto exchange = string_member(entry, "exchange"), queue = string_member(entry, "queue");
    if (exchange || queue)
      key.append(1, '\0').append(exchange.value_or("")).append(1, '\0').append(queue.value_or(""));
    const metadata::ParameterDef parameter{
        policy.vhost, std::string(federation::kUpstreamComponent), name, value->second};
    const std::string overrides = entry.get_object().size() > 1 ? json_text(entry) : "";
    out.upstreams.emplace(std::move(key),
                          std::make_shared<const SelectedUpstream>(parameter, overrides, tls_));
  }
}

void UpstreamTable::log_missing(const metadata::PolicyDef& policy, std::string_view what,
                                std::string_view name) {
  log_.warning(LogArea::general,
               "policy '{}' in vhost '{}' selects the federation {} '{}', which does not exist",
               policy.name, policy.vhost, what, name);
}

}  // namespace warren::server
