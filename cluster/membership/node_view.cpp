#include "cluster/membership/node_view.h"

#include <boost/json.hpp>

#include "base/plumbing/json_reader.h"

namespace warren::membership {

namespace json = boost::json;

namespace {

constexpr std::size_t kMembersMax = 1024;
constexpr std::size_t kNameMax = 255;
constexpr std::size_t kFlagsMax = 1024;

std::string read_node_name(const JsonReader& field) {
  std::string name = field.text();
  if (name.size() > kNameMax || name.find('@') == std::string::npos) field.reject("a node name");
  return name;
}

std::vector<metadata::MemberDef> read_members(const JsonReader& list) {
  std::vector<metadata::MemberDef> members;
  for (const JsonReader& from : list.items(kMembersMax)) {
    const std::string id = read_id(from["node_id"]);
    members.push_back({member_number(id), id, read_node_name(from["name"]), flag_in(from, "ram"), flag_in(from, "witness")});
  }
  return members;
}

FlagView read_flag_view(const std::string& node, const JsonReader& from) {
  FlagView view{node, text_in(from, "version"), {}, {}, {}};
  for (const auto& [key, into] : {std::pair{"known", &view.known}, {"required", &view.required}, {"enabled", &view.enabled}})
    for (const JsonReader& name : from[key].items(kFlagsMax))
      if (into->insert(name.text()).first->size() > kNameMax) name.reject("the name of a feature flag");
  return view;
}

template <class Answer>
Result<Answer> understood(const JsonReader& from, Answer answer) {
  if (from.ok()) return answer;
  return make_error(Errc::corruption, "the peer's answer is not understood: " + from.fault());
}

json::array ids_to_json(const std::vector<std::string>& ids) {
  json::array out;
  for (const auto& id : ids) out.push_back(json::value(to_hex(id)));
  return out;
}

}  // namespace

std::string read_id(const JsonReader& field, bool may_be_empty) {
  const auto id = from_hex(field.text());
  if (!id || (id->size() != kIdBytes && !(may_be_empty && id->empty()))) field.reject("an id of 16 bytes");
  return id.value_or("");
}

std::vector<std::string> read_ids(const JsonReader& list, std::size_t most) {
  std::vector<std::string> ids;
  if (list.exists())
    for (const JsonReader& id : list.items(most)) ids.push_back(read_id(id));
  return ids;
}

std::vector<std::string> read_names(const JsonReader& list) {
  std::vector<std::string> names;
  if (list.exists())
    for (const JsonReader& name : list.items()) names.push_back(name.text());
  return names;
}

Founding read_founding(const JsonReader& from) {
  if (!from.exists()) return {};
  if (!from["unheard"].exists()) from["unheard"].reject("an array");
  return {from["at_ms"].integer(), read_names(from["unheard"])};
}

json::object to_json(const MetadataCopy& copy) {
  return {{"known", copy.known}, {"open", copy.open}, {"led", copy.led}, {"forces", copy.forces},
          {"claims", copy.claims}, {"term", copy.end.term}, {"index", copy.end.index},
          {"config", to_hex(raft::encode_config(copy.config))}};
}

std::optional<MetadataCopy> copy_from_json(const json::value& value) {
  const JsonReader from(value);
  const raft::LogEnd end{from["term"].number(), from["index"].number()};
  auto config = raft::decode_config(from_hex(text_in(from, "config")).value_or(""));
  if (!from.ok() || !config) return std::nullopt;
  return MetadataCopy{flag_in(from, "known"), flag_in(from, "open"), flag_in(from, "led"), flag_in(from, "forces"),
                      flag_in(from, "claims"), end, std::move(*config)};
}

json::object to_json(const Founding& founding) {
  return {{"at_ms", founding.at_ms}, {"unheard", json::array(founding.unheard.begin(), founding.unheard.end())}};
}

json::array members_to_json(const std::vector<metadata::MemberDef>& members) {
  json::array out;
  for (const auto& member : members)
    out.push_back(json::object{
        {"name", member.name}, {"node_id", to_hex(member.node_id)}, {"ram", member.ram}, {"witness", member.witness}});
  return out;
}

Result<std::vector<metadata::MemberDef>> members_from_json(const json::value& value) {
  const JsonReader list(value);
  return understood(list, read_members(list));
}

json::object to_json(const NodeView& view) {
  return {{"name", view.name}, {"node_id", to_hex(view.node_id)}, {"cluster_id", to_hex(view.cluster_id)},
          {"cluster_name", view.cluster_name}, {"version", view.version}, {"ram", view.ram},
          {"app_running", view.app_running}, {"led", view.led}, {"joining", view.joining},
          {"formerly", ids_to_json(view.formerly)}, {"members", members_to_json(view.members)},
          {"left_behind", ids_to_json(view.left_behind)}, {"founding", to_json(view.founding)},
          {"metadata", view.copy ? json::value(to_json(*view.copy)) : json::value()},
          {"flags", to_json(view.flags)}};
}

json::object to_json(const FlagView& view) {
  const auto names = [](const Flags& flags) {
    json::array out;
    for (const auto& name : flags) out.push_back(json::value(name));
    return out;
  };
  return {{"version", view.version}, {"known", names(view.known)}, {"required", names(view.required)},
          {"enabled", names(view.enabled)}};
}

Result<FlagView> flag_view_from_json(const std::string& node, const json::value& value) {
  const JsonReader from(value);
  return understood(from, read_flag_view(node, from));
}

Result<NodeView> view_from_json(const json::value& value) {
  const JsonReader from(value);
  NodeView view;
  view.name = read_node_name(from["name"]);
  view.node_id = read_id(from["node_id"]);
  if (!text_in(from, "cluster_id").empty()) view.cluster_id = read_id(from["cluster_id"]);
  view.cluster_name = text_in(from, "cluster_name");
  view.version = text_in(from, "version");
  view.ram = flag_in(from, "ram");
  view.app_running = flag_in(from, "app_running");
  view.led = flag_in(from, "led", !from["led"].exists());
  view.joining = flag_in(from, "joining");
  view.formerly = read_ids(from["formerly"], kFormerlyMost);
  view.left_behind = read_ids(from["left_behind"], kLeftBehindMost);
  view.founding = read_founding(from["founding"]);
  view.copy = copy_from_json(value_in(from, "metadata"));
  view.members = read_members(from["members"]);
  view.flags = read_flag_view(view.name, from["flags"]);
  return understood(from, std::move(view));
}

json::object to_json(const Admission& admission) {
  return {{"cluster_id", to_hex(admission.cluster_id)}, {"cluster_name", admission.cluster_name},
          {"members", members_to_json(admission.members)}, {"formerly", ids_to_json(admission.formerly)},
          {"founding", to_json(admission.founding)}};
}

Result<Admission> admission_from_json(const json::value& value) {
  const JsonReader from(value);
  return understood(from, Admission{read_id(from["cluster_id"]), text_in(from, "cluster_name"), read_members(from["members"]),
                                    read_ids(from["formerly"], kFormerlyMost), read_founding(from["founding"])});
}

json::object to_json(const JoinRequest& request) {
  return {{"name", request.name}, {"node_id", to_hex(request.node_id)}, {"ram", request.ram},
          {"replaces", to_hex(request.replaces)}, {"flags", to_json(request.flags)},
          {"lost", request.lost}, {"witness", request.witness}, {"takes_name", request.takes_name}};
}

Result<JoinRequest> join_request_from_json(const json::object& args) {
  const json::value value = args;
  const JsonReader from(value);
  JoinRequest out;
  out.name = read_node_name(from["name"]);
  out.node_id = read_id(from["node_id"]);
  if (!text_in(from, "replaces").empty()) out.replaces = read_id(from["replaces"]);
  out.ram = flag_in(from, "ram");
  out.witness = flag_in(from, "witness");
  out.lost = flag_in(from, "lost");
  out.takes_name = flag_in(from, "takes_name");
  out.flags = read_flag_view(out.name, from["flags"]);
  if (!from.ok()) return make_error(Errc::invalid_argument, from.fault());
  return out;
}

}  // namespace warren::membership
