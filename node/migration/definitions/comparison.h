#pragma once
// Chooses the definitions that move, and compares those of the two brokers. Pure.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/migration/core/part.h"
#include "node/migration/definitions/last_copied.h"

namespace warren::migration {

/// One object of a document of definitions.
struct Definition {
  std::string_view section;  ///< a constant, such as "queues"
  std::string identity;      ///< names the object for people
  json::object value;
  /// The object is transient or auto-delete, or binds such an object. It may vanish by itself.
  bool is_temporary{false};
  bool was_copied{false};  ///< only one broker has the object, so the other one has deleted it
};

/// Empty for users and global parameters.
std::string vhost_of(const Definition& definition);
/// The queue that the object is, or that it leads to. Its name is empty for other objects.
ObjectName queue_of(const Definition& definition);
/// A hash of the properties that are compared. It is never LastCopied::kNeverEqual.
std::uint32_t digest_of(const Definition& definition);
/// Virtual hosts, exchanges, queues and bindings.
bool is_topology(const Definition& definition);
/// Shovels and federation upstreams. They are imported last, because they start at once.
bool is_bridge(const Definition& definition);
bool has_upstreams(const json::object& document);
/// Leaves out the migration's own objects, and those that a part moves in another form.
std::vector<Definition> movable_definitions(const json::object& document);
json::object document_of(const std::vector<Definition>& definitions);
/// The same as text. Its queues get the compatibility level of `estate`, and the order in which
/// that broker requeues messages.
std::string import_text(std::vector<Definition> definitions, const Estate& estate);
/// A document with one object of this cluster, without the fields that only Warren knows.
std::string export_text(Definition definition);
metadata::CompatLevel level_of(const Estate& estate);

/// The hash exchanges in this cluster's definitions whose algorithm is not that of the old broker.
std::set<ObjectName> exchanges_that_hash_otherwise(const json::object& here, const Estate& estate);

struct Comparison {
  std::vector<Definition> only_old, only_here;
  std::vector<Definition> differing;       ///< as the old broker has them
  std::set<std::string> on_both;           ///< identities
  json::object here;                       ///< the definitions of this cluster
  LastCopied last_copied;                  ///< before this comparison
  std::vector<metadata::Command> updates;  ///< that store what the brokers have in common now
};
using ComparisonRef = std::shared_ptr<const Comparison>;

/// The way in which a comparison treats the stored LastCopied.
enum class CopyHistory : std::uint8_t {
  keep,
  ignore,           ///< it is that of another broker
  forget_topology,  ///< the clients have gone back, so the next migration needs all their objects
};

Comparison compare_definitions(const json::object& old, json::object here, const Scope& scope = {},
                               const LastCopied::Notes& notes = {},
                               CopyHistory history = CopyHistory::keep);
/// Compares with this cluster's current definitions, on another thread.
void compare_with_cluster(Env& env, EstateRef estate, CopyHistory history,
                          std::function<void(Result<ComparisonRef>)> done);

enum class Import : bool { apply, dry_run };
/// Imports a document into this cluster, without the objects that it refuses.
void import_here(Env& env, const std::string& document, Import mode, Reply reply);

}  // namespace warren::migration
