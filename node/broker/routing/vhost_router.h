#pragma once
// Where a message goes: exchanges, bindings and queues of one virtual host, arranged for routing.
// Built from the catalogue's effects. Pure: no clock, no thread; randomness is handed in.

#include "cluster/metadata/types.h"
#include "node/broker/routing/exchange_types.h"
#include "node/message/routed_properties.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker::routing {

using metadata::QueueUid;

enum class Routed : std::uint8_t {
  ok,           ///< routed; no queue in the result = unroutable
  held,         ///< as ok, and an exchange keeps the message for itself first
  no_exchange,  ///< 404
  internal,     ///< as ok, but a client may not publish here: 403
};

/// Which exchanges on the way may keep a message in their own queues first.
enum class Hold : std::uint8_t {
  all,
  behind,  ///< not the first: the message comes out of its queue
  none,    ///< as if it were due
};

/// The work of matching one message. A step compares one word or header with one binding.
struct RouteCost {
  std::size_t steps{0};
  /// Topic exchanges stop matching beyond this number of steps, and the route is then incomplete.
  std::size_t steps_max{~std::size_t{0}};
  bool exceeded() const { return steps > steps_max; }
};

/// What the two random exchange types ask for.
struct RouterHooks {
  /// A number in [0, bound). Without it the first choice is always taken.
  std::function<std::uint64_t(std::uint64_t bound)> random;
  /// True when the queue lives on this node. Without it every queue does.
  std::function<bool(QueueUid)> is_local;
  std::function<bool(QueueUid)> is_hidden{};  ///< see VhostRouter::hide_queues
  /// Finds the alternate exchange anew; see VhostRouter::outdate_alternates.
  std::function<std::optional<std::string>(const metadata::ExchangeDef&)> alternate_of{};
};

/// The routing tables of one virtual host.
/// Invariants: 1. every change that may alter a route changes version();
///             2. a binding exists once per (source, destination, key, arguments);
///             3. names without an exchange or queue behind them route nowhere, and come alive when
///                the object is put.
/// Owner: one thread; route() uses scratch space and is not const.
class VhostRouter {
 public:
  explicit VhostRouter(RouterHooks hooks = {});
  ~VhostRouter();
  VhostRouter(VhostRouter&&) noexcept;
  VhostRouter& operator=(VhostRouter&&) noexcept;

  /// Adds an exchange, or renews one: its bindings stay when they still mean the same
  /// (same_routing).
  /// The default exchange "" is always there and need not be put.
  void put_exchange(const metadata::ExchangeDef& def, std::optional<std::string> alternate);
  /// Removes an exchange and the bindings of which it is the source.
  void drop_exchange(std::string_view name);
  /// The exchange that takes what this one cannot route (argument or policy); nothing = none.
  void set_alternate(std::string_view exchange, std::optional<std::string> alternate);
  /// Each exchange asks RouterHooks::alternate_of before it next uses its alternate, unless set_alternate() comes first.
  void outdate_alternates();
  /// Adds a queue, reachable through the default exchange at once.
  void put_queue(std::string_view name, QueueUid uid);
  /// Removes a queue; its bindings go by their own unbind().
  void drop_queue(std::string_view name);
  /// Routes as if the queues for which `is_hidden` is true had been dropped. An empty function hides none.
  void hide_queues(std::function<bool(QueueUid)> is_hidden);
  /// The queue that takes the exchange's messages first that have a delay, or a key of de-duplication; 0 = none.
  /// `arguments` are that queue's: they may name the header with the key.
  void set_delay(std::string_view exchange, QueueUid uid, const FieldTable& arguments = {});
  /// Adds a binding. Repeat: no effect. Requires: the source was put before.
  void bind(const metadata::BindingDef& def);
  void unbind(const metadata::BindingDef& def);

  /// Changes on every mutation; caches compare it. Never 0.
  std::uint64_t version() const { return *version_; }

  /// Adds to `out` the uid of each queue that gets the message, each once.
  /// Shape: `extra_keys` = CC and BCC; `headers` = encoded pairs, read only when an exchange on the
  ///        way looks at them; `properties` are read only for hash-property.
  ///        Malformed headers count as none. `topic` = the MQTT topic, if the key does not determine it.
  Routed route(std::string_view exchange, std::string_view routing_key,
               std::span<const std::string_view> extra_keys, std::string_view headers,
               std::vector<QueueUid>& out, RoutedProperties properties = {}, Hold hold = Hold::all,
               std::string_view topic = {}, RouteCost* cost = nullptr);

  /// True when exchange and routing key alone do not decide the route (headers, delays, hash by header or
  /// property, random choice somewhere on the way): the result must then not be cached.
  bool depends_on_headers(std::string_view exchange);

  bool has_exchange(std::string_view name) const;
  std::size_t binding_count() const;

 private:
  struct Tables;
  std::unique_ptr<Tables> t_;
  const std::uint64_t* version_;  // in *t_; it is read twice for every message
};

}  // namespace warren::broker::routing
