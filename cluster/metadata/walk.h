#pragma once
// Incremental iteration over maps whose entries may be added and removed between steps. Pure.

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/metadata/catalogue.h"

namespace warren::metadata {

/// A cursor in an ordered map. It remembers a key, so changes to the map do not invalidate it.
template <class Key>
class Walk {
 public:
  /// Calls `show` for up to `most` further entries. Returns false at the end of the map.
  template <class Map, class F>
  bool some(Map& map, std::size_t most, F&& show) {
    auto at = last_ ? map.upper_bound(*last_) : map.begin();
    const typename Map::value_type* shown = nullptr;
    for (; at != map.end() && most > 0; ++at, --most) {
      shown = &*at;
      show(at->first, seen(at->second));
    }
    if (shown != nullptr) last_ = shown->first;
    return at != map.end();
  }

 private:
  template <class T>
  static T& seen(T& object) {
    return object;
  }
  static const QueueDef& seen(const SharedQueueDef& queue) { return queue; }

  std::optional<Key> last_;
};

/// A cursor over one map of each of several vhosts, one vhost after the other.
template <class Key = std::string>
class VhostWalk {
 public:
  explicit VhostWalk(std::vector<std::string> vhosts) : vhosts_(std::move(vhosts)) {}
  /// Walks all vhosts of the catalogue.
  explicit VhostWalk(const Catalogue& catalogue) {
    for (const auto& [name, vhost] : catalogue.vhosts()) vhosts_.push_back(name);
  }

  template <class Map, class F>
  bool some(const Catalogue& catalogue, Map Vhost::*map, std::size_t most, F&& show) {
    const Vhost* vhost = at_ < vhosts_.size() ? catalogue.find_vhost(vhosts_[at_]) : nullptr;
    const auto show_unless_deleted = [&](const auto& key, const auto& object) {
      if constexpr (requires { is_deleted(catalogue, object); })
        if (is_deleted(catalogue, object)) return;
      show(key, object);
    };
    if (vhost != nullptr && walk_.some(vhost->*map, most, show_unless_deleted)) return true;
    walk_ = {};
    return ++at_ < vhosts_.size();
  }

 private:
  std::vector<std::string> vhosts_;
  std::size_t at_{0};
  Walk<Key> walk_;
};

/// A cursor over the bindings of one queue or exchange, which visits no other binding.
/// The implicit bindings of the default exchange are not in the catalogue, and are left out.
class BindingWalk {
 public:
  using Show = std::function<void(const BindingDef&)>;
  struct Destination {
    std::string name;
    bool is_queue{true};
  };

  static BindingWalk from(std::string vhost, std::string source);
  static BindingWalk to(std::string vhost, Destination destination);
  /// With a `routing_key`, only the bindings that have it are visited.
  static BindingWalk between(std::string vhost, std::string source, Destination destination,
                             std::optional<std::string> routing_key = std::nullopt);

  /// Calls `show` for up to `most` further bindings. Returns false after the last one.
  bool some(const Catalogue& catalogue, std::size_t most, const Show& show);

 private:
  explicit BindingWalk(std::string vhost) : vhost_(std::move(vhost)) {}
  bool covers(const BindingKey& key) const;
  std::optional<BindingKey> first_from_next(const Vhost& vhost) const;

  std::string vhost_;
  std::optional<std::string> source_, routing_key_;
  std::optional<Destination> destination_;
  BindingKey next_{"", "", false, "", ""};  ///< no binding before it is left to visit
};

}  // namespace warren::metadata
