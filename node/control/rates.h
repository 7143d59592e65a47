#pragma once
// Counters in rows of lists, each with how fast it changes and, when asked for, with samples of the
// past.

#include <boost/json.hpp>
#include <memory>
#include <optional>
#include <span>

#include "node/stats/figures.h"
#include "node/stats/track.h"

namespace warren::server {

struct AdminCall;
class Sampler;

/// Which part of the past belongs to which counters; the names are those of the management's query
/// parameters.
enum class RangeOf : std::uint8_t { lengths, msg_rates, data_rates, node_stats };

/// What a call wants to know of the past: nothing without the argument `rates`.
/// Arguments: lengths_age and lengths_incr in seconds, and so on; `samples_end`: the time of the
/// newest sample, so that those of all nodes can be added up.
class Rates {
 public:
  explicit Rates(const AdminCall& call);

  bool wanted() const { return sampler_ != nullptr; }
  const Sampler* sampler() const { return sampler_.get(); }
  /// Puts `name` and `name_details` for each column. `first`: where these begin in the past.
  void put(boost::json::object& to, std::span<const Column> columns,
           std::span<const std::int64_t> values, const Past& past, RangeOf range,
           std::size_t first = 0) const;

 private:
  boost::json::object details(const Past& past, std::size_t column, std::int64_t value,
                              RangeOf range) const;

  std::shared_ptr<const Sampler> sampler_;
  std::array<std::optional<SampleRange>, 4> ranges_;
  std::int64_t end_s_{0};
};

}  // namespace warren::server
