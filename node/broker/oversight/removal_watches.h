#pragma once
// Notices the removal of an exchange or a binding whose deletion is waiting. These objects have no
// id, so a later one of the same name can be recognised only in this way. Pure. Owner: the broker.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

class RemovalWatches {
 public:
  enum class Fate : std::uint8_t {
    unchanged,
    removed,
    unknown,  ///< a snapshot has hidden what became of the object
  };
  /// The virtual host, and a binding. An exchange is a key with a source and no destination.
  using Key = std::pair<std::string, metadata::BindingKey>;
  static Key key_of(const std::string& vhost, const std::string& exchange) {
    return {vhost, {.source = exchange}};
  }
  static Key key_of(const metadata::BindingDef& def);

  /// The watch lasts as long as the result, which may outlive this object.
  std::shared_ptr<const Fate> watch(const Key& key);
  void on_effect(const metadata::Effect& effect);
  void on_snapshot();

 private:
  using Table = std::multimap<Key, Fate>;

  void note_removal(const Key& key);

  std::shared_ptr<Table> table_{std::make_shared<Table>()};
};

}  // namespace warren::broker
