#include "cluster/placement/placement.h"

#include <algorithm>
#include <tuple>

namespace warren::broker {

std::vector<std::uint64_t> fit_members(const std::vector<Place>& places, bool durable) {
  const auto rank = [](const Place& place) {
    return std::tuple(place.away ? 2 : place.in_maintenance ? 1 : 0, place.is_short, place.is_busy);
  };
  std::vector<std::uint64_t> fit;
  std::tuple best(3, false, false);
  for (const Place& place : places) {
    if ((place.ram && durable) || rank(place) > best) continue;
    if (rank(place) < best) fit.clear();
    best = rank(place);
    fit.push_back(place.id);
  }
  return fit;
}

std::uint64_t place_queue(std::string_view locator, std::uint64_t self, const std::vector<std::uint64_t>& fit,
                          const std::map<std::uint64_t, std::size_t>& queues, std::uint64_t pick) {
  if (fit.empty()) return self;
  const bool here = std::find(fit.begin(), fit.end(), self) != fit.end();
  if (locator == "min-masters" || locator == "balanced" || locator == "least-leaders") {
    const auto count = [&](std::uint64_t member) {
      const auto found = queues.find(member);
      return found == queues.end() ? 0 : found->second;
    };
    return *std::min_element(fit.begin(), fit.end(), [&](auto a, auto b) { return count(a) < count(b); });
  }
  if (locator == "random" || !here) return fit[pick % fit.size()];
  return self;
}

}  // namespace warren::broker
