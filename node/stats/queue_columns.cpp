#include "node/stats/queue_columns.h"

#include <map>

#include "node/stats/figures.h"

namespace warren::server {

namespace {

using broker::QueueCounters;
using broker::QueueFigures;

SortKey key_of(const FieldValue* value) {
  if (value == nullptr) return {};
  if (const auto text = value->as_string()) return SortKey::of(std::string(*text));
  if (const auto truth = value->as_bool())
    return SortKey::of(std::string(*truth ? "true" : "false"));
  return std::visit(
      [](const auto& v) -> SortKey {
        if constexpr (std::is_arithmetic_v<std::decay_t<decltype(v)>>)
          return SortKey::of(static_cast<double>(v));
        else
          return {};
      },
      value->v);
}

template <auto Member>
SortKey text(const broker::Broker&, const metadata::QueueDef& def) {
  return SortKey::of(def.*Member);
}

template <auto Member>
SortKey flag(const broker::Broker&, const metadata::QueueDef& def) {
  return SortKey::of(std::string(def.*Member ? "true" : "false"));
}

template <auto Member>
SortKey policy(const broker::Broker& broker, const metadata::QueueDef& def) {
  const metadata::PolicyDef* applied = broker.policies_for(def).*Member;
  return applied == nullptr ? SortKey{} : SortKey::of(applied->name);
}

using Figures = const QueueFigures&;
using Counters = const QueueCounters&;

template <auto... Members>
double sum_held(Figures figures, Counters) {
  return static_cast<double>(((figures.*Members) + ...));
}

template <auto... Members>
double sum_counted(Figures, Counters counters) {
  return static_cast<double>(((counters.*Members) + ...));
}

}  // namespace

std::optional<DefColumn> definition_column(std::string_view column) {
  using metadata::QueueDef;
  static const std::map<std::string_view, DefColumn> columns{
      {"name", text<&QueueDef::name>},
      {"vhost", text<&QueueDef::vhost>},
      {"durable", flag<&QueueDef::durable>},
      {"auto_delete", flag<&QueueDef::auto_delete>},
      {"exclusive", flag<&QueueDef::exclusive>},
      {"policy", policy<&broker::AppliedPolicies::policy>},
      {"operator_policy", policy<&broker::AppliedPolicies::operator_policy>},
      {"type",
       [](const broker::Broker&, const QueueDef& def) {
         return SortKey::of(std::string(queue_type_name(def.type)));
       }},
      {"node", [](const broker::Broker& broker, const QueueDef& def) {
         const auto* member = broker.catalogue().find_member(
             def.moves() ? broker.queues().leader_of(def.uid) : def.home);
         return member == nullptr ? SortKey{} : SortKey::of(member->name);
       }}};
  if (const auto found = columns.find(column); found != columns.end()) return found->second;
  constexpr std::string_view kArguments = "arguments.";
  if (!column.starts_with(kArguments)) return std::nullopt;
  return
      [name = std::string(column.substr(kArguments.size()))](
          const broker::Broker&, const QueueDef& def) { return key_of(def.arguments.find(name)); };
}

std::optional<FigureColumn> figure_column(std::string_view column) {
  using F = QueueFigures;
  using C = QueueCounters;
  static const std::map<std::string_view, FigureColumn> columns{
      {"messages", {sum_held<&F::ready, &F::unacked>}},
      {"messages_ready", {sum_held<&F::ready>}},
      {"messages_unacknowledged", {sum_held<&F::unacked>}},
      {"messages_ready_ram", {sum_held<&F::ready_ram>}},
      {"messages_unacknowledged_ram", {sum_held<&F::unacked_ram>}},
      {"messages_ram", {sum_held<&F::ready_ram, &F::unacked_ram>}},
      {"messages_persistent", {sum_held<&F::persistent>}},
      {"message_bytes", {sum_held<&F::ready_bytes, &F::unacked_bytes>}},
      {"message_bytes_ready", {sum_held<&F::ready_bytes>}},
      {"message_bytes_unacknowledged", {sum_held<&F::unacked_bytes>}},
      {"message_bytes_ram", {sum_held<&F::bytes_ram>}},
      {"message_bytes_persistent", {sum_held<&F::persistent_bytes>}},
      {"stored_bytes", {sum_held<&F::stored_bytes>}},
      {"consumers", {sum_held<&F::consumers>}},
      {"memory", {sum_held<&F::memory_bytes>}},
      {"state", {}},
      {"oldest_message_age_ms", {nullptr, true}},
      {"message_stats.publish", {sum_counted<&C::publish>}},
      {"message_stats.deliver", {sum_counted<&C::deliver>}},
      {"message_stats.deliver_no_ack", {sum_counted<&C::deliver_no_ack>}},
      {"message_stats.get", {sum_counted<&C::get>}},
      {"message_stats.get_no_ack", {sum_counted<&C::get_no_ack>}},
      {"message_stats.get_empty", {sum_counted<&C::get_empty>}},
      {"message_stats.redeliver", {sum_counted<&C::redeliver>}},
      {"message_stats.ack", {sum_counted<&C::ack>}},
      {"message_stats.deliver_get",
       {sum_counted<&C::deliver, &C::deliver_no_ack, &C::get, &C::get_no_ack>}}};
  const auto found = columns.find(column);
  return found == columns.end() ? std::nullopt : std::optional(found->second);
}

std::optional<std::size_t> rate_column(std::string_view column) {
  constexpr std::string_view kRate = "_details.rate", kStats = "message_stats.";
  if (!column.ends_with(kRate)) return std::nullopt;
  column.remove_suffix(kRate.size());
  const bool stats = column.starts_with(kStats);
  if (stats) column.remove_prefix(kStats.size());
  const std::span<const Column> columns =
      stats ? std::span<const Column>(QueueColumns::stats) : QueueColumns::lengths;
  for (const auto& one : columns)
    if (column == one.name) return one.at;
  return std::nullopt;
}

}  // namespace warren::server
