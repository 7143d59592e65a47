#pragma once
// The text that Prometheus reads, format 0.0.4: families of series, each once and in one piece.
// Pure.

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/durations.h"

namespace warren::http {

enum class Metric : std::uint8_t { counter, gauge, untyped, histogram };

/// Appends ` name="value"` pairs with what the format wants escaped; values that are no UTF-8 are
/// mended.
using Label = std::pair<std::string_view, std::string_view>;
std::string labels(std::initializer_list<Label> pairs);

class MetricsText {
 public:
  explicit MetricsText(std::string& out) : out_(out) {}

  /// What follows belongs to this family. Requires: no other family between its series.
  void family(std::string_view name, Metric type, std::string_view help);
  void series(std::string_view labels, double value) { series("", labels, value); }
  /// With something behind the family's name: _bucket, _sum, _count.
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
