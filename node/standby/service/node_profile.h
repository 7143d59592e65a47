#pragma once
// Describes this node for the comparison of a standby with its primary.

#include <boost/json/object.hpp>
#include <cstdint>
#include <memory>

#include "base/clock.h"

namespace warren::server {

class Node;

/// Owner: the loop's thread.
class NodeProfile {
 public:
  explicit NodeProfile(Node& node) : node_(node) {}

  /// A row for standby::cluster_profile(). It has only the name while the app does not run.
  boost::json::object row();

 private:
  /// The size of the store's folder, which is measured beside the loop.
  struct StoreSize {
    std::uint64_t bytes{0};
    Millis due{0};
    bool measuring{false};
  };

  void measure_store();

  Node& node_;
  const std::shared_ptr<StoreSize> store_{std::make_shared<StoreSize>()};
};

}  // namespace warren::server
