#include "node/migration/definitions/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <map>
#include <utility>

#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/hash_exchange.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/imported_level.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/policies/classic_delivery_limit.h"
#include "node/broker/routing/stable_hash.h"
#include "node/migration/definitions/binding_arguments.h"

namespace warren::migration {

namespace {

constexpr std::string_view kRequeueArgument = "x-requeue-to";

struct Section {
  std::string_view key, noun;
  std::array<std::string_view, 5> compared;  ///< the fields that must be equal
};

/// In an order in which each object finds those that it refers to.
constexpr Section kSections[] = {
    {"users", "user", {"password_hash", "tags", "limits"}},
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
    if (field.key() != kRequeueArgument &&
        (field.key() != "x-queue-type" || field.value() != "classic"))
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
    json::value exported = object_in(row, "arguments");
    export_voids(exported);
    const std::string arguments = canonical_text(&exported);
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

/// Requires: the bindings come last.
void mark_temporary(std::vector<Definition>& definitions) {
  std::set<ObjectName> exchanges, queues;
  for (Definition& definition : definitions) {
    const json::object& row = definition.value;
    const auto named = [&row](const char* key) {
      return ObjectName{text_in(row, "vhost"), text_in(row, key)};
    };
    if (definition.section == "bindings") {
      const auto& destinations = text_in(row, "destination_type") == "queue" ? queues : exchanges;
      definition.is_temporary =
          exchanges.contains(named("source")) || destinations.contains(named("destination"));
    } else if (definition.section == "queues" || definition.section == "exchanges") {
      definition.is_temporary = !flag_in(row, "durable") || flag_in(row, "auto_delete");
      if (definition.is_temporary)
        (definition.section == "queues" ? queues : exchanges).insert(named("name"));
    }
  }
}

/// Sets Definition::was_copied, and calls `remember` for the objects that must stay deleted. The
/// bindings of a deleted queue are not among them, because they return if their queue does.
template <class Remember>
void mark_deleted(std::vector<Definition>& lone, const LastCopied& last, Remember remember) {
  std::set<ObjectName> queues;
  for (Definition& definition : lone) {
    const auto digest = last.find(vhost_of(definition), definition.identity);
    const bool lacks_queue = queues.contains(queue_of(definition));
    definition.was_copied = lacks_queue || digest.has_value();
    if (lacks_queue || !digest) continue;
    remember(definition, *digest);
    if (definition.section == "queues") queues.insert(queue_of(definition));
  }
}

bool hashes_typed_header(const json::object& exchange, const Estate& estate) {
  const json::object& arguments = object_in(exchange, "arguments");
  return arguments.contains("hash-header") &&
         (text_in(exchange, "type") == metadata::kConsistentHashType ||
          text_in(arguments, "x-delayed-type") == metadata::kConsistentHashType) &&
         broker::hashes_header_types(estate.definitions);
}

}  // namespace

std::string vhost_of(const Definition& definition) {
  return text_in(definition.value, definition.section == "vhosts" ? "name" : "vhost");
}

ObjectName queue_of(const Definition& definition) {
  const json::object& row = definition.value;
  const bool binds_queue = text_in(row, "destination_type") == "queue";
  return {text_in(row, "vhost"), definition.section == "queues" ? text_in(row, "name")
                                 : binds_queue                  ? text_in(row, "destination")
                                                                : ""};
}

std::uint32_t digest_of(const Definition& definition) {
  std::uint64_t hash = 0;
  for (const std::string_view key :
       std::ranges::find(kSections, definition.section, &Section::key)->compared)
    hash = broker::routing::stable_hash(canonical_text(definition.value.if_contains(key)), hash);
  return std::max(static_cast<std::uint32_t>(hash), LastCopied::kNeverEqual + 1);
}

bool is_topology(const Definition& definition) {
  const std::string_view section = definition.section;
  return section == "vhosts" || section == "exchanges" || section == "queues" ||
         section == "bindings";
}

bool is_bridge(const Definition& definition) {
  const std::string component = text_in(definition.value, "component");
  return component == "shovel" || component.starts_with("federation-upstream");
}

bool has_upstreams(const json::object& document) {
  return std::ranges::any_of(array_in(document, "parameters"), [](const json::value& row) {
    return text_in(object_of(row), "component") == "federation-upstream";
  });
}

std::set<ObjectName> exchanges_that_hash_otherwise(const json::object& here, const Estate& estate) {
  using enum metadata::HashAlgorithm;
  std::set<ObjectName> found;
  for (const json::value& item : array_in(here, "exchanges")) {
    const json::object& row = object_of(item);
    const auto algorithm =
        metadata::parse_hash_algorithm(text_in(row, metadata::kHashAlgorithmField));
    const bool header_differs = object_in(row, "arguments").contains("hash-header") &&
                                (algorithm == rabbitmq_3_10) != hashes_typed_header(row, estate);
    if (algorithm == warren || (algorithm && header_differs))
      found.insert({text_in(row, "vhost"), text_in(row, "name")});
  }
  return found;
}

std::vector<Definition> movable_definitions(const json::object& document) {
  const bool federates = has_upstreams(document);
  std::vector<Definition> all;
  for (const Section& section : kSections)
    for (const json::value& item : array_in(document, section.key))
      if (const json::object& row = object_of(item); is_movable(section.key, row, federates))
        all.push_back({section.key, identity_of(section, row), row});
  mark_temporary(all);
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
    if (json::value* arguments = definition.value.if_contains("arguments");
        arguments != nullptr && definition.section == "bindings")
      restore_voids(*arguments);
    json::object& row = definition.value;
    if (definition.section == "exchanges" && hashes_typed_header(row, estate))
      row[metadata::kHashAlgorithmField] =
          hash_algorithm_name(metadata::HashAlgorithm::rabbitmq_3_10);
    if (definition.section != "queues") continue;
    row["compat_level"] = compat_level_name(level_of(estate));
    row[metadata::kObeysGroupingField] = false;  // RabbitMQ ignores those arguments.
    // The type may come from a default of the old broker, which its definitions do not have.
    const auto queue = estate.queues.find({text_in(row, "vhost"), text_in(row, "name")});
    if (queue == estate.queues.end()) continue;
    if (queue->second.type != "classic") row["type"] = queue->second.type;
    // A policy could not say this, because only one policy applies to a queue.
    if (queue->second.type == "quorum" && !queue->second.limits.has_delivery_limit) {
      json::object arguments = object_in(row, "arguments");
      arguments.emplace(kRequeueArgument, "back");
      row["arguments"] = std::move(arguments);
    }
  }
  json::object document = document_of(definitions);
  // The classic queues of RabbitMQ ignore a policy with a delivery limit.
  if (document.contains("policies") || document.contains("parameters"))
    document[broker::kLimitsClassicQueuesField] = false;
  return json::serialize(document);
}

std::string export_text(Definition definition) {
  definition.value.erase("compat_level");
  definition.value.erase(broker::kLimitsClassicQueuesField);
  definition.value.erase(metadata::kObeysGroupingField);
  definition.value.erase(metadata::kHashAlgorithmField);
  definition.value.erase(metadata::kNativeIdsField);
  definition.value.erase(metadata::kRankField);
  if (json::value* arguments = definition.value.if_contains("arguments");
      arguments != nullptr && arguments->is_object() && definition.section == "queues")
    arguments->get_object().erase(kRequeueArgument);
  return json::serialize(document_of({std::move(definition)}));
}

Comparison compare_definitions(const json::object& old, json::object here, const Scope& scope,
                               const LastCopied::Notes& notes, CopyHistory history) {
  std::vector<Definition> ours = movable_definitions(here);
  std::map<std::string, const Definition*> by_identity;
  for (const Definition& definition : ours) by_identity[definition.identity] = &definition;
  Comparison comparison;
  comparison.here = std::move(here);
  if (history != CopyHistory::ignore) comparison.last_copied = LastCopied(notes);
  const LastCopied& last = comparison.last_copied;
  LastCopied next = last.outside_of(scope);
  const auto remember = [&](const Definition& definition, std::uint32_t digest) {
    const bool is_forgotten = history == CopyHistory::forget_topology && is_topology(definition) &&
                              definition.section != "vhosts";
    if (!definition.is_temporary && !is_forgotten)
      next.set(vhost_of(definition), definition.identity, digest);
  };
  for (Definition& theirs : movable_definitions(old)) {
    const auto found = by_identity.find(theirs.identity);
    if (found == by_identity.end()) {
      comparison.only_old.push_back(std::move(theirs));
      continue;
    }
    comparison.on_both.insert(theirs.identity);
    if (const std::uint32_t digest = digest_of(theirs); digest == digest_of(*found->second)) {
      remember(theirs, digest);
      continue;
    }
    remember(theirs,
             last.find(vhost_of(theirs), theirs.identity).value_or(LastCopied::kNeverEqual));
    comparison.differing.push_back(std::move(theirs));
  }
  for (Definition& definition : ours)
    if (!comparison.on_both.contains(definition.identity))
      comparison.only_here.push_back(std::move(definition));
  mark_deleted(comparison.only_old, last, remember);
  mark_deleted(comparison.only_here, last, remember);
  comparison.updates = next.updates(notes);
  return comparison;
}

void compare_with_cluster(Env& env, EstateRef estate, CopyHistory history,
                          std::function<void(Result<ComparisonRef>)> done) {
  env.call(
      "export_definitions", {},
      [&env, history, estate = std::move(estate), done = std::move(done)](Result<Body> exported) {
        if (!exported) return done(exported.error());
        compute(
            env,
            [estate, history, notes = LastCopied::stored_notes(env.catalogue()),
             text = std::move(exported->bytes)]() -> Result<ComparisonRef> {
              auto here = broker::parse_json(text);
              if (!here) return here.error();
              estate->scope.filter(*here);
              return std::make_shared<const Comparison>(compare_definitions(
                  estate->definitions, object_of(*here), estate->scope, notes, history));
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
