#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "base/feature_list.h"
#include "base/json_text.h"
#include "base/lenient_json.h"
#include "base/plumbing/json_reader.h"
#include "cluster/metadata/balancing_record.h"
#include "cluster/metadata/equivalence.h"
#include "cluster/metadata/group_arguments.h"
#include "cluster/metadata/hash_exchange.h"
#include "cluster/metadata/inert.h"
#include "node/access/access.h"
#include "node/access/patterns.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/definitions/documents.h"
#include "node/broker/definitions/exact_arguments.h"
#include "node/broker/definitions/former_arguments.h"
#include "node/broker/definitions/imported_level.h"
#include "node/broker/definitions/json_values.h"
#include "node/broker/definitions/last_backup.h"
#include "node/broker/definitions/parameters.h"
#include "node/broker/definitions/standby_record.h"
#include "node/broker/policies/argument_limit.h"
#include "node/broker/policies/classic_delivery_limit.h"
#include "node/broker/policies/policy_definition.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/broker/routing/exchange_types.h"
#include "node/broker/routing/stable_hash.h"

namespace warren::broker {

namespace json = boost::json;

namespace {

/// Takes a value out of a Result into `to`, or returns its error from the calling function.
#define WARREN_TAKE(to, expression)   \
  do {                                \
    auto taken = (expression);        \
    if (!taken) return taken.error(); \
    (to) = std::move(*taken);         \
  } while (false)

/// The global parameter with what came from each source: {source: hash}.
constexpr const char* kImported = "imported_definition_hash_value";

/// The most objects that the warnings of an import name.
constexpr std::size_t kWarnedObjectsMax = 20;

/// Every JSON reader keeps such a number exactly.
constexpr std::int64_t kRankMax = std::int64_t{1} << 53;

/// RabbitMQ 4 names a queue type by its module in some places, and no type by "undefined".
std::string plain_queue_type(std::string word) {
  for (const char* type : {"classic", "quorum", "stream"})
    if (word == fmt::format("rabbit_{}_queue", type)) return type;
  return word == "undefined" ? "" : word;
}

/// An import may declare an inert object, which a client may not.
template <class Def>
Def without_inert_mark(Def def) {
  def.arguments.erase(metadata::kInertArgument);
  return def;
}

struct ParsedDocument {
  const DefinitionsDocument& source;
  json::object content;
  metadata::CompatLevel queue_level{metadata::CompatLevel::v3_10};  ///< unless a queue names its own
};

Error in_document(const DefinitionsDocument& document, Error error) {
  if (!document.name.empty()) error.text = document.name + ": " + error.text;
  return error;
}

class Importer {
 public:
  Importer(const metadata::Catalogue& catalogue, const ImportOptions& options,
           const DocumentRules& rules)
      : work_(catalogue), options_(options), rules_(rules) {}

  /// In an order in which each object finds what it refers to.
  Result<Statements> run(std::span<ParsedDocument> documents) {
    static constexpr Section kSections[] = {
        {"users", &Importer::user, true},
        {"vhosts", &Importer::vhost, true},
        {"permissions", &Importer::permission, true},
        {"topic_permissions", &Importer::topic_permission, true},
        {"parameters", &Importer::parameter, false},
        {"global_parameters", &Importer::global_parameter, true},
        {"policies", &Importer::policy, false},
        {"exchanges", &Importer::exchange, false},
        {"queues", &Importer::queue, false},
        {"bindings", &Importer::binding, false}};
    for (ParsedDocument& one : documents) {
      current_ = &one;
      Result<void> ok = rules_.describes_state ? check_lists(kSections) : Result<void>();
      if (ok) ok = take_level();
      if (!ok) return in_document(one.source, ok.error());
    }
    for (const auto& [key, take, of_cluster] : kSections) {
      if (of_cluster && !options_.vhost.empty()) continue;
      for (ParsedDocument& one : documents) {
        current_ = &one;
        const auto ok = each(key, take);
        if (!ok && !rules_.goes_on) return in_document(one.source, ok.error());
        if (!ok) stated_.refusals.push_back(in_document(one.source, ok.error()));
      }
    }
    return std::move(stated_);
  }

