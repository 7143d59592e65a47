#pragma once
// Adds queues with message groups to a world of the queues, with workers on every host.

#include <array>
#include <deque>

#include "tests/simulation/keys/key_worker.h"
#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

class Queues::Keys {
 public:
  /// Appends the declarations to `first`. Without `groups` the queues are plain, so runs must fail.
  Keys(Queues& all, std::uint64_t seed, bool groups, std::vector<metadata::Command>& first);

  static Millis grace_ms(std::uint64_t seed) {
    return Prng(mix(seed, 0x64ACE)).chance(1, 4) ? kShortGraceMs : kLongGraceMs;
  }
  QueueUid some_queue(std::uint64_t random) const { return kFirstUid + random % queues_.size(); }
  void connect(Host& host);
  void disconnect(const Host& host) { site_of(host).workers.clear(); }
  void leave_backlogs();
  /// Describes what has yet to happen, or returns "".
  std::string pending() const;
  void add_to(RunResult& result) const;

 private:
  static constexpr QueueUid kFirstUid = 60;
  /// No fault outlasts the long grace, so it excuses nothing.
  static constexpr Millis kShortGraceMs = 5'000, kLongGraceMs = 50'000;

  struct Site {
    std::vector<std::unique_ptr<KeyWorker>> workers;
    Micros troubled_from{0}, troubled_until{0};
  };

  Site& site_of(const Host& host) { return sites_[static_cast<std::size_t>(host.slot)]; }
  metadata::QueueDef add_queue(const char* name, std::uint32_t window, bool retries);
  void put_policy(std::uint32_t window);
  void work();
  void watch_grace();

  Queues& all_;
  Prng prng_;
  const Millis grace_ms_;
  std::deque<KeyedQueue> queues_;  ///< the last one gets its groups from a policy
  std::array<Site, kHosts> sites_;
};

}  // namespace warren::simulation
