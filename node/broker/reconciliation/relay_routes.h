#pragma once
// The routes of the messages that the broker routes by itself: dead letters, unroutable messages
// and delayed ones. No publisher learns that such a message was dropped. Pure.

#include <map>
#include <set>
#include <string>
#include <utility>

#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// The messages that can take one part of a route.
struct RelayedMessages {
  bool has_fallbacks{false};              ///< dead letters or unroutable messages
  std::set<metadata::QueueUid> delays{};  ///< the queues in which delayed messages wait

  /// Returns whether anything was new.
  bool add(const RelayedMessages& more);
};

/// Covers one virtual host. Any binding may match, unless both a direct exchange and the routing
/// key are known.
class RelayRoutes {
 public:
  /// The catalogue must outlive this object.
  RelayRoutes(const metadata::Catalogue& catalogue, std::string vhost)
      : catalogue_(catalogue), vhost_(std::move(vhost)) {}

  void add_route(const std::string& exchange, const RelayedMessages& messages);
  /// Adds the routes of dead letters with a fixed routing key, as pairs of exchange and key.
  void add_keyed_routes(const std::set<std::pair<std::string, std::string>>& routes);

  RelayedMessages through_exchange(const std::string& name) const;
  RelayedMessages through_binding(const metadata::BindingDef& binding) const;
  RelayedMessages into_queue(const std::string& name) const;

 private:
  bool has_key(const std::string& exchange, const std::string& key) const;

  const metadata::Catalogue& catalogue_;
  const std::string vhost_;
  std::map<std::string, RelayedMessages> by_exchange_;  ///< these may have any routing key
  std::map<std::string, std::set<std::string>> keys_by_exchange_;
};

}  // namespace warren::broker
