#pragma once
// Writes the Prometheus text format 0.0.4, in which each family appears once, with its series
// together. Pure.

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/durations.h"

namespace warren::http {

enum class Metric : std::uint8_t { counter, gauge, untyped, histogram };

/// Labels are written as `name="value"` pairs, escaped as the format requires. Invalid UTF-8 in a
/// value is replaced.
using Label = std::pair<std::string_view, std::string_view>;
std::string labels(std::initializer_list<Label> pairs);

class MetricsText {
 public:
  explicit MetricsText(std::string& out) : out_(out) {}

  /// Starts a family. Requires: all its series are written before the next family starts.
  void family(std::string_view name, Metric type, std::string_view help);
  void series(std::string_view labels, double value) { series("", labels, value); }
  /// Writes a series whose name has a suffix: _bucket, _sum or _count.
  void series(std::string_view suffix, std::string_view labels, double value);
  /// One histogram of a family that was begun before.
  void durations(std::string_view labels, const Durations& times);
  /// A line of a family that was begun before.
  static void line(std::string& out, std::string_view name, std::string_view labels, double value);
  /// A family of one series.
  void one(std::string_view name, Metric type, std::string_view help, double value,
           std::string_view labels = "");

 private:
  std::string& out_;
  std::string name_;
};

}  // namespace warren::http
