#pragma once
// The bindings of a federated exchange, and the changes that its upstream has yet to receive. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/federation/link.h"

namespace warren::federation {

/// Bindings that differ only in their destination are one binding upstream. The memory is bounded
/// by the bindings that exist here or upstream. Owner: the link.
class BindingSync {
 public:
  struct Change {
    bool adds{true};
    Binding binding;
  };

  void add(const Binding& binding);
  void remove(const Binding& binding);

  /// Starts again with an upstream exchange that has no bindings. It takes constant time.
  void restart();
  /// Whether take() has nothing more to look at.
  bool done() const { return to_add_.empty() && to_remove_.empty() && !walking_; }
  /// Returns the changes among the next `most` entries. Additions come first, so that a binding
  /// that replaces another one leaves no gap.
  std::vector<Change> take(std::size_t most);

 private:
  using Key = std::pair<std::string, std::string>;  ///< routing key and sorted, encoded arguments
  struct Entry {
    std::size_t uses{0};
    std::uint64_t bound_in{0};  ///< the round in which it was sent upstream
  };
  using Entries = std::map<Key, Entry>;

  static Key key_of(const Binding& binding);
  void set_uses(Entries::iterator entry, std::size_t uses);
  Entries::iterator next();

  Entries entries_;
  std::set<Key> to_add_, to_remove_;
  std::uint64_t round_{1};
  bool walking_{false};           ///< this round has not yet looked at all entries
  std::optional<Key> walked_to_;  ///< the last entry that it looked at
};

/// The link across which a binding travels.
struct BindingHop {
  std::string_view upstream_cluster, upstream_vhost;
  std::string_view downstream_cluster, downstream_vhost;
  std::string_view exchange;  ///< as `VHOST:NAME SUFFIX`
  std::int64_t max_hops{1};
};

/// Returns the arguments of a binding upstream, with this link in front of x-bound-from. Returns
/// nothing if no message could travel from there to the binding's queue.
std::optional<FieldTable> upstream_arguments(FieldTable arguments, const BindingHop& hop);

}  // namespace warren::federation
