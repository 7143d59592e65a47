#include "node/http/metrics/metrics_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <iterator>

#include "base/text.h"

namespace warren::http {

std::string labels(std::initializer_list<Label> pairs) {
  const auto is_plain = [](unsigned char c) {
    return c >= ' ' && c < 0x80 && c != '\\' && c != '"';
  };
  std::string out;
  for (const auto& [name, value] : pairs) {
    if (!out.empty()) out.push_back(',');
    out += name;
    out += "=\"";
    for (std::string_view left = value; !left.empty();) {
      const auto plain =
          static_cast<std::size_t>(std::ranges::find_if_not(left, is_plain) - left.begin());
      out += left.substr(0, plain);
      left.remove_prefix(plain);
      if (left.empty()) break;
      const std::size_t length = utf8_length(left);
      const char c = left.front();
      if (length == 0)
        out += "\xEF\xBF\xBD";
      else if (c == '\\' || c == '"')
        out += {'\\', c};
      else if (c == '\n')
        out += "\\n";
      else
        out += left.substr(0, length);
      left.remove_prefix(std::max<std::size_t>(length, 1));
    }
    out.push_back('"');
  }
  return out;
}

void MetricsText::family(std::string_view name, Metric type, std::string_view help) {
  static constexpr std::string_view kTypes[] = {"counter", "gauge", "untyped", "histogram"};
  name_ = name;
  fmt::format_to(std::back_inserter(out_), "# TYPE {} {}\n# HELP {} {}\n", name,
                 kTypes[static_cast<std::size_t>(type)], name, help);
}

void MetricsText::series(std::string_view suffix, std::string_view labels, double value) {
  out_ += name_;
  line(out_, suffix, labels, value);
}

void MetricsText::durations(std::string_view labels, const Durations& times) {
  const std::string before = labels.empty() ? "" : std::string(labels) + ",";
  std::uint64_t below = 0;
  for (std::size_t i = 0; i <= Durations::kBoundsUs.size(); ++i) {
    below += times.count(i);
    const std::string bound =
        i == Durations::kBoundsUs.size()
            ? "+Inf"
            : fmt::format("{}", static_cast<double>(Durations::kBoundsUs[i]) / 1e6);
    series("_bucket", fmt::format("{}le=\"{}\"", before, bound), static_cast<double>(below));
  }
  series("_sum", labels, times.sum_s());
  series("_count", labels, static_cast<double>(below));
}

void MetricsText::line(std::string& out, std::string_view name, std::string_view labels,
                       double value) {
  out += name;
  if (!labels.empty()) {
    out.push_back('{');
    out += labels;
    out.push_back('}');
  }
  constexpr double kExact = 9007199254740992.0;  // whole numbers up to here are written as such
  out.push_back(' ');
  if (std::trunc(value) == value && std::abs(value) < kExact) {
    const fmt::format_int digits(static_cast<std::int64_t>(value));
    out.append(digits.data(), digits.size());
  } else {
    fmt::format_to(std::back_inserter(out), "{}", value);
  }
  out.push_back('\n');
}

void MetricsText::one(std::string_view name, Metric type, std::string_view help, double value,
                      std::string_view labels) {
  family(name, type, help);
  series(labels, value);
}

}  // namespace warren::http
