#pragma once
// The queues that due messages or dead letters wait for, in a form that another cluster can use.
// docs/reference/backup-format.md describes the bytes.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker {

struct SliceRoutes {
  /// A queue in the virtual host of the source.
  struct Target {
    /// A queue that was deleted, or is not durable, is known only by its hash.
    enum class Kind : std::uint8_t { unnamed, queue, exchange };
    std::uint64_t hash{0};  ///< as in a stored route
    Kind kind{Kind::unnamed};
    std::string name{};
    bool operator==(const Target&) const = default;
  };
  struct Route {
    std::uint64_t position{0};
    bool has_arrived{false};               ///< some other queue has accepted the message
    std::vector<std::uint32_t> awaited{};  ///< indexes into `targets`, by ascending hash; not empty
    bool operator==(const Route&) const = default;
  };

  std::vector<Target> targets;
  std::vector<Route> routes;  ///< ascending

  bool empty() const { return routes.empty(); }
  /// Null if the message has no route.
  const Route* find(std::uint64_t position) const;
  /// Removes the routes of the messages below `end`, and returns them.
  SliceRoutes take_below(std::uint64_t end);
  /// Requires: the positions of `earlier` are below all that are here.
  void prepend(const SliceRoutes& earlier);

  std::string encode() const;
  /// Returns nothing unless the bytes are whole, valid, and have at least one route.
  static std::optional<SliceRoutes> decode(std::string_view bytes);
  bool operator==(const SliceRoutes&) const = default;
};

}  // namespace warren::broker
