#include "node/migration/mqtt/marks.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <utility>

#include "node/broker/definitions/json_values.h"
#include "node/broker/routing/stable_hash.h"
#include "node/protocols/mqtt/state/entries.h"

namespace warren::migration {

std::string mark_key(const Record& record, MarkKind kind, std::string_view name) {
  return fmt::format("m{:016x}{}{}", broker::routing::stable_hash(record.cluster_id),
                     static_cast<char>(kind), name);
}

const metadata::ClientStateEntry* client_entry(const Context& context, std::string_view vhost,
                                               std::string_view key) {
  const auto* state = broker::mqtt_state::state_of(context.env.catalogue(), vhost);
  return state == nullptr ? nullptr : state->find(key);
}

json::object read_mark(const Context& context, MarkKind kind, const ObjectName& object) {
  const auto* entry =
      client_entry(context, object.vhost, mark_key(context.record, kind, object.name));
  if (entry == nullptr) return {};
  const auto value = broker::parse_json(entry->value);
  return value ? object_of(*value) : json::object();
}

bool is_of_this_attempt(const json::object& mark, const Record& record) {
  return std::cmp_equal(number_in(mark, "attempt"), record.began_ms);
}

/// A mark outlives `finish`, because `back` needs it. The sweeper of the client state erases it.
metadata::ChangeClientState mark_change(const Context& context, MarkKind kind,
                                        const ObjectName& object, json::object mark) {
  constexpr std::uint64_t kKeptMs = std::uint64_t{180} * 24 * 3600 * 1000;
  metadata::ChangeClientState change{object.vhost};
  std::string key = mark_key(context.record, kind, object.name);
  const auto* stored = client_entry(context, object.vhost, key);
  if (mark.empty()) {
    if (stored != nullptr) change.erase.push_back(std::move(key));
    return change;
  }
  mark["attempt"] = context.record.began_ms;
  std::string value = json::serialize(mark);
  const auto now = static_cast<std::uint64_t>(context.env.wall_ms());
  if (stored == nullptr || stored->value != value || stored->due_ms < now + kKeptMs / 2)
    change.put.push_back({object.vhost, std::move(key), 1, 0, now + kKeptMs, std::move(value)});
  return change;
}

}  // namespace warren::migration