 private:
  struct Section {
    const char* key;
    Result<void> (Importer::*take)(Fields&);
    bool of_cluster;  // not part of one vhost's document
  };

  const json::object& document() const { return current_->content; }

  Result<void> check_lists(std::span<const Section> sections) const {
    std::string unknown;
    bool has_list = false;
    for (const auto& field : document()) {
      const std::string_view key = field.key();
      const json::array* list = field.value().if_array();
      if (std::ranges::any_of(sections, [key](const Section& one) { return key == one.key; }))
        has_list = true;
      else if (list != nullptr && !list->empty() && list->front().is_object() && key != "limits")
        unknown = key;
    }
    if (!unknown.empty())
      return make_error(Errc::invalid_argument,
                        fmt::format("'{}' is not a list of definitions; check its spelling", unknown));
    if (has_list) return {};
    return make_error(Errc::invalid_argument,
                      "the document defines nothing, because it has no list such as 'queues'");
  }

  Result<void> take_level() {
    ImportedLevel level =
        imported_level(document(), work_, options_.vhost.empty() && !options_.keeps_level);
    current_->queue_level = level.of_queues;
    if (options_.left_out && !level.warning.empty())
      options_.left_out->push_back(std::move(level.warning));
    if (!level.of_cluster) return {};
    metadata::PutCluster put;
    put.def.choose_level(*level.of_cluster);
    return emit(Fields(document(), "the compatibility level"), std::move(put));
  }

  Result<void> each(const char* key, Result<void> (Importer::*take)(Fields&)) {
    const json::value* section = document().if_contains(key);
    if (section == nullptr || section->is_null() || *section == json::value(json::object()))
      return {};
    const auto* list = section->if_array();
    if (list == nullptr)
      return make_error(Errc::invalid_argument, fmt::format("'{}' is not a list", key));
    stated_.lists.insert(key);
    for (std::size_t i = 0; i < list->size(); ++i) {
      const auto* object = (*list)[i].if_object();
      std::string what = fmt::format("{}[{}]", key, i);
      Result<void> ok;
      if (object == nullptr) {
        ok = make_error(Errc::invalid_argument, what + " is not an object");
      } else {
        Fields fields(*object, std::move(what));
        ok = (this->*take)(fields);
      }
      if (ok) continue;
      if (rules_.goes_on)
        stated_.refusals.push_back(in_document(current_->source, with_place(ok.error(), key, i)));
      else if (options_.refused && object != nullptr)
        options_.refused->push_back(ok.error().text);
      else
        return with_place(ok.error(), key, i);
    }
    return {};
  }

  /// A document of several lines is what somebody wrote: they look for the place.
  Error with_place(Error error, const char* list, std::size_t index) const {
    constexpr std::size_t kPlacesMax = 500;  // Each place takes a pass over the text.
    if (stated_.refusals.size() >= kPlacesMax) return error;
    if (const std::string& text = current_->source.text; text.find('\n') != std::string::npos)
      error.text += fmt::format(" ({})", strict_json(text).place_of_item(list, index));
    return error;
  }

  /// Reads a queue or an exchange. One that exists is left as it is, so it causes no warning, and
  /// its fault does not fail an import.
  template <class Declare, class Def>
  Result<void> declare(const Fields& fields, Def def, bool exists,
                       Result<void> (Importer::*read)(const Fields&, Def&)) {
    const std::size_t warnings = options_.left_out ? options_.left_out->size() : 0;
    const Result<void> ok = (this->*read)(fields, def);
    if (!exists) return ok ? emit(fields, Declare{std::move(def)}) : ok;
    if (options_.left_out) options_.left_out->resize(warnings);
    if (ok)
      stated_.restated.emplace_back(Declare{std::move(def)});
    else
      stated_.faults.push_back(ok.error().text);
    return rules_.describes_state ? ok : Result<void>();
  }

