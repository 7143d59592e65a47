#include "cluster/metadata/repetition.h"

#include <variant>

#include "cluster/metadata/equivalence.h"

namespace warren::metadata {

namespace {

class RepetitionCheck {
 public:
  explicit RepetitionCheck(const Catalogue& catalogue) : catalogue_(catalogue) {}

  template <class Other>
  bool operator()(const Other&) const {
    return false;
  }

  /// The binding of a queue that has been node-local may still lack its row.
  bool operator()(const Bind& bind) const {
    const BindingDef& def = bind.def;
    const Vhost* vhost = catalogue_.find_vhost(def.vhost);
    if (vhost == nullptr || !vhost->bindings.contains(binding_key(normalised(def)))) return false;
    return !def.to_queue || catalogue_.find_queue(def.vhost, def.destination)->uid < kOwnUids;
  }

  bool operator()(const PutVhost& put) const {
    const Vhost* vhost = catalogue_.find_vhost(put.def.name);
    if (vhost == nullptr) return false;
    VhostDef def = put.def;
    def.id = vhost->def.id;
    return def == vhost->def;
  }

  bool operator()(const PutUser& put) const {
    return !put.must_be_new && equals(catalogue_.find_user(put.def.name), put.def);
  }

  bool operator()(const PutPermission& put) const {
    return equals(catalogue_.find_permission(put.def.user, put.def.vhost), put.def);
  }

  bool operator()(const PutTopicPermission& put) const {
    return equals(catalogue_.find_topic_permission(put.def.user, put.def.vhost, put.def.exchange),
                  put.def);
  }

  bool operator()(const PutPolicy& put) const {
    const Vhost* vhost = catalogue_.find_vhost(put.def.vhost);
    if (vhost == nullptr) return false;
    const auto& policies = put.def.is_operator ? vhost->operator_policies : vhost->policies;
    const auto found = policies.find(put.def.name);
    return found != policies.end() && found->second == put.def;
  }

  bool operator()(const PutParameter& put) const {
    return equals(find_parameter(catalogue_, put.def.vhost, put.def.component, put.def.name),
                  put.def);
  }

 private:
  template <class Def>
  static bool equals(const Def* existing, const Def& requested) {
    return existing != nullptr && *existing == requested;
  }

  const Catalogue& catalogue_;
};

}  // namespace

/// During a sweep, the maps still hold deleted objects.
bool is_repetition(const Catalogue& catalogue, const Command& command) {
  return !catalogue.is_sweeping() && std::visit(RepetitionCheck(catalogue), command);
}

}  // namespace warren::metadata
