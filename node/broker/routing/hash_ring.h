#pragma once
// An exchange of the type x-consistent-hash that chooses the same destinations as RabbitMQ.

#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "node/broker/routing/hashing.h"

namespace warren::broker::routing {

/// Each destination has as many buckets as its weight, in the order of the bindings' ranks. Only
/// the first binding of a destination counts.
class HashRingMatcher final : public Matcher {
 public:
  explicit HashRingMatcher(const metadata::ExchangeDef& def) : hashed_(def) {}
  bool add(const BindingRef& binding) override;
  bool remove(const BindingRef& binding) override;
  void route(const RouteInput& input, Matches& out) override;
  void each(const UseBinding& use) const override;
  bool beyond_key() const override { return !hashed_.is_key(); }

 private:
  using Identity = std::tuple<DestId, std::string, std::uint32_t>;
  struct Member {
    DestId dest;
    std::uint64_t weight;
  };
  struct Segment {
    DestId dest;
    std::uint64_t end;  ///< the number of buckets up to and including this destination's
  };
  using Members = std::multimap<std::uint64_t, Member>;

  void lay_out();
  std::uint64_t input_hash(const RouteInput& input) const;

  const HashedPart hashed_;
  Members by_rank_;
  std::map<Identity, Members::iterator> bindings_;
  /// The next message rebuilds the ring after a change, so many changes in a row cost one pass.
  std::vector<Segment> ring_;
  bool is_laid_out_{true};
};

}  // namespace warren::broker::routing
