#include "cluster/membership/node_view.h"

#include <boost/json.hpp>

namespace warren::membership {

namespace json = boost::json;

namespace {

constexpr std::size_t kMembersMax = 1024;
constexpr std::size_t kNameMax = 255;
constexpr std::size_t kFlagsMax = 1024;

std::string text_of(const json::object& from, const char* key) {
  const json::value* value = from.if_contains(key);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
}

bool flag_of(const json::object& from, const char* key) {
  const json::value* value = from.if_contains(key);
  return value != nullptr && value->is_bool() && value->get_bool();
}

/// An id of 16 bytes in hexadecimal; `may_lack`: or none.
Result<std::string> id_of(const json::object& from, const char* key, bool may_lack) {
  const std::string text = text_of(from, key);
  if (text.empty() && may_lack) return std::string();
  auto bytes = from_hex(text);
  if (!bytes || bytes->size() != kIdBytes)
    return make_error(Errc::invalid_argument, std::string("'") + key + "' is no id of 16 bytes");
  return *bytes;
}

Result<std::string> name_of(const json::object& from, const char* key) {
  std::string name = text_of(from, key);
  if (name.empty() || name.size() > kNameMax || name.find('@') == std::string::npos)
    return make_error(Errc::invalid_argument, std::string("'") + key + "' is no node name");
  return name;
}

Error strange(const char* what) {
  return make_error(Errc::corruption, std::string("the peer's answer is not understood: ") + what);
}

json::array ids_to_json(const std::vector<std::string>& ids) {
  json::array out;
  for (const auto& id : ids) out.push_back(json::value(to_hex(id)));
  return out;
}

/// Earlier releases send no such list. False when it is something else.
bool take_ids(const json::object& from, const char* key, std::size_t most, std::vector<std::string>& into) {
  const json::value* value = from.if_contains(key);
  if (value == nullptr) return true;
  const json::array* list = value->if_array();
  if (list == nullptr || list->size() > most) return false;
  for (const auto& item : *list) {
    auto id = item.is_string() ? from_hex({item.get_string().data(), item.get_string().size()}) : std::nullopt;
    if (!id || id->size() != kIdBytes) return false;
    into.push_back(std::move(*id));
  }
  return true;
}

}  // namespace

json::object to_json(const MetadataCopy& copy) {
  return {{"known", copy.known}, {"open", copy.open}, {"led", copy.led}, {"forces", copy.forces},
          {"claims", copy.claims}, {"term", copy.end.term}, {"index", copy.end.index},
          {"config", to_hex(raft::encode_config(copy.config))}};
}

std::optional<MetadataCopy> copy_from_json(const json::value& value) {
  const json::object* from = value.if_object();
  if (from == nullptr || !from->contains("term") || !from->contains("index")) return std::nullopt;
  boost::system::error_code no_term, no_index;
  const raft::LogEnd end{from->at("term").to_number<std::uint64_t>(no_term),
                         from->at("index").to_number<std::uint64_t>(no_index)};
  auto config = raft::decode_config(from_hex(text_of(*from, "config")).value_or(""));
  if (no_term || no_index || !config) return std::nullopt;
  return MetadataCopy{flag_of(*from, "known"), flag_of(*from, "open"), flag_of(*from, "led"), flag_of(*from, "forces"),
                      flag_of(*from, "claims"), end, std::move(*config)};
}

json::object to_json(const Founding& founding) {
  return {{"at_ms", founding.at_ms}, {"unheard", json::array(founding.unheard.begin(), founding.unheard.end())}};
}

std::optional<Founding> founding_in(const json::object& from) {
  if (!from.contains("founding")) return Founding{};
  const json::object* fields = from.at("founding").if_object();
  if (fields == nullptr || !fields->contains("at_ms") || !fields->contains("unheard")) return std::nullopt;
  boost::system::error_code no_number;
  Founding founding{fields->at("at_ms").to_number<Millis>(no_number)};
  const json::array* unheard = fields->at("unheard").if_array();
  if (no_number || unheard == nullptr) return std::nullopt;
  for (const auto& name : *unheard) {
    if (!name.is_string()) return std::nullopt;
    founding.unheard.emplace_back(name.get_string());
  }
  return founding;
}

json::array members_to_json(const std::vector<metadata::MemberDef>& members) {
  json::array out;
  for (const auto& member : members)
    out.push_back(json::object{
        {"name", member.name}, {"node_id", to_hex(member.node_id)}, {"ram", member.ram}, {"witness", member.witness}});
  return out;
}

Result<std::vector<metadata::MemberDef>> members_from_json(const json::value& value) {
  const json::array* list = value.if_array();
  if (list == nullptr || list->size() > kMembersMax) return strange("members");
  std::vector<metadata::MemberDef> out;
  for (const auto& item : *list) {
    const json::object* from = item.if_object();
    if (from == nullptr) return strange("a member");
    auto id = id_of(*from, "node_id", false);
    auto name = name_of(*from, "name");
    if (!id || !name) return strange("a member");
    out.push_back({member_number(*id), *id, *name, flag_of(*from, "ram"), flag_of(*from, "witness")});
  }
  return out;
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
  const json::object* from = value.if_object();
  if (from == nullptr) return strange("feature flags");
  FlagView view{node, text_of(*from, "version"), {}, {}, {}};
  for (const auto& [key, into] : {std::pair{"known", &view.known}, {"required", &view.required}, {"enabled", &view.enabled}}) {
    const json::value* names = from->if_contains(key);
    const json::array* list = names == nullptr ? nullptr : names->if_array();
    if (list == nullptr || list->size() > kFlagsMax) return strange("feature flags");
    for (const auto& name : *list) {
      if (!name.is_string() || name.get_string().size() > kNameMax) return strange("feature flags");
      into->emplace(name.get_string());
    }
  }
  return view;
}

Result<NodeView> view_from_json(const json::value& value) {
  const json::object* from = value.if_object();
  if (from == nullptr) return strange("no object");
  NodeView view;
  auto name = name_of(*from, "name");
  auto node_id = id_of(*from, "node_id", false);
  auto cluster_id = id_of(*from, "cluster_id", true);
  if (!name || !node_id || !cluster_id) return strange("identity");
  view.name = *name;
  view.node_id = *node_id;
  view.cluster_id = *cluster_id;
  view.cluster_name = text_of(*from, "cluster_name");
  view.version = text_of(*from, "version");
  view.ram = flag_of(*from, "ram");
  view.app_running = flag_of(*from, "app_running");
  view.led = from->if_contains("led") == nullptr || flag_of(*from, "led");
  view.joining = flag_of(*from, "joining");
  if (!take_ids(*from, "formerly", kFormerlyMost, view.formerly)) return strange("former ids");
  if (!take_ids(*from, "left_behind", kLeftBehindMost, view.left_behind)) return strange("removed nodes");
  auto founding = founding_in(*from);
  if (!founding) return strange("founding");
  view.founding = std::move(*founding);
  if (const json::value* copy = from->if_contains("metadata")) view.copy = copy_from_json(*copy);
  const json::value* members = from->if_contains("members");
  if (members == nullptr) return strange("members");
  auto list = members_from_json(*members);
  if (!list) return list.error();
  view.members = std::move(*list);
  const json::value* flags = from->if_contains("flags");
  if (flags == nullptr) return strange("feature flags");
  auto known = flag_view_from_json(view.name, *flags);
  if (!known) return known.error();
  view.flags = std::move(*known);
  return view;
}

json::object to_json(const Admission& admission) {
  return {{"cluster_id", to_hex(admission.cluster_id)}, {"cluster_name", admission.cluster_name},
          {"members", members_to_json(admission.members)}, {"formerly", ids_to_json(admission.formerly)},
          {"founding", to_json(admission.founding)}};
}

Result<Admission> admission_from_json(const json::value& value) {
  const json::object* from = value.if_object();
  if (from == nullptr) return strange("no object");
  auto id = id_of(*from, "cluster_id", false);
  const json::value* members = from->if_contains("members");
  if (!id || members == nullptr) return strange("cluster");
  auto list = members_from_json(*members);
  if (!list) return list.error();
  Admission admission{*id, text_of(*from, "cluster_name"), std::move(*list)};
  if (!take_ids(*from, "formerly", kFormerlyMost, admission.formerly)) return strange("former ids");
  auto founding = founding_in(*from);
  if (!founding) return strange("founding");
  admission.founding = std::move(*founding);
  return admission;
}

json::object to_json(const JoinRequest& request) {
  return {{"name", request.name}, {"node_id", to_hex(request.node_id)}, {"ram", request.ram},
          {"replaces", to_hex(request.replaces)}, {"flags", to_json(request.flags)},
          {"lost", request.lost}, {"witness", request.witness}, {"takes_name", request.takes_name}};
}

Result<JoinRequest> join_request_from_json(const json::object& args) {
  JoinRequest out;
  auto name = name_of(args, "name");
  if (!name) return name.error();
  auto id = id_of(args, "node_id", false);
  if (!id) return id.error();
  auto replaces = id_of(args, "replaces", true);
  if (!replaces) return replaces.error();
  out.name = *name;
  out.node_id = *id;
  out.replaces = *replaces;
  out.ram = flag_of(args, "ram");
  out.witness = flag_of(args, "witness");
  out.lost = flag_of(args, "lost");
  out.takes_name = flag_of(args, "takes_name");
  const json::value* flags = args.if_contains("flags");
  auto known = flag_view_from_json(out.name, flags == nullptr ? json::value() : *flags);
  if (!known) return make_error(Errc::invalid_argument, known.error().text);
  out.flags = std::move(*known);
  return out;
}

}  // namespace warren::membership
