#pragma once
// Tracks announcements that all other members must acknowledge before the caller continues. Pure.
// Owner: the pipes.

#include <algorithm>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "node/queues/pipe/host.h"

namespace warren::broker::pipe {

class PendingAnnouncements {
 public:
  /// Starts an announcement and returns its number. `done` is called when each of `members` has
  /// acknowledged it or, unless `strict` is set, has been given up on.
  std::uint64_t begin(std::vector<MemberId> members, bool strict, std::function<void()> done) {
    open_.emplace(++last_, Telling{std::move(members), strict, std::move(done)});
    return last_;
  }
  void heard(std::uint64_t number, MemberId member) {
    const auto found = open_.find(number);
    if (found == open_.end()) return;
    std::erase(found->second.missing, member);
    if (found->second.missing.empty()) open_.extract(found).mapped().done();
  }
  /// Stops waiting for the members for which `lost` returns true, except in strict announcements.
  void give_up(const std::function<bool(MemberId)>& lost) {
    std::vector<std::pair<std::uint64_t, MemberId>> given_up;
    for (const auto& [number, telling] : open_)
      for (const MemberId member : telling.missing)
        if (!telling.strict && lost(member)) given_up.emplace_back(number, member);
    for (const auto& [number, member] : given_up) heard(number, member);
  }

 private:
  struct Telling {
    std::vector<MemberId> missing;
    bool strict;
    std::function<void()> done;
  };
  std::map<std::uint64_t, Telling> open_;
  std::uint64_t last_{0};
};

}  // namespace warren::broker::pipe
