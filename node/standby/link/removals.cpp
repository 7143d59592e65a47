#include "node/standby/link/removals.h"

#include <algorithm>
#include <utility>

namespace warren::standby {

Removals take_removals(broker::ContentsSlice& slice) {
  Removals removals;
  removals.window = std::exchange(slice.window, {});
  removals.live = std::exchange(slice.live, {});
  removals.source_first = std::exchange(slice.source_first, 1);
  const auto of_new_messages = std::ranges::find_if(
      slice.returned, [&](const auto& one) { return one.position >= slice.from; });
  removals.returned.assign(slice.returned.begin(), of_new_messages);
  slice.returned.erase(slice.returned.begin(), of_new_messages);
  removals.routes = slice.routes.take_below(slice.from);
  // The messages of this slice and of later ones are not affected by these removals.
  if (!slice.stream) removals.source_first = std::min(removals.source_first, slice.from);
  return removals;
}

void put_removals(const Removals& removals, broker::ContentsSlice& slice) {
  slice.window = removals.window;
  slice.live = removals.live;
  slice.source_first = removals.source_first;
  slice.returned.insert(slice.returned.begin(), removals.returned.begin(), removals.returned.end());
  slice.routes.prepend(removals.routes);
}

broker::ContentsSlice empty_slice(std::uint64_t next) {
  broker::ContentsSlice slice;
  slice.from = slice.next = slice.source_end = next;
  return slice;
}

}  // namespace warren::standby
