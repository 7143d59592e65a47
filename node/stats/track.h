#pragma once
// The recent history of one object's figures, kept at several resolutions, and their rates of
// change. Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "node/stats/series.h"

namespace warren::server {

/// Stands for a figure that is not known. No figure is negative.
inline constexpr std::int64_t kUnknownFigure = -1;

/// A requested range of samples: one every `step_s` seconds, going back `age_s` seconds.
struct SampleRange {
  std::int64_t age_s{0}, step_s{0};
  std::size_t count() const { return static_cast<std::size_t>(age_s / step_s) + 1; }
};

/// One resolution of a history: a sample every `step_s` seconds, kept for `keep_s` seconds.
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

  /// Records a sample. `seconds` is the time since the previous sample, and `wall_s` is its
  /// timestamp.
  void look(std::span<const std::int64_t> values, double seconds, std::int64_t wall_s);
  /// Records that the figures are unchanged. This costs almost nothing once the object has been
  /// idle for a while.
  void rest(std::int64_t wall_s);
  /// Keeps only the newest fraction `share` of the usual history, to save memory.
  void shorten(double share, std::int64_t wall_s);
  /// Whether nothing has changed within the retained history.
  bool still() const;

  /// Change per second between the last two samples; 0 when one of them is unknown.
  double rate(std::size_t column) const { return rates_[column]; }
  std::int64_t value(std::size_t column) const { return values_[column]; }
  /// Values are newest first, and `end_s` is the time of the newest. Values before the first sample
  /// are unknown.
  struct Samples {
    std::int64_t end_s;
    std::vector<std::int64_t> values;
  };
  Samples samples(std::size_t column, SampleRange range, std::int64_t wall_s) const;
  std::size_t memory_bytes() const { return memory_bytes_; }

  std::uint64_t seen{0};  ///< the last sampler round that visited this track

 private:
  void add_samples(std::int64_t wall_s);
  void measure();

  std::span<const Retention> kept_;
  std::vector<std::int64_t> values_;
  std::vector<float> rates_;
  std::vector<Series> series_;
  std::size_t memory_bytes_{0};
  bool looked_{false};
  bool rests_{false};  ///< all series end with the current values, and all rates are 0
};

/// The known history of an object's figures.
struct Past {
  const Track* track{nullptr};
  std::vector<std::int64_t> still;  ///< without a track: the figures, which have never changed
  std::int64_t since_s{0};          ///< nothing is known of the time before

  Past() = default;
  Past(const Track* track) : track(track) {}
};

}  // namespace warren::server
