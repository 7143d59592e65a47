#include "node/queues/queue/once/link_seats.h"

#include <algorithm>

#include "node/queues/queue/once/link_source.h"

namespace warren::broker {

LinkSeat LinkSeats::take(LinkSource& link) {
  auto seat = std::ranges::find(seats_, nullptr, &LinkSeat::link);
  if (seat == seats_.end())
    seat = seats_.insert(seat, {link_source(seats_.size()), seats_.size() * kNumbersOfSeat});
  seat->link = &link;
  return *seat;
}

void LinkSeats::vacate(metadata::QueueUid id, std::uint64_t next_number) {
  seats_.at(id - kFirstLinkSource) = {id, next_number};
}

LinkSource* LinkSeats::link_in(metadata::QueueUid source) const {
  return is_link_source(source) ? seats_.at(source - kFirstLinkSource).link : nullptr;
}

std::uint64_t LinkSeats::owed_to(metadata::QueueUid target) const {
  std::uint64_t count = 0;
  for (const LinkSeat& seat : seats_)
    if (seat.link != nullptr) count += seat.link->lines().owed_to(target);
  return count;
}

}  // namespace warren::broker
