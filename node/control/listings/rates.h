#pragma once
// Adds counters to the rows of listings, each with its rate and, on request, its past samples.

#include <boost/json.hpp>
#include <memory>
#include <optional>
#include <span>

#include "node/stats/figures.h"
#include "node/stats/track.h"

namespace warren::server {

struct AdminCall;
class Sampler;

/// The sample range that applies to a group of counters. The names are those of the management
/// API's query parameters.
enum class RangeOf : std::uint8_t { lengths, msg_rates, data_rates, node_stats };

/// The history that a call requests; none without the argument `rates`. The arguments lengths_age,
/// lengths_incr and so on are in seconds. `samples_end` is the time of the newest sample, so that
/// the samples of all nodes can be added up.
class Rates {
 public:
  explicit Rates(const AdminCall& call);

  bool wanted() const { return sampler_ != nullptr; }
  const Sampler* sampler() const { return sampler_.get(); }
  /// Adds `name` and `name_details` for each column. `first` is the offset of these columns in
  /// `past`.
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
