#include "node/control/listings/rates.h"

#include <string>

#include "node/control/admin.h"
#include "node/stats/sample_json.h"
#include "node/stats/sampler.h"

namespace warren::server {

namespace json = boost::json;

Rates::Rates(const AdminCall& call) {
  if (!call.flag("rates")) return;
  sampler_ = Sampler::of(call.node).shared_from_this();
  end_s_ = call.number("samples_end", call.node.loop().wall_ms() / 1000);
  static constexpr const char* kNames[] = {"lengths", "msg_rates", "data_rates", "node_stats"};
  for (std::size_t i = 0; i < ranges_.size(); ++i) ranges_[i] = sample_range(call.args, kNames[i]);
}

json::object Rates::details(const Past& past, std::size_t column, std::int64_t value,
                            RangeOf which) const {
  const Track* track = past.track;
  json::object out{{"rate", track == nullptr ? 0.0 : rounded_rate(track->rate(column))}};
  const auto& range = ranges_[static_cast<std::size_t>(which)];
  if (!range) return out;
  // A counter that is 0 now has always been 0.
  const std::int64_t always = column < past.still.size() ? past.still[column]
                              : value == 0               ? 0
                                                         : kUnknownFigure;
  const auto samples = track != nullptr
                           ? track->samples(column, *range, end_s_)
                           : Track::Samples{end_s_ / range->step_s * range->step_s,
                                            std::vector<std::int64_t>(range->count(), always)};
  put_samples(out, samples, *range, sampler_->history().times(), past.since_s);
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
