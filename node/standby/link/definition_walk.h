#pragma once
// The definitions that a standby copies, each as the command that creates it. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::standby {

/// The identity of the object that the command creates, or "" for a command of another kind.
/// Order: an object's key is greater than the keys of the objects that it refers to.
std::string definition_key(const metadata::Command& command);

/// The entry of client state that the command puts, or null for a command of another kind.
const metadata::ClientStateEntry* client_entry_of(const metadata::Command& command);

/// The queue without what its own cluster has decided about it, such as the nodes of its copies.
metadata::QueueDef portable_queue(const metadata::QueueDef& def);

/// Visits the definitions in small steps, between which the catalogue may change. An object that
/// exists throughout the walk is visited exactly once. The catalogue must outlive the walk.
class DefinitionWalk {
 public:
  using Visit = std::function<void(metadata::Command)>;
  /// Tells whether the caller has the entry of client state with this key in this revision. Such an
  /// entry is not visited, so its value is neither copied nor encoded.
  using Known = std::function<bool(const std::string& key, std::uint64_t revision)>;

  /// Queues that are not durable are visited only with `transient_queues`; their bindings never.
  DefinitionWalk(const metadata::Catalogue& catalogue, bool transient_queues, Known known = {});
  DefinitionWalk(const DefinitionWalk&) = delete;
  DefinitionWalk& operator=(const DefinitionWalk&) = delete;

  /// Visits the next few definitions. Returns false after the last ones.
  bool next(const Visit& visit);

 private:
  template <class Map>
  void add_map(const Map& map);
  template <class Map>
  void add_of_vhosts(Map metadata::Vhost::*map);
  template <class Def>
  void add_list(std::vector<Def> (metadata::Catalogue::*list)() const);
  void add_client_state();
  template <class Def>
  void offer(const Def& def, const Visit& visit) const;

  const metadata::Catalogue& catalogue_;
  const bool transient_queues_;
  const Known known_;
  std::vector<std::function<bool(const Visit&)>> sections_;
  std::size_t at_{0};
};

}  // namespace warren::standby
