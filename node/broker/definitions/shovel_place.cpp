#include "node/broker/definitions/shovel_place.h"

#include <fmt/format.h>

#include <utility>

#include "base/json_text.h"
#include "base/plumbing/hashes.h"
#include "base/plumbing/json_reader.h"
#include "node/shovel/definition.h"

namespace warren::broker {
namespace {

/// The record must keep a place, because the starting point `next` would skip messages.
boost::json::object rewound(const boost::json::value& record) {
  return {{"job", text_in(record, "job")},
          {"since_ms", integer_in(record, "since_ms")},
          {"offset", -1},
          {"pass", boost::json::object{}}};
}

/// A standby stores a place only when its queues cover it, but may have copied one anew since.
bool needs_rewinding(const metadata::Catalogue& catalogue, const boost::json::value& record) {
  const metadata::SiteDef& site = catalogue.cluster().site;
  return site.role == metadata::SiteRole::standby &&
         (site.complete_until_ms == 0 || member_in(record, "offset") == nullptr);
}

}  // namespace

std::string shovel_place_name(const metadata::ParameterDef& shovel) {
  return fmt::format("{}{:016x}", kShovelPlacePrefix,
                     fnv1a_64(shovel.name, split_mix(fnv1a_64(shovel.vhost))));
}

std::optional<boost::json::object> exported_shovel_place(const metadata::Catalogue& catalogue,
                                                         const metadata::ParameterDef& parameter) {
  if (parameter.component != shovel::kComponent) return std::nullopt;
  const auto* record = find_global_parameter(catalogue, shovel_place_name(parameter));
  if (record == nullptr) return std::nullopt;
  const boost::json::value stored = parsed_json(record->value);
  const bool rewinds = needs_rewinding(catalogue, stored) || member_in(stored, "offset") == nullptr;
  boost::json::object place = rewinds ? rewound(stored) : stored.get_object();
  place.erase("pass");
  place.erase("restored");
  const boost::json::value& pass = value_in(stored, "pass");
  return boost::json::object{{"name", record->name},
                             {"value", std::move(place)},
                             {"pass", boost::json::object{{"stream", number_in(pass, "stream")},
                                                          {"tenure", number_in(pass, "tenure")}}}};
}

std::vector<metadata::Command> rewind_shovel_places(const metadata::Catalogue& catalogue) {
  std::vector<metadata::Command> commands;
  for (const auto& [name, record] : catalogue.global_parameters())
    if (name.starts_with(kShovelPlacePrefix) &&
        needs_rewinding(catalogue, parsed_json(record.value)))
      commands.emplace_back(
          metadata::PutParameter{{"", "", name, json_text(rewound(parsed_json(record.value)))}});
  return commands;
}

}  // namespace warren::broker
