#include "node/control/rates.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "node/control/admin.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::int64_t kSamplesMax = 1500;  // of one counter

}  // namespace

Rates::Rates(const AdminCall& call) {
  if (!call.flag("rates")) return;
  sampler_ = Sampler::of(call.node).shared_from_this();
  end_s_ = call.number("samples_end", call.node.loop().wall_ms() / 1000);
  static constexpr const char* kNames[] = {"lengths", "msg_rates", "data_rates", "node_stats"};
  for (std::size_t i = 0; i < ranges_.size(); ++i) {
    const SampleRange range{call.number(std::string(kNames[i]) + "_age", 0),
                            call.number(std::string(kNames[i]) + "_incr", 0)};
    if (range.age_s > 0 && range.step_s > 0 && range.age_s / range.step_s < kSamplesMax)
      ranges_[i] = range;
  }
}

json::object Rates::details(const Past& past, std::size_t column, std::int64_t value,
                            RangeOf which) const {
  const Track* track = past.track;
  // Two digits behind the point are all that a look every few seconds can tell.
  json::object out{{"rate", track == nullptr ? 0.0 : std::round(track->rate(column) * 100) / 100}};
  const auto& range = ranges_[static_cast<std::size_t>(which)];
  if (!range) return out;
  Track::Samples samples{end_s_ / range->step_s * range->step_s,
                         std::vector<std::int64_t>(range->count(), past.still ? value : 0)};
  if (track != nullptr) samples = track->samples(column, *range, end_s_);
  json::array list;
  double sum = 0;
  for (std::size_t i = 0; i < samples.values.size(); ++i) {
    const std::int64_t value = samples.values[i];
    sum += static_cast<double>(value);
    list.push_back(json::object{
        {"sample", value},
        {"timestamp", (samples.end_s - static_cast<std::int64_t>(i) * range->step_s) * 1000}});
  }
  out["avg"] = sum / static_cast<double>(samples.values.size());
  out["avg_rate"] = static_cast<double>(samples.values.front() - samples.values.back()) /
                    static_cast<double>(range->age_s);
  out["samples"] = std::move(list);
  return out;
}

void Rates::put(json::object& to, std::span<const Column> columns,
                std::span<const std::int64_t> values, const Past& past, RangeOf range,
                std::size_t first) const {
  std::string name;
  for (const auto& column : columns) {
    to[column.name] = values[column.at];
    if (wanted())
      to[name.assign(column.name).append("_details")] =
          details(past, first + column.at, values[column.at], range);
  }
}

}  // namespace warren::server