  /// Tries the command on the copy, and keeps it if it changed something.
  Result<void> emit(const Fields& of, metadata::Command command) {
    // An export names its broker's version, and marks the policies that limit classic queues.
    if (auto* put = std::get_if<metadata::PutPolicy>(&command)) {
      const bool is_export = level_of_document(document()) || document().contains(kLimitsClassicQueuesField);
      mark_classic_limit(put->def, work_, put->def.limits_classic_queues || !is_export);
    }
    auto applied = work_.apply(command);
    if (!applied)
      return make_error(applied.error().code,
                        fmt::format("{}: {}", of.what(), applied.error().text));
    if (!applied->changed) return restate(std::move(command));
    if (auto admitted = check_admission(command, work_); !admitted)
      return named(of, admitted.error());
    stated_.needed.push_back(std::move(command));
    return {};
  }
  Result<void> restate(metadata::Command command) {
    stated_.restated.push_back(std::move(command));
    return {};
  }
  Error named(const Fields& of, const Error& error) const {
    return make_error(error.code, fmt::format("{}: {}", of.what(), error.text));
  }

  Result<std::string> vhost_of(const Fields& fields) const {
    if (!options_.vhost.empty()) return options_.vhost;
    return rules_.default_vhost.empty() ? fields.text("vhost")
                                        : fields.text("vhost", rules_.default_vhost);
  }
  /// Name and vhost of an object, and from then on errors call it by them.
  Result<void> identify(Fields& fields, const char* kind, std::string& vhost, std::string& name) {
    WARREN_TAKE(name, fields.text("name"));
    WARREN_TAKE(vhost, vhost_of(fields));
    fields.rename(fmt::format("{} '{}' in vhost '{}'", kind, name, vhost));
    return {};
  }

  // ---- one object each
  // ----------------------------------------------------------------------------

  Result<void> user(Fields& fields) {
    metadata::UserDef def;
    WARREN_TAKE(def.name, fields.text("name"));
    fields.rename(fmt::format("user '{}'", def.name));
    const metadata::UserDef* existing = work_.find_user(def.name);
    WARREN_TAKE(def.tags, fields.words("tags"));
    if (fields.find("limits") == nullptr && existing != nullptr) {
      def.limits = existing->limits;
    } else {
      WARREN_TAKE(def.limits, fields.numbers("limits"));
      if (auto ok = access::check_limit_names("user", def.limits); !ok)
        return named(fields, ok.error());
    }
    if (fields.find("password") != nullptr) {
      if (auto ok = plain_password(fields, existing, def); !ok) return ok;
    } else if (rules_.describes_state && existing != nullptr && !fields.find("password_hash")) {
      def.password_hash = existing->password_hash;
      def.hashing_algorithm = existing->hashing_algorithm;
    } else {
      WARREN_TAKE(def.password_hash, fields.text("password_hash", ""));
      WARREN_TAKE(def.hashing_algorithm, fields.text("hashing_algorithm", implied_hashing()));
      if (auto ok = access::check_password_hash(def.hashing_algorithm, def.password_hash); !ok)
        return named(fields, ok.error());
    }
    return emit(fields, metadata::PutUser{std::move(def)});
  }

  Result<void> plain_password(const Fields& fields, const metadata::UserDef* existing,
                              metadata::UserDef& def) {
    std::string password;
    WARREN_TAKE(password, fields.text("password"));
    // The same password again keeps its hash: an import at every start changes nothing.
    if (existing != nullptr &&
        access::verify_password(existing->hashing_algorithm, existing->password_hash, password)) {
      def.password_hash = existing->password_hash;
      def.hashing_algorithm = existing->hashing_algorithm;
      return {};
    }
    if (!options_.random) return fields.wrong("a plain password cannot be imported here");
    auto hash = access::hash_password(options_.password_hashing, password, options_.random);
    if (!hash) return named(fields, hash.error());
    def.password_hash = std::move(*hash);
    def.hashing_algorithm = options_.password_hashing;
    return {};
  }

  /// Exports of servers before 3.6 do not say how they hash.
  std::string implied_hashing() const {
    const std::string text = text_in(document(), "rabbit_version");
    const bool is_old = text.starts_with("2.") || (text.starts_with("3.") && text.size() > 3 &&
                                                   text[3] == '.' && text[2] < '6');
    return is_old ? "rabbit_password_hashing_md5" : options_.password_hashing;
  }

