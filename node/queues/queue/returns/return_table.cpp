#include "node/queues/queue/returns/return_table.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace warren::broker {
namespace {

constexpr Position kReturnsPerPage = 1024;

Position return_page_of(Position p) { return p - p % kReturnsPerPage; }

/// The place of `p` in the page, or the nearest end of the page.
std::uint16_t place_in_return_page(Position page, Position p) {
  return static_cast<std::uint16_t>(std::clamp(p, page, page + kReturnsPerPage) - page);
}

bool has_only_counts(const codec::Returns& returns) {
  return returns.until == 0 && returns.before == 0 && returns.tenure == 0 &&
         returns.headers.empty() && !returns.route;
}

std::size_t memory_of_route(std::string_view route) {
  constexpr std::size_t kNodeBytes = 160;
  return kNodeBytes + route.size();
}

}  // namespace

ReturnTable::Stretch::Stretch(std::uint16_t from, std::uint16_t to, const codec::Returns& returns)
    : first(from),
      end(to),
      count(returns.count),
      blame(returns.blame),
      whole(has_only_counts(returns) ? nullptr : std::make_unique<const codec::Returns>(returns)) {}

bool ReturnTable::Stretch::has(const codec::Returns& returns) const {
  return whole ? *whole == returns
               : count == returns.count && blame == returns.blame && has_only_counts(returns);
}

std::optional<codec::Returns> ReturnTable::find(Position p) const {
  if (!all_) return std::nullopt;
  const auto page = all_->pages.find(return_page_of(p));
  if (page == all_->pages.end()) return std::nullopt;
  const std::uint16_t place = place_in_return_page(page->first, p);
  const auto at = std::ranges::upper_bound(page->second, place, {}, &Stretch::end);
  if (at == page->second.end() || at->first > place) return std::nullopt;
  return at->returns();
}

std::optional<codec::ReturnedRun> ReturnTable::next_from(Position from) const {
  if (!all_) return std::nullopt;
  for (auto page = all_->pages.lower_bound(return_page_of(from)); page != all_->pages.end();
       ++page) {
    const std::uint16_t place = place_in_return_page(page->first, from);
    const auto at = std::ranges::upper_bound(page->second, place, {}, &Stretch::end);
    if (at == page->second.end()) continue;
    const std::uint16_t first = std::max(place, at->first);
    return codec::ReturnedRun{page->first + first, at->returns(),
                              static_cast<std::uint64_t>(at->end - first)};
  }
  return std::nullopt;
}

codec::ReturnedMessages ReturnTable::runs_in(Range range) const {
  codec::ReturnedMessages runs;
  if (!all_ || range.first >= range.end) return runs;
  for (auto page = all_->pages.lower_bound(return_page_of(range.first));
       page != all_->pages.end() && page->first < range.end; ++page) {
    const std::uint16_t from = place_in_return_page(page->first, range.first);
    const std::uint16_t to = place_in_return_page(page->first, range.end);
    for (auto at = std::ranges::upper_bound(page->second, from, {}, &Stretch::end);
         at != page->second.end() && at->first < to; ++at) {
      const std::uint16_t first = std::max(from, at->first);
      runs.push_back({page->first + first, at->returns(),
                      static_cast<std::uint64_t>(std::min(to, at->end) - first)});
    }
  }
  return runs;
}

void ReturnTable::count_added(const Stretch& stretch) {
  ++all_->stretches;
  if (stretch.whole && stretch.whole->route)
    ++all_->routes.at(stretch.whole->route.bytes()).stretches;
}

void ReturnTable::count_removed(const Stretch& stretch) {
  --all_->stretches;
  if (stretch.whole && stretch.whole->route) release(stretch.whole->route.bytes());
}

void ReturnTable::release(std::string_view route) {
  const auto found = all_->routes.find(route);
  if (--found->second.stretches != 0) return;
  all_->route_bytes -= memory_of_route(route);
  all_->routes.erase(found);
}

