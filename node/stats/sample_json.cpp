#include "node/stats/sample_json.h"

#include <boost/json.hpp>
#include <cmath>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"

namespace warren::server {

namespace json = boost::json;

std::optional<SampleRange> sample_range(const json::object& args, const char* name) {
  constexpr std::int64_t kSamplesMax = 1500;       // of one counter
  constexpr std::int64_t kSecondsMax = 1LL << 40;  // times in ms must not overflow
  const SampleRange range{integer_in(args, std::string(name) + "_age", 0),
                          integer_in(args, std::string(name) + "_incr", 0)};
  if (range.age_s <= 0 || range.step_s <= 0 || range.age_s > kSecondsMax ||
      range.age_s / range.step_s >= kSamplesMax)
    return std::nullopt;
  return range;
}

void put_samples(json::object& details, const Track::Samples& samples, SampleRange range,
                 const SampledTimes& times, std::int64_t since_s) {
  struct Point {
    std::int64_t time_s, value;
  };
  json::array list;
  Point newest{}, oldest{};
  double sum = 0, known = 0;
  std::int64_t time_s = samples.end_s;
  for (const std::int64_t value : samples.values) {
    json::object sample{{"sample", nullptr}, {"timestamp", time_s * 1000}};
    if (value != kUnknownFigure && time_s >= since_s && times.covers(time_s)) {
      sample["sample"] = value;
      oldest = {time_s, value};
      if (known++ == 0) newest = oldest;
      sum += static_cast<double>(value);
    }
    list.push_back(std::move(sample));
    time_s -= range.step_s;
  }
  if (known > 0) {
    details["avg"] = sum / known;
    details["avg_rate"] = known < 2 ? 0.0
                                    : static_cast<double>(newest.value - oldest.value) /
                                          static_cast<double>(newest.time_s - oldest.time_s);
  }
  details["samples"] = std::move(list);
}

double rounded_rate(double rate) { return std::round(rate * 100) / 100; }

}  // namespace warren::server