  Result<void> vhost(Fields& fields) {
    std::string name;
    WARREN_TAKE(name, fields.text("name"));
    fields.rename(fmt::format("vhost '{}'", name));
    metadata::VhostDef def;
    if (const auto* existing = work_.find_vhost(name)) def = existing->def;
    def.name = std::move(name);
    json::object facts;
    WARREN_TAKE(facts, fields.object("metadata"));
    for (const Fields& from : {Fields(facts, fields.what()), fields}) {
      WARREN_TAKE(def.description, from.text("description", def.description));
      if (from.find("tags") != nullptr) WARREN_TAKE(def.tags, from.words("tags"));
      WARREN_TAKE(def.default_queue_type, from.text("default_queue_type", def.default_queue_type));
      WARREN_TAKE(def.protected_from_deletion,
                  from.boolean("protected_from_deletion", def.protected_from_deletion));
    }
    def.default_queue_type = plain_queue_type(def.default_queue_type);
    if (!def.default_queue_type.empty() && !metadata::parse_queue_type(def.default_queue_type))
      return fields.wrong(fmt::format("unknown queue type '{}'", def.default_queue_type));
    WARREN_TAKE(def.tracing, fields.boolean("tracing", def.tracing));
    if (fields.find("limits") != nullptr) {
      std::map<std::string, std::int64_t> limits;
      WARREN_TAKE(limits, fields.numbers("limits"));
      if (auto ok = access::check_limit_names("vhost", limits); !ok)
        return named(fields, ok.error());
      if (!limits.empty()) def.limits = std::move(limits);  // an empty one says nothing
    }
    return emit(fields, metadata::PutVhost{std::move(def)});
  }

  Result<std::string> pattern(const Fields& fields, const char* key) const {
    auto text = fields.text(key);
    if (!text) return text;
    if (auto ok = access::check_pattern(*text); !ok) return named(fields, ok.error());
    return text;
  }

  Result<void> permission(Fields& fields) {
    metadata::PermissionDef def;
    WARREN_TAKE(def.user, fields.text("user"));
    WARREN_TAKE(def.vhost, fields.text("vhost"));
    fields.rename(fmt::format("permission of user '{}' in vhost '{}'", def.user, def.vhost));
    WARREN_TAKE(def.configure, pattern(fields, "configure"));
    WARREN_TAKE(def.write, pattern(fields, "write"));
    WARREN_TAKE(def.read, pattern(fields, "read"));
    return emit(fields, metadata::PutPermission{std::move(def)});
  }

  Result<void> topic_permission(Fields& fields) {
    metadata::TopicPermissionDef def;
    WARREN_TAKE(def.user, fields.text("user"));
    WARREN_TAKE(def.vhost, fields.text("vhost"));
    WARREN_TAKE(def.exchange, fields.text("exchange"));
    fields.rename(fmt::format("topic permission of user '{}' on exchange '{}' in vhost '{}'",
                              def.user, def.exchange, def.vhost));
    WARREN_TAKE(def.write, pattern(fields, "write"));
    WARREN_TAKE(def.read, pattern(fields, "read"));
    return emit(fields, metadata::PutTopicPermission{std::move(def)});
  }

  Result<void> parameter(Fields& fields) {
    metadata::ParameterDef def;
    WARREN_TAKE(def.component, fields.text("component"));
    if (auto ok = identify(fields, "parameter", def.vhost, def.name); !ok) return ok;
    const json::value* value = fields.find("value");
    if (value == nullptr) return fields.wrong("field 'value' is missing");
    def.value = json::serialize(*value);
    // Components of plugins that this server lacks are kept: they may come back out of an export.
    auto command = make_put_parameter(work_, def, UnknownComponents::keep);
    if (!command) return named(fields, command.error());
    return emit(fields, std::move(*command));
  }

