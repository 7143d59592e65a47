#include "node/standby/link/switchover.h"

#include <fmt/format.h>

#include <utility>

namespace warren::standby {

void Switchover::tick() {
  const Millis now = env_.steady_ms();
  const auto too_slow = [this](const char* what) {
    const std::string problem = follower_.problem();
    give_up(make_error(Errc::unavailable, problem.empty() ? what : problem));
  };
  if (step_ == Step::catching_up) {
    const Millis equal = follower_.queues().equal_until();
    if (equal != kNever && now - equal <= kCloseEnoughMs) return freeze();
    if (now >= options_.catch_up_until) too_slow("the standby has not caught up with the primary");
  } else if (step_ == Step::copying_rest && follower_.queues().equal_until() > quiet_at_ &&
             !follower_.lacks_places()) {
    hand_over();
  } else if (step_ < Step::handing_over && now - paused_at_ >= kPauseMaxMs) {
    too_slow("the last messages were not copied in time");
  }
}

void Switchover::freeze() {
  step_ = Step::freezing;
  paused_at_ = env_.steady_ms();
  primary_.ask("freeze", {}, [this, alive = std::weak_ptr(alive_)](const Result<Body>& answer) {
    if (alive.expired() || step_ != Step::freezing) return;
    if (!answer) return give_up(answer.error());
    if (const auto left = number_in(answer->fields, "transient"); left != 0 && !options_.force)
      return give_up(make_error(
          Errc::conflict,
          fmt::format(
              "the primary keeps {} messages only in memory, for example in queues that are "
              "not durable. Let consumers take them, or add --force to lose them",
              left)));
    step_ = Step::copying_rest;
    quiet_at_ = env_.steady_ms();
  });
}

void Switchover::hand_over() {
  if (const std::uint64_t left = follower_.queues().surplus(); left != 0 && !options_.force)
    return give_up(make_error(
        Errc::internal, fmt::format("the standby lacks {} messages after its last reads", left)));
  step_ = Step::handing_over;
  Body request{{{"addresses", to_json_array(options_.addresses)}, {"given", options_.given}}};
  primary_.ask("hand_over", std::move(request),
               [this, alive = std::weak_ptr(alive_)](const Result<Body>& answer) {
                 if (alive.expired()) return;
                 if (answer) return done_({});
                 const Error why = answer.error();
                 why.code == Errc::conflict ? give_up(why) : done_(why);
               });
}

void Switchover::give_up(const Error& why) {
  if (step_ != Step::catching_up) primary_.ask("thaw", {}, [](const Result<Body>&) {});
  step_ = Step::over;
  done_(why);
}

}  // namespace warren::standby
