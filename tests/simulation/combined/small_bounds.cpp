#include "tests/simulation/combined/small_bounds.h"

#include <algorithm>
#include <cstdlib>

#include "base/bound.h"
#include "base/crc32c.h"
#include "base/prng.h"

namespace warren::simulation::combined {
namespace {

SmallBounds* bounds_in_force = nullptr;

template <class Number>
void shrink_option(const char* name, Number& option, Number least) {
  option = Bound<Number>(name, option, least);
}

bool is_kept_by_request(const std::string& name) {
  const char* const kept = std::getenv("WARREN_SHIPPED_BOUNDS");
  return kept != nullptr && (',' + std::string(kept) + ',').find(',' + name + ',') != name.npos;
}

}  // namespace

SmallBounds::SmallBounds(std::uint64_t seed) : seed_(seed) {
  bounds_in_force = this;
  if (seed != 0) bound_chooser = &choose;
}

SmallBounds::~SmallBounds() {
  bound_chooser = nullptr;
  bounds_in_force = nullptr;
}

void SmallBounds::shrink(broker::QueueOptions& options) {
  shrink_option<std::size_t>("resident bodies", options.resident_bytes_max, 256);
  options.resident_bytes_min = std::min(options.resident_bytes_min, options.resident_bytes_max / 2);
  shrink_option<std::uint32_t>("read-ahead", options.read_ahead_entries, 1);
  shrink_option<std::size_t>("checkpoint", options.checkpoint_bytes, 1'024);
  shrink_option<std::uint32_t>("watermark", options.watermark_reserve, 4);
}

std::int64_t SmallBounds::choose(const char* name, std::int64_t shipped, std::int64_t least) {
  const auto [known, is_new] = bounds_in_force->known_.try_emplace(name);
  if (is_new) known->second = bounds_in_force->draw(name, shipped, least);
  return known->second;
}

/// The value depends only on the seed and the name, and not on the order in which bounds are read.
std::int64_t SmallBounds::draw(const std::string& name, std::int64_t shipped, std::int64_t least) {
  Prng prng(seed_ ^ crc32c(0, name));
  if (prng.chance(1, 3) || is_kept_by_request(name)) return shipped;
  const std::int64_t factor = prng.chance(2, 3) ? 1 : prng.between(2, 8);
  return shrunk_[name] = std::min(shipped, least * factor);
}

}  // namespace warren::simulation::combined
