#include "node/control/alteration/alteration_json.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/table_json.h"

namespace warren::server {

namespace json = boost::json;

namespace {

Error invalid_alteration(std::string text) {
  return make_error(Errc::invalid_argument, std::move(text));
}

Result<FieldTable> read_new_arguments(const json::object& args) {
  json::object set;
  if (const auto* given = args.if_contains("set")) {
    if (!given->is_object()) return invalid_alteration("set must be an object");
    set = given->get_object();
  }
  if (const auto* type = args.if_contains("type")) {
    if (!type->is_string()) return invalid_alteration("type must be a string");
    if (set.emplace("x-queue-type", *type).first->value() != *type)
      return invalid_alteration("type and x-queue-type name different types");
  }
  for (const auto& field : set) {
    if (field.key().empty()) return invalid_alteration("the name of an argument is empty");
    if (field.value().is_null())
      return invalid_alteration(fmt::format("'{}' cannot be set to null; remove it instead",
                                            std::string_view(field.key())));
  }
  return json_to_table(set);
}

const char* alteration_verdict_name(broker::AlterationPlan::Verdict verdict, bool dry_run) {
  using enum broker::AlterationPlan::Verdict;
  if (verdict == allowed) return dry_run ? "would_alter" : "altered";
  if (verdict == needs_force) return "needs_force";
  return verdict == unchanged ? "unchanged" : "refused";
}

json::object argument_change_json(const broker::ArgumentChange& change) {
  FieldTable fields;
  fields.set("name", FieldValue(change.name));
  if (change.before) fields.set("before", *change.before);
  if (change.after) fields.set("after", *change.after);
  return warren::table_to_json(fields);
}

}  // namespace

Result<broker::Alteration> read_alteration(const json::object& args) {
  for (const char* key : {"end_former", "force", "dry_run"})
    if (const auto* flag = args.if_contains(key); flag != nullptr && !flag->is_bool())
      return invalid_alteration(fmt::format("{} must be true or false", key));
  auto set = read_new_arguments(args);
  if (!set) return set.error();
  broker::Alteration request{.set = std::move(*set),
                             .ends_former = flag_in(args, "end_former"),
                             .force = flag_in(args, "force"),
                             .dry_run = flag_in(args, "dry_run")};
  if (const auto* names = args.if_contains("remove")) {
    if (!names->is_array() || !std::ranges::all_of(names->get_array(), &json::value::is_string))
      return invalid_alteration("remove must be an array of names");
    for (const json::value& name : names->get_array())
      request.remove.emplace_back(name.get_string());
  }
  constexpr std::size_t kNamesMax = 256;
  if (request.set.size() + request.remove.size() > kNamesMax)
    return invalid_alteration(fmt::format("a request may name at most {} arguments", kNamesMax));
  for (const std::string& name : request.remove)
    if (request.set.find(name) != nullptr)
      return invalid_alteration(fmt::format("'{}' cannot be both set and removed", name));
  if (request.set.empty() && request.remove.empty() && !request.ends_former)
    return invalid_alteration("the request needs type, set, remove or end_former");
  return request;
}

json::object alteration_json(const broker::AlterationPlan& plan, bool dry_run) {
  json::array changes;
  for (const auto& change : plan.changes) changes.push_back(argument_change_json(change));
  json::array risks;
  for (const broker::QueueRisk& risk : plan.risks) risks.emplace_back(risk.text);
  json::object out{{"verdict", alteration_verdict_name(plan.verdict, dry_run)},
                   {"changes", std::move(changes)},
                   {"ended_former", plan.ended_former},
                   {"risks", std::move(risks)},
                   {"notes", json::value_from(plan.notes)}};
  if (!plan.reason.empty()) out["reason"] = plan.reason;
  if (!plan.other_way.empty()) out["other_way"] = plan.other_way;
  return out;
}

}  // namespace warren::server