  Result<void> global_parameter(Fields& fields) {
    metadata::ParameterDef def;
    WARREN_TAKE(def.name, fields.text("name"));
    fields.rename(fmt::format("global parameter '{}'", def.name));
    if (def.name == "internal_cluster_id" || def.name == kImported || is_backup_record(def.name) ||
        is_standby_record(def.name) || metadata::is_balancing_record(def.name))
      return {};  // another cluster's
    const json::value* value = fields.find("value");
    if (value == nullptr) return fields.wrong("field 'value' is missing");
    def.value = json::serialize(*value);
    for (auto& command : put_global_parameter(def))
      if (auto taken = emit(fields, std::move(command)); !taken) return taken;
    return {};
  }

  Result<void> policy(Fields& fields) {
    metadata::PolicyDef def;
    if (auto ok = identify(fields, "policy", def.vhost, def.name); !ok) return ok;
    if (auto ok = read_policy(fields, def); !ok) return ok;
    return emit(fields, metadata::PutPolicy{std::move(def)});
  }

  Result<void> exchange(Fields& fields) {
    metadata::ExchangeDef def;
    if (auto ok = identify(fields, "exchange", def.vhost, def.name); !ok) return ok;
    if (def.name.empty() || def.name.starts_with("amq.")) return {};
    const bool exists = work_.find_exchange(def.vhost, def.name) != nullptr;
    return declare<metadata::DeclareExchange>(fields, std::move(def), exists,
                                              &Importer::read_exchange);
  }

  Result<void> read_exchange(const Fields& fields, metadata::ExchangeDef& def) {
    WARREN_TAKE(def.type, fields.text("type"));
    if (def.type == "x-delayed-exchange")
      def.type = routing::kDelayedType;  // as LavinMQ exports it
    WARREN_TAKE(def.durable, fields.boolean("durable", true));
    WARREN_TAKE(def.auto_delete, fields.boolean("auto_delete", false));
    WARREN_TAKE(def.internal, fields.boolean("internal", false));
    if (auto ok = arguments(fields, def.arguments); !ok) return ok;
    def.user = options_.user;
    if (auto ok = routing::check_exchange_type(def.type); !ok) return fields.wrong(ok.error().text);
    if (auto ok = routing::validate_exchange(def); !ok) return named(fields, ok.error());
    if (auto ok = validate_exchange_arguments(without_inert_mark(def)); !ok)
      return named(fields, ok.error());
    if (auto ok = check_count(fields, def.arguments); !ok) return ok;
    if (auto ok = take_hash_algorithm(fields, def); !ok) return ok;
    // The defaults of these fields are for new exchanges only.
    if (const metadata::ExchangeDef* existing = work_.find_exchange(def.vhost, def.name)) {
      if (!fields.find(metadata::kHashAlgorithmField)) def.hash_algorithm = existing->hash_algorithm;
      if (!fields.find(metadata::kNativeIdsField)) def.hashes_native_ids = existing->hashes_native_ids;
    }
    return {};
  }

  Result<void> take_hash_algorithm(const Fields& fields, metadata::ExchangeDef& def) {
    if (!is_hash_exchange(def)) return {};
    using enum metadata::HashAlgorithm;
    const bool has_flag = work_.has_flag(Feature::hash_inputs);
    const bool is_own = may_be_own_export(document(), "exchanges");
    if (hashes_an_id(def))
      WARREN_TAKE(def.hashes_native_ids,
                  fields.boolean(metadata::kNativeIdsField, has_flag && !is_own));
    const auto of_source = hashes_a_header(def) && hashes_header_types(document()) ? rabbitmq_3_10 : rabbitmq;
    const auto requested = requested_hash_algorithm(def);
    const auto implied = requested.value_or(is_own ? warren : has_flag ? of_source : rabbitmq);
    std::string name;
    WARREN_TAKE(name, fields.text(metadata::kHashAlgorithmField, hash_algorithm_name(implied)));
    const auto algorithm = metadata::parse_hash_algorithm(name);
    if (!algorithm) return fields.wrong("hash_algorithm must be rabbitmq-3.10, rabbitmq or warren");
    def.hash_algorithm = *algorithm;
    const bool is_named = requested || fields.find(metadata::kHashAlgorithmField) != nullptr;
    if (is_named || !options_.left_out || options_.left_out->size() >= kWarnedObjectsMax) return {};
    if (is_own)
      options_.left_out->push_back(fmt::format(
          "{} chooses queues as releases before 0.8.0 did; it chooses RabbitMQ's if it has "
          "\"hash_algorithm\": \"{}\" when it is first imported",
          fields.what(), hash_algorithm_name(of_source)));
    else if (of_source != *algorithm)
      options_.left_out->push_back(fmt::format(
          "{} sends most values of its header to other queues than its source did; delete it, and "
          "import it again when the feature flag hash_inputs is enabled",
          fields.what()));
    else if (ranks_bindings(def) && level_of_document(document()))
      options_.left_out->push_back(
          fmt::format("{} chooses queues by the order of its bindings, and RabbitMQ does not "
                      "export that order; compare "
                      "'rabbitmq-diagnostics consistent_hash_exchange_ring_state' there with the "
                      "ranks in 'list_bindings'",
                      fields.what()));
    return {};
  }

