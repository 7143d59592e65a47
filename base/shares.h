#pragma once
// Limits the number of peers that have not authenticated yet, fairly by address. When all slots are
// taken, the address with the most peers loses a slot first. Pure.

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/clock.h"

namespace warren {

/// The address under which a peer is counted: an IPv4 address as it is, an IPv6 address as its /64
/// prefix, since a host usually owns the whole prefix. Any other text is returned unchanged.
std::string share_of(const std::string& address);

/// Owner: the listener that serves the peers. `Key` names a peer.
template <class Key>
class Shares {
 public:
  /// A silent peer keeps its slot for `patience`, unless its address holds more slots than the
  /// newcomer's.
  Shares(std::size_t max, Millis patience) : max_(max), patience_(patience) {}

  /// Gives `key` a slot. Returns the peer that is left without one, if any; that may be `key`
  /// itself.
  /// Requires: `key` has no slot yet.
  std::optional<Key> take(const std::string& address, const Key& key, Millis now) {
    const auto own = groups_.try_emplace(share_of(address)).first;
    own->second.push_back({key, now});
    places_.emplace(key, Place{own, std::prev(own->second.end())});
    if (places_.size() <= max_) return std::nullopt;
    auto most = own;
    for (auto group = groups_.begin(); group != groups_.end(); ++group) {
      const auto size = group->second.size(), best = most->second.size();
      const bool longer = group->second.front().heard < most->second.front().heard;
      if (size > best || (size == best && longer)) most = group;
    }
    const Peer& silent = most->second.front();
    const bool greedier = most->second.size() > own->second.size();
    Key gone = greedier || now - silent.heard >= patience_ ? silent.key : key;
    leave(gone);
    return gone;
  }
  /// Records activity of the peer, which makes it the last of its address to be evicted.
  void heard(const Key& key, Millis now) {
    const auto found = places_.find(key);
    if (found == places_.end()) return;
    auto& [group, peer] = found->second;
    peer->heard = now;
    group->second.splice(group->second.end(), group->second, peer);
  }
  /// Frees the slot of a peer that has authenticated or disconnected. A repeated call does nothing.
  void leave(const Key& key) {
    const auto found = places_.find(key);
    if (found == places_.end()) return;
    const auto [group, peer] = found->second;
    group->second.erase(peer);
    if (group->second.empty()) groups_.erase(group);
    places_.erase(found);
  }
  std::size_t size() const { return places_.size(); }
  void set_max(std::size_t max) { max_ = max; }
  /// Whether an eviction should be logged. Returns true at most once in ten minutes.
  bool worth_a_line(Millis now) {
    constexpr Millis kGap = 600'000;
    if (told_ && now - *told_ < kGap) return false;
    told_ = now;
    return true;
  }

 private:
  struct Peer {
    Key key;
    Millis heard;
  };
  using Groups = std::map<std::string, std::list<Peer>>;  ///< longest silent peer first
  struct Place {
    typename Groups::iterator group;
    typename std::list<Peer>::iterator peer;
  };

  std::size_t max_;
  Millis patience_;
  Groups groups_;
  std::map<Key, Place> places_;
  std::optional<Millis> told_;
};

}  // namespace warren
