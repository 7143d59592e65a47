#pragma once
// What one object counted lately: its figures at each look, in two densities, and how fast they
// change. Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "node/stats/series.h"

namespace warren::server {

/// Stands for a figure that is not known. No figure is negative.
inline constexpr std::int64_t kUnknownFigure = -1;

/// A range of samples that somebody asks for: `age` seconds back, one each `step`.
struct SampleRange {
  std::int64_t age_s{0}, step_s{0};
  std::size_t count() const { return static_cast<std::size_t>(age_s / step_s) + 1; }
};

/// How long a density is kept: one sample each `step_s`, `keep_s` back.
struct Retention {
  std::int64_t step_s, keep_s;
};

/// Source: RabbitMQ's sample_retention_policies, `basic` and `global`.
inline constexpr Retention kBasicRetention[] = {{5, 605}, {60, 3660}};
inline constexpr Retention kGlobalRetention[] = {{5, 605}, {60, 3660}, {600, 29400}, {1800, 86400}};

/// Owner: the sampler.
class Track {
 public:
  Track(std::size_t columns, std::span<const Retention> kept);

  /// A look at the figures. `seconds` since the one before it; `wall_s` names the samples.
  void look(std::span<const std::int64_t> values, double seconds, std::int64_t wall_s);
  /// The same when it is known that nothing has changed; costs next to nothing after a while.
  void rest(std::int64_t wall_s);
  /// Forgets details older than this share of what is kept (memory is short), of the oldest first.
  void shorten(double share, std::int64_t wall_s);
  /// Nothing has changed for as long as details are kept.
  bool still() const;

  /// Change per second between the last two looks; 0 when one of them is unknown.
  double rate(std::size_t column) const { return rates_[column]; }
  std::int64_t value(std::size_t column) const { return values_[column]; }
  /// The newest first; `end_s` is the time of the newest. Those before the first look are unknown.
  struct Samples {
    std::int64_t end_s;
    std::vector<std::int64_t> values;
  };
  Samples samples(std::size_t column, SampleRange range, std::int64_t wall_s) const;
  std::size_t memory_bytes() const { return memory_bytes_; }

  std::uint64_t seen{0};  ///< the sampler's round that looked last

 private:
  void add_samples(std::int64_t wall_s);
  void measure();

  std::span<const Retention> kept_;
  std::vector<std::int64_t> values_;
  std::vector<float> rates_;
  std::vector<Series> series_;
  std::size_t memory_bytes_{0};
  bool looked_{false};
  bool rests_{false};  ///< all series have the values, and all rates are 0
};

/// What is known of the past of an object's figures.
struct Past {
  const Track* track{nullptr};
  std::vector<std::int64_t> still;  ///< without a track: the figures that it has had all the time
  std::int64_t since_s{0};          ///< nothing is known of the time before

  Past() = default;
  Past(const Track* track) : track(track) {}
};

}  // namespace warren::server