  Result<void> queue(Fields& fields) {
    metadata::QueueDef def;
    if (auto ok = identify(fields, "queue", def.vhost, def.name); !ok) return ok;
    const bool exists = work_.find_queue(def.vhost, def.name) != nullptr;
    return declare<metadata::DeclareQueue>(fields, std::move(def), exists, &Importer::read_queue);
  }

  Result<void> read_queue(const Fields& fields, metadata::QueueDef& def) {
    const metadata::QueueDef* const existing = work_.find_queue(def.vhost, def.name);
    WARREN_TAKE(def.durable, fields.boolean("durable", true));
    WARREN_TAKE(def.auto_delete, fields.boolean("auto_delete", false));
    if (auto ok = arguments(fields, def.arguments); !ok) return ok;
    if (auto ok = check_count(fields, def.arguments); !ok) return ok;
    std::string type;
    WARREN_TAKE(type, fields.text("type", ""));
    if (const auto argument = text_argument(def.arguments, "x-queue-type")) {
      const std::string plain = plain_queue_type(std::string(*argument));
      if (plain.empty())
        def.arguments.erase("x-queue-type");
      else
        def.arguments.set("x-queue-type", FieldValue(plain));
    }
    type = plain_queue_type(type);
    if (!type.empty() && def.arguments.find("x-queue-type") == nullptr)
      def.arguments.set("x-queue-type", FieldValue(type));
    def.user = options_.user;
    std::string level;
    WARREN_TAKE(level, fields.text("compat_level", compat_level_name(current_->queue_level)));
    def.level = metadata::parse_compat_level(level).value_or(metadata::CompatLevel::v3_10);
    if (level != compat_level_name(def.level))
      return named(fields,
                   make_error(Errc::invalid_argument, "compat_level must be 3.10, 4.2 or 4.3"));
    const auto* vhost = work_.find_vhost(def.vhost);
    WARREN_TAKE(def.type, queue_type_of(def, vhost ? vhost->def.default_queue_type : "",
                                        options_.default_queue_type));
    // A default type is for new queues only.
    if (existing != nullptr && def.arguments.find("x-queue-type") == nullptr)
      def.type = existing->type;
    if (auto ok = take_grouping(fields, def); !ok) return ok;
    if (auto ok = import_former_arguments(fields, def); !ok) return ok;
    for (const metadata::FormerArguments& former : def.former)
      if (auto ok = check_count(fields, former.arguments); !ok) return ok;
    if (existing != nullptr) return {};  // The plan of an alteration validates a change.
    if (auto ok = validate_queue_arguments(without_inert_mark(def)); !ok)
      return named(fields, ok.error());
    if (auto ok = check_classic_limit(def, work_); !ok) return named(fields, ok.error());
    return {};
  }

  Result<void> take_grouping(const Fields& fields, metadata::QueueDef& def) {
    if (!has_group_arguments(def)) return {};
    bool obeys = true;
    WARREN_TAKE(obeys,
                fields.boolean(metadata::kObeysGroupingField, !predates_message_groups(document())));
    def.ignores_grouping = !obeys;
    if (!obeys && options_.left_out && options_.left_out->size() < kWarnedObjectsMax)
      options_.left_out->push_back(fmt::format(
          "{} ignores x-group-by and x-group-window, as releases before 0.6.0 did; a policy with "
          "group-by "
          "gives it message groups, and so does \"message_groups\": true when it is first imported",
          fields.what()));
    return {};
  }

