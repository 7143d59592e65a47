#include "node/bridges/place_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/json_text.h"
#include "base/plumbing/hashes.h"
#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/shovel_place.h"
#include "node/shovel/definition.h"

namespace warren::server {
namespace {

constexpr std::string_view kStaticPlacePrefix = "warren_state_static_shovel_";

std::optional<shovel::StreamPlace> place_in_record(const boost::json::value& record) {
  if (member_in(record, "offset") == nullptr) return std::nullopt;
  shovel::StreamPlace place{integer_in(record, "offset"),
                            static_cast<std::uint32_t>(number_in(record, "fingerprint")),
                            std::nullopt};
  if (member_in(record, "left") != nullptr) place.left = number_in(record, "left");
  return place;
}

void propose_place_changes(broker::Broker& broker, std::vector<metadata::Command> commands) {
  if (!commands.empty() && !broker.env().lacks_majority())
    broker.env().propose(std::move(commands), [](const std::vector<Result<void>>&) {}, {});
}

}  // namespace

PlaceRecord::PlaceRecord(broker::Broker& broker, const metadata::ParameterDef& shovel)
    : broker_(broker),
      name_(shovel.component.empty()
                ? fmt::format("{}{:016x}", kStaticPlacePrefix,
                              fnv1a_64(shovel.name, split_mix(broker.options().self)))
                : broker::shovel_place_name(shovel)) {}

/// A record from a backup has no pass, and one from a former primary has an earlier epoch. Their
/// places are taken over, although the stream has another uid here. A restore may name a tenure
/// for which it has given the queues their receipts.
std::optional<shovel::StreamStart> PlaceRecord::open(const std::string& job,
                                                     metadata::QueueUid stream) {
  const std::string hash = fmt::format("{:016x}", fnv1a_64(job));
  if (std::exchange(job_, hash) != hash || pass_.stream != stream || pass_.tenure == ended_tenure_)
    is_proposed_ = false;
  const auto* found = find_global_parameter(broker_.catalogue(), name_);
  const boost::json::value record = found != nullptr ? parsed_json(found->value) : nullptr;
  const boost::json::value& pass = value_in(record, "pass");
  const std::uint64_t tenure = number_in(pass, "tenure");
  const bool has_job = text_in(record, "job") == job_;
  epoch_ = broker_.catalogue().cluster().site.epoch;
  const bool is_own = tenure != 0 && number_in(pass, "epoch") == epoch_;
  if (has_job && is_own && number_in(pass, "stream") == stream && tenure > ended_tenure_) {
    is_proposed_ = false;
    pass_ = {stream, tenure};
    pass_.oldest_tenure = find_oldest_tenure();
    since_ms_ = integer_in(record, "since_ms");
    return shovel::StreamStart{tenure, place_in_record(record), since_ms_};
  }
  const auto place =
      has_job && !is_own && ended_tenure_ == 0 ? place_in_record(record) : std::nullopt;
  if (!std::exchange(is_proposed_, true)) {
    const boost::json::value& restored = value_in(record, "restored");
    const bool has_receipts = place && stream != 0 && number_in(restored, "stream") == stream;
    pass_ = {stream, has_receipts ? number_in(restored, "tenure") : new_tenure()};
    since_ms_ = place ? integer_in(record, "since_ms") : broker_.env().wall_ms();
  }
  store(place, false);
  if (stream != 0) return std::nullopt;
  return shovel::StreamStart{pass_.tenure, place, since_ms_};
}

/// Tenures ascend with the time, and differ between two shovels that begin together.
std::uint64_t PlaceRecord::new_tenure() const {
  constexpr std::uint64_t kNames = 1 << 20;
  const auto now = static_cast<std::uint64_t>(broker_.env().wall_ms());
  return std::max(now, ended_tenure_ / kNames + 1) * kNames + split_mix(fnv1a_64(name_)) % kNames;
}

/// The queues may forget the passes of shovels that are gone.
std::uint64_t PlaceRecord::find_oldest_tenure() const {
  std::uint64_t oldest = pass_.tenure;
  for (const auto& [name, record] : broker_.catalogue().global_parameters()) {
    if (!name.starts_with(broker::kShovelPlacePrefix) && !name.starts_with(kStaticPlacePrefix))
      continue;
    const boost::json::value fields = parsed_json(record.value);
    if (const auto& pass = value_in(fields, "pass"); number_in(pass, "stream") == pass_.stream)
      oldest = std::min(oldest, number_in(pass, "tenure"));
  }
  return oldest;
}

void PlaceRecord::note_offset(broker::LinkPublishes* channel, std::optional<std::int64_t> offset,
                              const std::optional<shovel::StreamPlace>& place) const {
  if (channel == nullptr || pass_.stream == 0) return;
  channel->pass = pass_;
  channel->offsets.push_back(offset.value_or(-1));
  channel->finished_end = place ? static_cast<std::uint64_t>(place->offset) + 1 : 0;
}

/// A proposal that fails is made again, because the record still differs.
void PlaceRecord::store(const std::optional<shovel::StreamPlace>& place, bool at_once) {
  constexpr Millis kIntervalMs = 900;  // two ticks
  if (!at_once && broker_.steady_ms() < due_at_) return;
  boost::json::object fields{
      {"job", job_},
      {"since_ms", since_ms_},
      {"pass",
       boost::json::object{{"stream", pass_.stream}, {"tenure", pass_.tenure}, {"epoch", epoch_}}}};
  if (place) {
    fields["offset"] = place->offset;
    fields["fingerprint"] = place->fingerprint;
    if (place->left) fields["left"] = *place->left;
  }
  const std::string value = json_text(fields);
  const auto& records = broker_.catalogue().global_parameters();
  if (const auto found = records.find(name_);
      found != records.end() && found->second.value == value)
    return;
  due_at_ = broker_.steady_ms() + kIntervalMs;
  propose_place_changes(broker_, {metadata::PutParameter{{"", "", name_, value}}});
}

/// A record without a pass is being restored, and its shovel follows.
void PlaceRecord::delete_unused(broker::Broker& broker) {
  std::set<std::string> used, stored;
  for (const metadata::ParameterDef& parameter : broker.catalogue().parameters()) {
    if (parameter.component == shovel::kComponent)
      used.insert(broker::shovel_place_name(parameter));
    if (parameter.vhost.empty() && parameter.name.starts_with(broker::kShovelPlacePrefix) &&
        member_in(parsed_json(parameter.value), "pass") != nullptr)
      stored.insert(parameter.name);
  }
  std::vector<metadata::Command> deletions;
  for (const std::string& name : stored)
    if (!used.contains(name)) deletions.emplace_back(metadata::DeleteParameter{"", "", name});
  propose_place_changes(broker, std::move(deletions));
}

}  // namespace warren::server
