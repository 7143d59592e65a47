#include "node/control/admin_values.h"

#include <charconv>
#include <type_traits>

namespace warren::server {

namespace json = boost::json;

namespace {

json::array typed(const FieldValue& value);

json::value plain(const FieldValue& value) {
  return std::visit(
      [](const auto& v) -> json::value {
        using T = std::decay_t<decltype(v)>;
        if constexpr (std::is_same_v<T, std::monostate>)
          return nullptr;
        else if constexpr (std::is_same_v<T, bool>)
          return v;
        else if constexpr (std::is_integral_v<T>)
          return static_cast<std::int64_t>(v);
        else if constexpr (std::is_floating_point_v<T>)
          return static_cast<double>(v);
        else if constexpr (std::is_same_v<T, FieldDecimal>)
          return json::array{v.scale, v.value};
        else if constexpr (std::is_same_v<T, FieldTimestamp>)
          return v.seconds;
        else if constexpr (std::is_same_v<T, std::string>)
          return json::string(v);
        else if constexpr (std::is_same_v<T, FieldBytes>)
          return json::string(v.data);
        else if constexpr (std::is_same_v<T, FieldArray>) {
          json::array items;
          for (const auto& item : v) items.push_back(typed(item));
          return items;
        } else
          return table_json(v);
      },
      value.v);
}

json::array typed(const FieldValue& value) { return {value.type_name(), plain(value)}; }

}  // namespace

json::array table_json(const FieldTable& table) {
  json::array out;
  for (const auto& [name, value] : table)
    out.push_back(json::array{json::string(name), value.type_name(), plain(value)});
  return out;
}

json::object event_json(std::string_view key, const FieldTable& data) {
  json::object out{{"event", json::string_view(key)}};
  for (const auto& [name, value] : data) {
    const FieldArray* items = value.as_array();
    if (items == nullptr) {
      out[name] = plain(value);
      continue;
    }
    json::array list;
    for (const auto& item : *items) list.push_back(plain(item));
    out[name] = std::move(list);
  }
  return out;
}

json::array strings_json(const std::vector<std::string>& items) {
  return json::array(items.begin(), items.end());
}

void put_figure(json::object& row, std::string_view key, const broker::Figure& figure) {
  row[key] = figure.is_known() ? json::value(*figure.value()) : json::value(nullptr);
  if (!figure.is_exact()) row["counts"] = figure.certainty();
}

std::string pid_text(const Node& node, std::uint64_t local) {
  return "<" + node.settings().node_name + "." + std::to_string(node.started_wall_ms() / 1000) + "." +
         std::to_string(local) + ".0>";
}

// Connections, channels and queues share one space of numbers: three bits tell them apart.
std::string connection_pid(const Node& node, const broker::Client& session) {
  return pid_text(node, session.id() * 8);
}

std::string channel_pid(const Node& node, const broker::Client& session, std::uint16_t channel) {
  return pid_text(node, (((session.id() << 16) | channel) * 8) + 1);
}

/// As list_channels shows it: the number stands at the end of the name.
std::string consumer_pid(const Node& node, const broker::ConsumerSpec& spec) {
  const std::string& name = spec.channel_name;
  std::uint64_t channel = 0;
  if (const auto open = name.rfind('('); open != std::string::npos)
    (void)std::from_chars(name.data() + open + 1, name.data() + name.size(), channel);
  return pid_text(node, (((spec.connection << 16) | channel) * 8) + 1);
}

std::string queue_pid(const Node& node, metadata::QueueUid uid) { return pid_text(node, (uid * 8) + 2); }

std::string cluster_id_text(const Node& node) { return membership::to_hex(node.local_state().cluster_id); }

json::array feature_flags(const Node& node, const std::vector<membership::FlagView>& others) {
  json::array flags;
  for (const auto& row : membership::flag_rows(release(), node.cluster().flags(), others))
    flags.push_back(json::object{{"name", row.name}, {"state", membership::flag_state_name(row.state)},
                                 {"desc", row.about}, {"doc_url", ""},
                                 {"stability", membership::stability_name(row.stability)}, {"provided_by", "rabbit"}});
  return flags;
}

}  // namespace warren::server
