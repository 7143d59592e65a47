#pragma once
// Gives this node's leaderships and votes to the other members before a stop or maintenance, so
// that they keep a majority without it.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/lifecycle/host.h"
#include "cluster/membership/operations.h"

namespace warren::lifecycle {

class VoteHandOver {
 public:
  /// As PeerStatus::tell_members.
  using TellMembers = std::function<void(Millis limit, std::function<void()> done)>;

  VoteHandOver(Host& host, TellMembers tell_members)
      : host_(host), env_(host.env()), tell_members_(std::move(tell_members)) {}

  /// Only an app that has finished its start can hand anything over.
  void set_app_started(bool started) { app_started_ = started; }
  /// Begins the hand-over before a stop. `done` runs when the others have the votes, at once when
  /// no other node stays, and after a few seconds otherwise. Only filling other nodes with the last
  /// or deciding copies of queues may take most of the stop's time.
  void start(std::function<void()> done);
  /// Notes in the state file that the others may go on without this node's vote. Errors: io.
  void about_to_rest(Completion done);
  /// Call on every tick. Removes that note when this node votes again.
  void tick();
  /// The time at which `ms` and that many syncs have passed; the syncs count only until `last`.
  Millis limit_of(Millis ms, int syncs, Millis last = INT64_MAX) const;

  /// The number of votes that this resting node still has to hand over, in the metadata group and
  /// in queue groups.
  std::size_t votes_to_give() const;
  /// The number of groups whose leadership or vote another node could still take over from this
  /// one. A drain waits for 0. Requires: the store is open.
  std::size_t groups_to_hand_over() const;

 private:
  void await_dead_letters(Millis until, std::function<void()> done);
  void await_next_leaders(Millis until, std::function<void()> done);
  std::size_t copies_to_fill() const;
  void hand_votes_over(Millis last, std::function<void()> done);
  void await_handed_over(Millis until, Millis last, std::function<void()> done);

  Host& host_;
  membership::OperationsEnv& env_;
  TellMembers tell_members_;
  bool app_started_{false};
  bool checks_vote_{false};
  Millis report_at_{0};  ///< of the next line about the copies that a stop waits for
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::lifecycle
