#include "cluster/placement/placement.h"

#include <algorithm>

namespace warren::broker {

std::vector<std::uint64_t> fit_members(const std::vector<Place>& places, bool durable) {
  const auto rank = [](const Place& place) { return place.away ? 2 : place.in_maintenance ? 1 : 0; };
  std::vector<std::uint64_t> fit;
  int best = 3;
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

bool is_lopsided(const std::vector<LedQueue>& queues) {
  std::map<std::uint64_t, std::size_t> led;
  for (const LedQueue& queue : queues) ++led[queue.leader];
  return std::any_of(queues.begin(), queues.end(), [&](const LedQueue& queue) {
    const std::size_t most = led[queue.leader];
    return std::any_of(queue.fit.begin(), queue.fit.end(),
                       [&](std::uint64_t member) { return most > led[member] + 2 + most / 5; });
  });
}

std::vector<LeadMove> even_out(std::vector<LedQueue> queues) {
  std::map<std::uint64_t, std::size_t> led;
  std::map<metadata::QueueUid, std::uint64_t> before;
  for (const LedQueue& queue : queues) {
    ++led[queue.leader];
    before[queue.uid] = queue.leader;
  }
  // Each move makes the counts more even, so it ends.
  for (bool moved = true; std::exchange(moved, false);) {
    for (LedQueue& queue : queues) {
      const auto to = std::min_element(queue.fit.begin(), queue.fit.end(),
                                       [&](std::uint64_t a, std::uint64_t b) { return led[a] < led[b]; });
      if (to == queue.fit.end() || led[*to] + 2 > led[queue.leader]) continue;
      --led[queue.leader];
      ++led[queue.leader = *to];
      moved = true;
    }
  }
  std::vector<LeadMove> moves;
  for (const LedQueue& queue : queues)
    if (const std::uint64_t from = before[queue.uid]; from != queue.leader) moves.push_back({queue.uid, from, queue.leader});
  return moves;
}

}  // namespace warren::broker
