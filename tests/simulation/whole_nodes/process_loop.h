#pragma once
// The processor of a simulated machine, and the event loops that run on it.

#include <deque>
#include <functional>
#include <memory>

#include "base/scheduler.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation::whole_nodes {

class Processor {
 public:
  explicit Processor(World& world) : world_(world) {}

  /// Runs `work` at once, or in order of arrival when the processor is next available.
  void run(std::function<void()> work);
  /// The processor runs only for the first `quota` of each 100 ms, like a throttled container.
  void throttle(Micros quota) { quota_ = quota; }
  /// The processor runs nothing for this long, like a virtual machine during a snapshot.
  void stall(Micros length) { stalled_until_ = world_.now() + length; }
  /// A turn that leaves work for another one has used up its slice, which takes this long.
  void set_full_turn(Micros length) { full_turn_ = length; }
  Micros full_turn() const { return full_turn_; }
  void heal() { quota_ = kPeriod; }

 private:
  static constexpr Micros kPeriod = 100'000;

  World& world_;
  Micros quota_{kPeriod}, stalled_until_{0}, full_turn_{0};
  std::deque<std::function<void()>> backlog_;
};

/// Work that is still pending when the loop is destroyed never runs.
class ProcessLoop final : public Scheduler {
 public:
  ProcessLoop(World& world, Processor& processor, std::function<void()> turn)
      : world_(world), processor_(processor), clock_(world), turn_(std::move(turn)) {}

  Millis steady_ms() const override { return clock_.steady_ms(); }
  Millis wall_ms() const override { return clock_.wall_ms(); }
  const Clock& exact_clock() const override { return clock_; }
  void defer(std::function<void()> work) override { after(0, std::move(work)); }
  void after(Millis delay, std::function<void()> work) override {
    after_micros(delay * 1000, std::move(work));
  }
  void after_micros(Micros delay, std::function<void()> work);
  void want_turn() override;
  void every(Millis period, const std::function<void()>& work);
  void shift_wall_clock(Millis by) { clock_.wall_offset += by; }
  /// Expires with this loop.
  std::weak_ptr<const void> life() const { return life_; }

 private:
  World& world_;
  Processor& processor_;
  SimClock clock_;
  std::function<void()> turn_;
  bool wants_turn_{false}, is_in_turn_{false};
  std::shared_ptr<const void> life_{std::make_shared<char>()};
};

}  // namespace warren::simulation::whole_nodes
