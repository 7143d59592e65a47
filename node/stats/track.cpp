#include "node/stats/track.h"

#include <algorithm>

namespace warren::server {

Track::Track(std::size_t columns, std::span<const Retention> kept)
    : kept_(kept), values_(columns), rates_(columns), series_(kept.size(), Series(columns)) {
  measure();
}

void Track::look(std::span<const std::int64_t> values, double seconds, std::int64_t wall_s) {
  for (std::size_t i = 0; i < values.size(); ++i) {
    const bool known = looked_ && values[i] != kUnknownFigure && values_[i] != kUnknownFigure;
    const std::int64_t change = known ? values[i] - values_[i] : 0;
    rates_[i] = seconds > 0 ? static_cast<float>(static_cast<double>(change) / seconds) : 0;
    values_[i] = values[i];
  }
  looked_ = true;
  rests_ = false;
  add_samples(wall_s);
}

void Track::rest(std::int64_t wall_s) {
  if (rests_) return;
  std::fill(rates_.begin(), rates_.end(), 0.F);
  add_samples(wall_s);
  // A series takes one sample a step, so the last values may have to wait for the next.
  rests_ = std::all_of(series_.begin(), series_.end(),
                       [this](const Series& one) { return one.ends_with(values_); });
}

void Track::add_samples(std::int64_t wall_s) {
  for (std::size_t i = 0; i < kept_.size(); ++i) {
    const Tick tick = wall_s / kept_[i].step_s;
    // The clock was set back. Without a reset, no sample would be recorded until the clock caught
    // up.
    if (tick < series_[i].last_tick() - 1) series_[i] = Series(values_.size());
    if (!series_[i].empty() && tick <= series_[i].last_tick()) continue;
    series_[i].add(tick, values_);
    series_[i].drop_before(tick - kept_[i].keep_s / kept_[i].step_s);
  }
  measure();
}

void Track::shorten(double share, std::int64_t wall_s) {
  for (std::size_t i = 0; i < kept_.size(); ++i)
    series_[i].drop_before(
        (wall_s - static_cast<std::int64_t>(static_cast<double>(kept_[i].keep_s) * share)) /
        kept_[i].step_s);
  measure();
}

bool Track::still() const {
  return rests_ &&
         std::all_of(series_.begin(), series_.end(), [](const Series& one) { return one.still(); });
}

Track::Samples Track::samples(std::size_t column, SampleRange range, std::int64_t wall_s) const {
  // Picks the finest series that reaches back far enough and has a sample for each step.
  std::size_t best = kept_.size() - 1;
  for (std::size_t i = 0; i < kept_.size(); ++i)
    if (kept_[i].keep_s >= range.age_s) {
      best = i;
      break;
    }
  const auto [step_s, keep_s] = kept_[best];
  Samples out{wall_s / range.step_s * range.step_s, {}};
  const Tick newest = out.end_s / step_s;
  const auto ticks = static_cast<std::size_t>(std::min(range.age_s, keep_s) / step_s) + 2;
  const auto kept = series_[best].read(column, newest, 1, ticks, kUnknownFigure);
  out.values.reserve(range.count());
  for (std::int64_t time_s = out.end_s; out.values.size() < range.count(); time_s -= range.step_s) {
    const auto back = static_cast<std::size_t>(newest - time_s / step_s);
    out.values.push_back(back < kept.size() ? kept[back] : kUnknownFigure);
  }
  return out;
}

void Track::measure() {
  memory_bytes_ = sizeof *this + values_.capacity() * (sizeof(std::int64_t) + sizeof(float));
  for (const auto& one : series_) memory_bytes_ += one.memory_bytes();
}

}  // namespace warren::server
