#include "tests/simulation/protocols/stream_history.h"

#include <iterator>

#include "tests/simulation/world/world.h"

namespace warren::simulation {

void StreamHistory::published(const std::string& publisher, const std::string& body,
                              bool wanted_by_filter) {
  std::size_t& count = published_[publisher];
  if (records_.try_emplace(body, Record{publisher, count, wanted_by_filter}).second) ++count;
}

void StreamHistory::read(std::uint64_t offset, const std::string& body) {
  const auto broken = [&](const char* invariant, const std::string& how) {
    return Violation{invariant, fmt::format("{} has {} at {}, {}", name, body, offset, how)};
  };
  const auto found = records_.find(body);
  if (found == records_.end()) throw broken("delivered-was-published", "which nobody has sent");
  Record& record = found->second;
  if (const std::string& first = bodies_.try_emplace(offset, body).first->second; first != body)
    throw broken("position-once", "where it had " + first);
  if (record.offset.value_or(offset) != offset)
    throw broken("stored-once", fmt::format("and at {}", record.offset.value_or(0)));
  record.offset = offset;
  auto& own = offsets_[record.publisher];
  const auto at = own.emplace(record.order, offset).first;
  if ((at != own.begin() && std::prev(at)->second > offset) ||
      (std::next(at) != own.end() && std::next(at)->second < offset))
    throw broken("fifo", "out of its publisher's order");
  check_for_gaps();
}

void StreamHistory::check_for_gaps() {
  for (auto at = bodies_.find(known_); at != bodies_.end() && at->first == known_; ++at, ++known_) {
    const Record& record = records_.at(at->second);
    if (record.order != stored_[record.publisher]++)
      throw Violation{"no-gap", fmt::format("{} has {} at {}, but lacks an earlier record of {}",
                                            name, at->second, at->first, record.publisher)};
  }
}

std::string StreamHistory::missing(const std::set<std::string>& bodies, bool filtered) const {
  for (const auto& [body, record] : records_)
    if (record.confirmed && (record.wanted_by_filter || !filtered) && !bodies.contains(body))
      return body;
  return "";
}

}  // namespace warren::simulation
