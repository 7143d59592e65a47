#include "node/bridges/place_record.h"

#include <fmt/format.h>

#include <set>
#include <utility>
#include <vector>

#include "base/json_text.h"
#include "base/plumbing/hashes.h"
#include "base/plumbing/json_reader.h"
#include "node/shovel/definition.h"

namespace warren::server {
namespace {

constexpr std::string_view kDynamicPlacePrefix = "warren_state_shovel_";

std::string dynamic_place_name(const metadata::ParameterDef& shovel) {
  return fmt::format("{}{:016x}", kDynamicPlacePrefix,
                     fnv1a_64(shovel.name, split_mix(fnv1a_64(shovel.vhost))));
}

void propose_place_changes(broker::Broker& broker, std::vector<metadata::Command> commands) {
  if (!commands.empty() && !broker.env().lacks_majority())
    broker.env().propose(std::move(commands), [](const std::vector<Result<void>>&) {}, {});
}

}  // namespace

PlaceRecord::PlaceRecord(broker::Broker& broker, const metadata::ParameterDef& shovel)
    : broker_(broker),
      name_(shovel.component.empty()
                ? fmt::format("warren_state_static_shovel_{:016x}",
                              fnv1a_64(shovel.name, split_mix(broker.options().self)))
                : dynamic_place_name(shovel)) {}

std::optional<shovel::StreamPlace> PlaceRecord::load(const std::string& job) {
  job_ = fmt::format("{:016x}", fnv1a_64(job));
  const auto& records = broker_.catalogue().global_parameters();
  const auto found = records.find(name_);
  if (found == records.end()) return std::nullopt;
  const boost::json::value value = parsed_json(found->second.value);
  if (text_in(value, "job") != job_) return std::nullopt;
  shovel::StreamPlace place{integer_in(value, "offset"),
                            static_cast<std::uint32_t>(number_in(value, "fingerprint")),
                            std::nullopt};
  if (member_in(value, "left") != nullptr) place.left = number_in(value, "left");
  return place;
}

/// A proposal that fails is made again, because the record still differs.
void PlaceRecord::store(const shovel::StreamPlace& place, bool at_once) {
  constexpr Millis kIntervalMs = 900;  // two ticks
  if (!at_once && broker_.steady_ms() < due_at_) return;
  boost::json::object fields{
      {"job", job_}, {"offset", place.offset}, {"fingerprint", place.fingerprint}};
  if (place.left) fields["left"] = *place.left;
  const std::string value = json_text(fields);
  const auto& records = broker_.catalogue().global_parameters();
  if (const auto found = records.find(name_);
      found != records.end() && found->second.value == value)
    return;
  due_at_ = broker_.steady_ms() + kIntervalMs;
  propose_place_changes(broker_, {metadata::PutParameter{{"", "", name_, value}}});
}

void PlaceRecord::delete_unused(broker::Broker& broker) {
  std::set<std::string> used, stored;
  for (const metadata::ParameterDef& parameter : broker.catalogue().parameters()) {
    if (parameter.component == shovel::kComponent) used.insert(dynamic_place_name(parameter));
    if (parameter.vhost.empty() && parameter.name.starts_with(kDynamicPlacePrefix))
      stored.insert(parameter.name);
  }
  std::vector<metadata::Command> deletions;
  for (const std::string& name : stored)
    if (!used.contains(name)) deletions.emplace_back(metadata::DeleteParameter{"", "", name});
  propose_place_changes(broker, std::move(deletions));
}

}  // namespace warren::server