  Result<void> binding(Fields& fields) {
    metadata::BindingDef def;
    WARREN_TAKE(def.source, fields.text("source"));
    WARREN_TAKE(def.destination, fields.text("destination"));
    WARREN_TAKE(def.vhost, vhost_of(fields));
    fields.rename(fmt::format("binding from exchange '{}' to '{}' in vhost '{}'", def.source,
                              def.destination, def.vhost));
    std::string kind;
    WARREN_TAKE(kind, fields.text("destination_type", "queue"));
    if (kind != "queue" && kind != "exchange")
      return fields.wrong(fmt::format("destination_type '{}' is neither queue nor exchange", kind));
    def.to_queue = kind == "queue";
    WARREN_TAKE(def.routing_key, fields.text("routing_key", ""));
    if (auto ok = arguments(fields, def.arguments); !ok) return ok;
    std::int64_t rank = 0;
    WARREN_TAKE(rank, fields.integer(metadata::kRankField, 0));
    if (rank < 0 || rank > kRankMax)
      return fields.wrong(fmt::format("rank must be between 0 and {}", kRankMax));
    def.rank = static_cast<std::uint64_t>(rank);
    if (def.source.empty()) return {};  // implicit: every queue has it
    const auto* source = work_.find_exchange(def.vhost, def.source);
    const bool reaches = def.to_queue ? work_.find_queue(def.vhost, def.destination) != nullptr
                                      : work_.find_exchange(def.vhost, def.destination) != nullptr;
    // Real exports hold bindings whose ends went while they were written, and those of internal
    // exchanges, which they lack.
    if (work_.find_vhost(def.vhost) != nullptr && (source == nullptr || !reaches)) {
      leave_out(fields.what(), source == nullptr ? "source" : "destination");
      return {};
    }
    if (source != nullptr)
      if (auto ok = routing::validate_binding(*source, def); !ok) return named(fields, ok.error());
    if (exists_with_other_types(def)) return restate(metadata::Bind{std::move(def)});
    if (auto ok = check_count(fields, def.arguments); !ok) return ok;
    return emit(fields, metadata::Bind{std::move(def)});
  }

  /// JSON has one kind of integer and AMQP has many. A binding that a client made with another one
  /// than the import chooses must not be made a second time.
  bool exists_with_other_types(const metadata::BindingDef& def) {
    if (def.arguments.empty()) return false;
    if (!as_imported_) {
      as_imported_.emplace();
      for (const auto& [name, vhost] : work_.vhosts())
        for (const auto& [key, existing] : vhost.bindings) {
          if (existing.arguments.empty()) continue;
          auto table = json_to_table(table_to_json(existing.arguments));
          if (!table) continue;
          metadata::BindingDef plain = existing;
          plain.arguments = std::move(*table);
          as_imported_->emplace(name, metadata::binding_key(metadata::normalised(plain)));
          json::object exported{{"arguments", table_to_json(existing.arguments)}};
          put_exact_arguments(exported, existing.arguments);
          if (exported.size() == 1) continue;
          const json::value read = parsed_json(json_text(exported));
          if (auto exact = read_exact_arguments(Fields(object_of(read), {}))) plain.arguments = std::move(*exact);
          as_imported_->emplace(name, metadata::binding_key(metadata::normalised(std::move(plain))));
        }
    }
    return as_imported_->contains({def.vhost, metadata::binding_key(metadata::normalised(def))});
  }

  void leave_out(const std::string& binding, const char* missing) {
    if (!options_.left_out || options_.left_out->size() > kWarnedObjectsMax) return;
    const bool named = options_.left_out->size() < kWarnedObjectsMax;
    options_.left_out->push_back(
        named ? fmt::format("{} was left out: there is no such {}", binding, missing)
              : "more bindings were left out");
  }

