#pragma once
// The seats of the shovels and federation links that publish into this node. The channels that
// follow each other in a seat continue one range of numbers, so a target remembers no more for them
// than for one.

#include <cstdint>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::broker {

class LinkSource;

struct LinkSeat {
  metadata::QueueUid id{0};  ///< stands for the link wherever a source queue has its uid
  std::uint64_t next_number{0};
  LinkSource* link{nullptr};  ///< null = the seat is free
};

class LinkSeats {
 public:
  LinkSeat take(LinkSource& link);
  /// The link has used the numbers below `next_number`.
  void vacate(metadata::QueueUid id, std::uint64_t next_number);
  /// Null unless the source is the seat of a link.
  LinkSource* link_in(metadata::QueueUid source) const;
  /// The refused messages that all links keep for the target.
  std::uint64_t owed_to(metadata::QueueUid target) const;

 private:
  std::vector<LinkSeat> seats_;
};

}  // namespace warren::broker
