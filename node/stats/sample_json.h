#pragma once
// Samples as the management API shows them. An unknown sample is null. Pure.

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>

#include "node/stats/sampled_times.h"
#include "node/stats/track.h"

namespace warren::server {

/// The range that the arguments `<name>_age` and `<name>_incr` ask for, if it is a sensible one.
std::optional<SampleRange> sample_range(const boost::json::object& args, const char* name);

/// Puts `samples` into `details`, and `avg` and `avg_rate` of those that are known. Samples before
/// `since_s` and outside `times` are unknown.
void put_samples(boost::json::object& details, const Track::Samples& samples, SampleRange range,
                 const SampledTimes& times, std::int64_t since_s = 0);

/// Rounds to two decimal places, which is all the precision that a sample every few seconds has.
double rounded_rate(double rate);

}  // namespace warren::server