  /// An export may have added the queue's type and the mark of an inert object, so these are not
  /// counted.
  Result<void> check_count(const Fields& fields, const FieldTable& table) const {
    if (options_.ignores_argument_limit || check_argument_count(table)) return {};
    FieldTable declared = table;
    declared.erase("x-queue-type");
    declared.erase(metadata::kInertArgument);
    const auto few = check_argument_count(declared);
    return few ? few : named(fields, few.error());
  }

  Result<void> arguments(const Fields& fields, FieldTable& to) {
    WARREN_TAKE(to, read_exact_arguments(fields));
    return {};
  }

  metadata::Catalogue work_;
  const ImportOptions& options_;
  const DocumentRules& rules_;
  ParsedDocument* current_{nullptr};
  Statements stated_;
  /// The bindings with arguments that were there before, as an import would make them; by vhost.
  std::optional<std::set<std::pair<std::string, metadata::BindingKey>>> as_imported_;
};

Result<json::object> parse_document(std::string_view text) {
  auto document = parse_json(text);
  if (!document) return document.error();
  auto* object = document->if_object();
  if (object == nullptr)
    return make_error(Errc::invalid_argument, "definitions are not a JSON object");
  for (const char* key : {"dry_run", "dry-run", "dryrun", "dryRun"})
    if (const auto* asked = object->if_contains(key); asked != nullptr && *asked != false)
      return make_error(
          Errc::invalid_argument,
          fmt::format("the field '{}' does not belong in definitions; ask for a dry run with "
                      "?dry_run=true or --dry-run",
                      key));
  return std::move(*object);
}

}  // namespace

Result<void> read_policy(const Fields& fields, metadata::PolicyDef& def) {
  WARREN_TAKE(def.pattern, fields.text("pattern"));
  WARREN_TAKE(def.apply_to, fields.text("apply-to", "all"));
  WARREN_TAKE(def.priority, fields.integer("priority", 0));
  WARREN_TAKE(def.limits_classic_queues, fields.boolean(kLimitsClassicQueuesField, false));
  const json::value* definition = fields.find("definition");
  if (definition == nullptr) return fields.wrong("field 'definition' is missing");
  const auto pairs = object_of_pairs(*definition);
  def.definition = pairs ? json::serialize(*pairs) : json::serialize(*definition);
  if (auto ok = validate_policy(def); !ok)
    return make_error(ok.error().code, fmt::format("{}: {}", fields.what(), ok.error().text));
  return {};
}

Result<Statements> read_documents(std::span<const DefinitionsDocument> documents,
                                  const metadata::Catalogue& catalogue,
                                  const ImportOptions& options, const DocumentRules& rules) {
  std::vector<ParsedDocument> parsed;
  for (const DefinitionsDocument& document : documents) {
    auto content = parse_document(document.text);
    if (!content) return in_document(document, content.error());
    parsed.push_back({document, std::move(*content)});
  }
  if (!options.vhost.empty() && catalogue.find_vhost(options.vhost) == nullptr)
    return make_error(Errc::not_found, fmt::format("no vhost '{}'", options.vhost));
  json::object imported;
  if (options.source) {
    for (const auto& known : catalogue.parameters()) {
      if (!known.vhost.empty() || known.name != kImported) continue;
      if (auto read = parse_json(known.value); read && read->is_object())
        imported = std::move(read->get_object());
    }
    json::value& hash = imported[*options.source];
    const std::string& text = documents.front().text;
    std::string now =
        fmt::format("{:016x}{:016x}", routing::stable_hash(text), routing::stable_hash(text, 1));
    if (hash == json::value(now)) return Statements{};
    hash = std::move(now);
  }
  auto stated = Importer(catalogue, options, rules).run(parsed);
  if (stated && options.source)
    stated->needed.emplace_back(metadata::PutParameter{{"", "", kImported, json::serialize(imported)}});
  return stated;
}

Result<std::vector<metadata::Command>> import_definitions(std::string_view text,
                                                          const metadata::Catalogue& catalogue,
                                                          const ImportOptions& options) {
  const DefinitionsDocument document{{}, std::string(text)};
  auto stated = read_documents({&document, 1}, catalogue, options, {});
  if (!stated) return stated.error();
  return std::move(stated->needed);
}

}  // namespace warren::broker
