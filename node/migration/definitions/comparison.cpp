#include "node/migration/definitions/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <map>
#include <utility>

#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/imported_level.h"
#include "node/broker/definitions/json_values.h"

namespace warren::migration {

namespace {

struct Section {
  std::string_view key, noun;
  std::array<std::string_view, 5> compared;  ///< the fields that must be equal
};

/// In an order in which each object finds those that it refers to.
constexpr Section kSections[] = {
    {"users", "user", {"password_hash", "tags"}},
    {"vhosts", "vhost", {}},
    {"permissions", "permission", {"configure", "write", "read"}},
    {"topic_permissions", "topic permission", {"write", "read"}},
    {"parameters", "", {"value"}},
    {"global_parameters", "global parameter", {"value"}},
    {"policies", "policy", {"pattern", "apply-to", "priority", "definition"}},
    {"exchanges", "exchange", {"type", "durable", "auto_delete", "internal", "arguments"}},
    {"queues", "queue", {"durable", "auto_delete", "arguments"}},
    {"bindings", "binding", {}},
};

/// A text that is equal for the spellings of one value that the brokers use.
std::string canonical_text(const json::value* value) {
  if (value == nullptr || value->is_null() || (value->is_array() && value->get_array().empty()))
    return "{}";
  const auto pairs = broker::object_of_pairs(*value);
  if (!pairs && !value->is_object()) return json::serialize(*value);
  std::map<std::string_view, std::string> sorted;
  for (const auto& field : pairs ? *pairs : value->get_object())
    if (field.key() != "x-queue-type" || field.value() != "classic")
      sorted[field.key()] = canonical_text(&field.value());
  std::string text;
  for (const auto& [key, item] : sorted)
    text += fmt::format("{}{}: {}", text.empty() ? "" : ", ", key, item);
  return "{" + text + "}";
}

std::string identity_of(const Section& section, const json::object& row) {
  const auto field = [&row](const char* key) { return text_in(row, key); };
  const std::string vhost =
      row.contains("vhost") ? fmt::format(" in vhost '{}'", field("vhost")) : "";
  if (section.key == "bindings") {
    const std::string arguments = canonical_text(row.if_contains("arguments"));
    return fmt::format("binding from '{}' to {} '{}' with key '{}'{}{}", field("source"),
                       field("destination_type"), field("destination"), field("routing_key"),
                       arguments == "{}" ? "" : " and " + arguments, vhost);
  }
  if (section.key.ends_with("permissions"))
    return fmt::format("{} of user '{}'{}{}", section.noun, field("user"),
                       row.contains("exchange") ? fmt::format(" on '{}'", field("exchange")) : "",
                       vhost);
  return fmt::format("{}{} '{}'{}", section.noun, field("component"), field("name"), vhost);
}

bool is_movable(std::string_view section, const json::object& row, bool federates) {
  const std::string name = text_in(row, section == "bindings" ? "destination" : "name");
  for (const std::string& named : {name, text_in(row, "user"), text_in(row, "source")})
    if (named.starts_with(kOwnPrefix)) return false;
  if (section == "queues" || section == "bindings")
    return queue_kind(name, "", false) == QueueKind::ordinary;
  if (section == "exchanges") return !name.empty() && !name.starts_with("amq.");
  if (section != "global_parameters") return true;
  // The links of two clusters with one name would compete for the same upstream queues.
  return name == "cluster_name" ? !federates : !broker::is_local_parameter("", name);
}

bool is_same(const Definition& a, const Definition& b) {
  return std::ranges::all_of(
      std::ranges::find(kSections, a.section, &Section::key)->compared, [&](std::string_view key) {
        return canonical_text(a.value.if_contains(key)) == canonical_text(b.value.if_contains(key));
      });
}

}  // namespace

bool is_bridge(const Definition& definition) {
  const std::string component = text_in(definition.value, "component");
  return component == "shovel" || component.starts_with("federation-upstream");
}

bool has_upstreams(const json::object& document) {
  return std::ranges::any_of(array_in(document, "parameters"), [](const json::value& row) {
    return text_in(object_of(row), "component") == "federation-upstream";
  });
}

std::vector<Definition> movable_definitions(const json::object& document) {
  const bool federates = has_upstreams(document);
  std::vector<Definition> all;
  for (const Section& section : kSections)
    for (const json::value& item : array_in(document, section.key))
      if (const json::object& row = object_of(item); is_movable(section.key, row, federates))
        all.push_back({section.key, identity_of(section, row), row});
  return all;
}

json::object document_of(const std::vector<Definition>& definitions) {
  json::object document;
  for (const Definition& definition : definitions)
    document.emplace(definition.section, json::array())
        .first->value()
        .get_array()
        .emplace_back(definition.value);
  return document;
}

metadata::CompatLevel level_of(const Estate& estate) {
  return broker::level_of_document(estate.definitions).value_or(metadata::CompatLevel::v3_10);
}

std::string import_text(std::vector<Definition> definitions, const Estate& estate) {
  for (Definition& definition : definitions) {
    if (definition.section != "queues") continue;
    json::object& row = definition.value;
    row["compat_level"] = compat_level_name(level_of(estate));
    // The type may come from a default of the old broker, which its definitions do not have.
    const auto queue = estate.queues.find({text_in(row, "vhost"), text_in(row, "name")});
    if (queue != estate.queues.end() && queue->second.type != "classic")
      row["type"] = queue->second.type;
  }
  return json::serialize(document_of(definitions));
}

Comparison compare_definitions(const json::object& old, const json::object& here) {
  std::vector<Definition> ours = movable_definitions(here);
  std::map<std::string, const Definition*> by_identity;
  for (const Definition& definition : ours) by_identity[definition.identity] = &definition;
  Comparison comparison;
  for (Definition& theirs : movable_definitions(old)) {
    const auto found = by_identity.find(theirs.identity);
    if (found == by_identity.end()) {
      comparison.only_old.push_back(std::move(theirs));
      continue;
    }
    comparison.on_both.insert(theirs.identity);
    if (!is_same(theirs, *found->second)) comparison.differing.push_back(std::move(theirs));
  }
  for (Definition& definition : ours)
    if (!comparison.on_both.contains(definition.identity))
      comparison.only_here.push_back(std::move(definition));
  return comparison;
}

void compare_with_cluster(Env& env, EstateRef estate,
                          std::function<void(Result<ComparisonRef>)> done) {
  env.call("export_definitions", {},
           [&env, estate = std::move(estate), done = std::move(done)](Result<Body> exported) {
             if (!exported) return done(exported.error());
             compute(
                 env,
                 [estate, text = std::move(exported->bytes)]() -> Result<ComparisonRef> {
                   const auto here = broker::parse_json(text);
                   if (!here) return here.error();
                   return std::make_shared<const Comparison>(
                       compare_definitions(estate->definitions, object_of(*here)));
                 },
                 done);
           });
}

void import_here(Env& env, const std::string& document, Import mode, Reply reply) {
  env.call(
      "import_definitions",
      {{{"definitions", document}, {"skip_refused", true}, {"dry_run", mode == Import::dry_run}}},
      std::move(reply));
}

}  // namespace warren::migration
