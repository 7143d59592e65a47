#pragma once
// Chooses the definitions that move, and compares those of the two brokers. Pure.

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/migration/core/part.h"

namespace warren::migration {

/// One object of a document of definitions.
struct Definition {
  std::string_view section;  ///< a constant, such as "queues"
  std::string identity;      ///< names the object for people
  json::object value;
};

/// Shovels and federation upstreams. They are imported last, because they start at once.
bool is_bridge(const Definition& definition);
bool has_upstreams(const json::object& document);
/// Leaves out the migration's own objects, and those that a part moves in another form.
std::vector<Definition> movable_definitions(const json::object& document);
json::object document_of(const std::vector<Definition>& definitions);
/// The same as text. Its queues get the compatibility level of `estate`.
std::string import_text(std::vector<Definition> definitions, const Estate& estate);
metadata::CompatLevel level_of(const Estate& estate);

struct Comparison {
  std::vector<Definition> only_old, only_here;
  std::vector<Definition> differing;  ///< as the old broker has them
  std::set<std::string> on_both;      ///< identities
};
using ComparisonRef = std::shared_ptr<const Comparison>;

Comparison compare_definitions(const json::object& old, const json::object& here);
/// Compares with this cluster's current definitions, on another thread.
void compare_with_cluster(Env& env, EstateRef estate,
                          std::function<void(Result<ComparisonRef>)> done);

enum class Import : bool { apply, dry_run };
/// Imports a document into this cluster, without the objects that it refuses.
void import_here(Env& env, const std::string& document, Import mode, Reply reply);

}  // namespace warren::migration
