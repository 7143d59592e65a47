#pragma once
// The queues, exchanges and bindings that shovels use or declare. The host of a URI is ignored,
// because it may be a node of this cluster. Pure.

#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "cluster/metadata/catalogue.h"
#include "node/shovel/definition.h"

namespace warren::broker {

class ShovelEnds {
 public:
  void add(const shovel::Definition& shovel);

  /// `kind` is "queue" or "exchange".
  bool has(std::string_view kind, const std::string& vhost, const std::string& name) const {
    return objects_.contains({kind, vhost, name});
  }
  /// The arguments are not compared.
  bool has(const metadata::BindingDef& def) const {
    return bindings_.contains(
        {def.vhost, def.source, def.destination, def.to_queue, def.routing_key});
  }

 private:
  void add_object(std::string_view kind, const std::string& vhost, const std::string& name);
  void add_binding(const std::string& vhost, const std::string& source,
                   const std::string& destination, bool to_queue, const std::string& key);
  void add_declared(const std::string& vhost, const std::vector<shovel::Declaration>& declarations);

  std::set<std::tuple<std::string_view, std::string, std::string>> objects_;
  std::set<std::tuple<std::string, std::string, std::string, bool, std::string>> bindings_;
};

}  // namespace warren::broker
