#include "tests/simulation/queues/queue_forced_boots.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cluster/membership/duties.h"
#include "cluster/replica/takeover.h"

namespace warren::simulation {

void Queues::ForcedBoots::inject() {
  constexpr Micros kForceBootWait = 3'000'000;  // No frame of a lost host is on its way after this.
  if (std::ranges::any_of(all_.hosts_, [](const auto& host) { return host->away; })) return;
  // The queue in the journal has no other copy.
  const NodeId home(all_.catalogue_.find_queue(5)->home);
  Hosts survivors{all_.hosts_[static_cast<std::size_t>(slot_of(home))].get()};
  Host* const second = all_.hosts_[prng_.below(kHosts)].get();
  // One of two members is no majority that could replace the other's damaged store.
  const bool is_intact = !second->damaged && !second->disc.rotten();
  if (second != survivors.front() && prng_.chance(1, 3) && is_intact) survivors.push_back(second);
  if (!keeps_the_queues(survivors)) return;
  for (const auto& host : all_.hosts_) {
    if (std::ranges::count(survivors, host.get()) != 0) continue;
    all_.world_.trace("n{} is lost with the majority", host->id.value);
    host->stop(prng_.chance(1, 2));
    host->away = host->gone = true;
    absent_.insert(host->slot);
  }
  all_.world_.after(kForceBootWait, [this, survivors] { force(survivors); });
}

std::string Queues::ForcedBoots::pending() const {
  if (absent_.empty()) return "";
  return fmt::format("{} hosts have not joined again after a forced start", absent_.size());
}

/// The clients of this world need q7 and q9, so a survivor must have a copy, however incomplete.
bool Queues::ForcedBoots::keeps_the_queues(const Hosts& survivors) const {
  return std::ranges::all_of(std::array{QueueUid{7}, QueueUid{9}}, [&](QueueUid uid) {
    return std::ranges::any_of(survivors, [&](const Host* host) {
      const raft::Core* core = host->up() ? host->replica->core(uid) : nullptr;
      return core != nullptr && core->config().is_member(host->id) &&
             all_.catalogue_.find_queue(uid)->has_copy(host->id.value);
    });
  });
}

/// As MemberChanges::leave_behind.
void Queues::ForcedBoots::force(const Hosts& survivors) {
  ++forced_;
  if (survivors.size() == 1) take_over_alone(*survivors.front());
  std::vector<std::uint64_t> lost;
  for (const auto& host : all_.hosts_) {
    if (!host->gone) continue;
    host->forgotten = true;
    lost.push_back(host->id.value);
    all_.world_.after(prng_.between(500'000, 4'000'000), [this, &host] { join_again(*host); });
  }
  auto commands = membership::keep_other_copies(all_.catalogue_, lost);
  for (const std::uint64_t id : lost) commands.emplace_back(metadata::RemoveMember{id});
  all_.agreed(std::make_shared<const Change>(Change{0, 0, std::move(commands), {}}));
  for (Host* survivor : survivors) survivor->start();
}

/// As App::open_group. The host is restarted first, so that the oracle sees what its disc holds.
void Queues::ForcedBoots::take_over_alone(Host& survivor) {
  survivor.stop(false);
  survivor.start();
  for (const auto& [uid, truth] : all_.truths_) {
    if (truth->is_deleted() || survivor.replica->core(uid) == nullptr) continue;
    const std::uint64_t kept = all_.kept_by(survivor, uid);
    all_.world_.trace("n{} is forced, and has q{} up to {}", survivor.id.value, uid, kept);
    if (truth->recovered(kept))
      all_.fresh_.erase(all_.fresh_.lower_bound({uid, 0}), all_.fresh_.lower_bound({uid + 1, 0}));
    ++all_.recovered_;
  }
  survivor.stop(false);
  if (const auto taken = replica::take_over_all(survivor.disc, survivor.id); !taken)
    throw Violation{"forced-boot-starts", taken.error().text};
}

/// As MemberChanges::admit: a member has applied the join before the new node starts.
void Queues::ForcedBoots::join_again(Host& host) {
  constexpr Micros kRetryPause = 200'000;
  Host* const admitting = all_.host_with_majority();
  if (admitting == nullptr) {
    all_.world_.after(kRetryPause, [this, &host] { join_again(host); });
    return;
  }
  const std::uint64_t id = host.id.value + kHosts;
  const metadata::MemberDef member{id, fmt::format("{:016}", id), host.name(), false};
  all_.agreed(std::make_shared<const Change>(Change{0, 0, {metadata::PutMember{member, 0}}, {}}));
  all_.on(*admitting, [&] { admitting->learn(all_.list_.size()); });
  host.gone = host.forgotten = false;
  absent_.erase(host.slot);
  host.begin_anew();
}

}  // namespace warren::simulation
