#include "node/stats/counter_sums.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cstdint>
#include <string_view>
#include <utility>

#include "base/plumbing/json_reader.h"

namespace warren::server {

namespace json = boost::json;

namespace {

bool has_sample(const json::object& point) { return value_in(point, "sample").is_number(); }

/// Adds up samples with the same time. A sample that only one side has is a gap in the other.
json::array sum_samples(const json::array& a, const json::array& b) {
  json::array out;
  for (std::size_t i = 0; i < std::max(a.size(), b.size()); ++i) {
    const auto* one = i < a.size() ? a[i].if_object() : nullptr;
    const auto* other = i < b.size() ? b[i].if_object() : nullptr;
    if (one == nullptr && other == nullptr) continue;
    json::object sum = one == nullptr ? *other : *one;
    if (one != nullptr && other != nullptr &&
        number_in(*one, "timestamp") == number_in(*other, "timestamp")) {
      const bool known = has_sample(*one) && has_sample(*other);
      sum["sample"] = known ? json::value(number_in(*one, "sample") + number_in(*other, "sample"))
                            : json::value();
    }
    out.push_back(std::move(sum));
  }
  return out;
}

}  // namespace

void add_counters(json::object& sums, const json::object& more) {
  for (const auto& [name, value] : more) {
    json::value& sum = sums[name];
    if (const auto* details = value.if_object()) {
      if (!sum.is_object()) sum = json::object{};
      add_counters(sum.get_object(), *details);
    } else if (const auto* samples = value.if_array()) {
      sum = sum.is_array() ? json::value(sum_samples(sum.get_array(), *samples)) : value;
    } else if (value.is_double()) {
      sum = value.get_double() + (sum.is_double() ? sum.get_double() : 0.0);
    } else if (value.is_number()) {
      sum = number_in(sums, name) + number_in(more, name);
    }
    if (sums[name].is_null()) sums.erase(name);
  }
}

void blank_samples(json::object& counters) {
  for (auto& counter : counters) {
    auto* details = counter.value().if_object();
    if (details == nullptr) continue;
    details->erase("avg");
    details->erase("avg_rate");
    if (auto* samples = details->if_contains("samples"); samples != nullptr && samples->is_array())
      for (auto& sample : samples->get_array())
        if (sample.is_object()) sample.get_object()["sample"] = nullptr;
  }
}

}  // namespace warren::server