/// Returns the first stretch behind the gap.
ReturnTable::Page::iterator ReturnTable::cut_out(Page& page, std::uint16_t first,
                                                 std::uint16_t end) {
  auto at = std::ranges::upper_bound(page, first, {}, &Stretch::end);
  if (at != page.end() && at->first < first) {
    const std::uint16_t former_end = std::exchange(at->end, first);
    all_->messages -= static_cast<std::uint64_t>(std::min(former_end, end) - first);
    if (former_end > end) {
      count_added(*at);
      return page.insert(std::next(at), Stretch(end, former_end, at->returns()));
    }
    ++at;
  }
  auto behind = at;
  for (; behind != page.end() && behind->end <= end; ++behind) {
    all_->messages -= static_cast<std::uint64_t>(behind->end - behind->first);
    count_removed(*behind);
  }
  if (behind != page.end() && behind->first < end)
    all_->messages -= static_cast<std::uint64_t>(end - std::exchange(behind->first, end));
  return page.erase(at, behind);
}

void ReturnTable::set_in_page(Page& page, std::uint16_t first, std::uint16_t end,
                              const codec::Returns& returns) {
  const auto behind = cut_out(page, first, end);
  all_->messages += static_cast<std::uint64_t>(end - first);
  const bool joins_next = behind != page.end() && behind->first == end && behind->has(returns);
  const bool joins_previous =
      behind != page.begin() && std::prev(behind)->end == first && std::prev(behind)->has(returns);
  if (joins_previous && joins_next) {
    std::prev(behind)->end = behind->end;
    count_removed(*behind);
    page.erase(behind);
    if (page.size() * 8 < page.capacity()) page.shrink_to_fit();
  } else if (joins_previous) {
    std::prev(behind)->end = end;
  } else if (joins_next) {
    behind->first = first;
  } else {
    count_added(*page.insert(behind, Stretch(first, end, returns)));
  }
}

void ReturnTable::set(Range range, const codec::Returns& returns, MemoryAccount* account) {
  if (range.first >= range.end) return;
  if (!all_) all_ = std::make_unique<All>();
  if (!returns.route) return set_in_pages(range, returns);
  const auto [known, is_new] =
      all_->routes.try_emplace(returns.route.bytes(), Route{returns.route});
  Route& route = known->second;
  if (is_new) all_->route_bytes += memory_of_route(known->first);
  if (is_new && account != nullptr) route.charge.set(*account, memory_of_route(known->first));
  codec::Returns sharing = returns;
  sharing.route = route.shared;
  ++route.stretches;  // The range may replace the last stretch that has the route.
  set_in_pages(range, sharing);
  release(sharing.route.bytes());
}

void ReturnTable::set_in_pages(Range range, const codec::Returns& returns) {
  for (Position page = return_page_of(range.first); page < range.end; page += kReturnsPerPage)
    set_in_page(all_->pages[page], place_in_return_page(page, range.first),
                place_in_return_page(page, range.end), returns);
}

void ReturnTable::erase(Range range) {
  if (!all_ || range.first >= range.end) return;
  auto at = all_->pages.lower_bound(return_page_of(range.first));
  while (at != all_->pages.end() && at->first < range.end) {
    Page& page = at->second;
    cut_out(page, place_in_return_page(at->first, range.first),
            place_in_return_page(at->first, range.end));
    if (page.size() * 8 < page.capacity()) page.shrink_to_fit();
    at = page.empty() ? all_->pages.erase(at) : std::next(at);
  }
  if (all_->pages.empty()) all_.reset();
}

void ReturnTable::erase_equal(Range range, const codec::Returns& returns) {
  for (const codec::ReturnedRun& run : runs_in(range))
    if (run.returns == returns) erase(run.range());
}

std::size_t ReturnTable::memory_bytes() const {
  constexpr std::size_t kPageBytes = 96;
  return all_ ? sizeof(All) + all_->pages.size() * kPageBytes + all_->stretches * sizeof(Stretch) +
                    all_->route_bytes
              : 0;
}

}  // namespace warren::broker
