#include "tests/simulation/queues/queue_forced_boots.h"

#include <algorithm>
#include <array>
#include <utility>

namespace warren::simulation {

void Queues::ForcedBoots::inject() {
  constexpr Micros kOperatorsDelay = 500'000;
  const raft::Config* metadata = all_.settled_members(replica::kMetadataGroup);
  if (metadata == nullptr || std::ssize(metadata->voters) != kHosts ||
      std::ranges::any_of(all_.hosts_, [](const auto& host) { return host->away; }))
    return;
  // That queue has no other copy.
  Hosts survivors{all_.host_of(NodeId(all_.catalogue_.find_queue(5)->replicas.front()))};
  Host* const second = all_.hosts_[prng_.below(kHosts)].get();
  if (second != survivors.front() && prng_.chance(1, 3)) survivors.push_back(second);
  if (!std::ranges::all_of(survivors, std::bind_front(&ForcedBoots::is_fit, this)) ||
      !keeps_the_queues(survivors))
    return;
  is_forcing_ = true;
  all_.site_.heal();
  for (const auto& host : all_.hosts_) {
    if (std::ranges::count(survivors, host.get()) != 0) continue;
    all_.world_.trace("n{} is lost with the majority", host->id.value);
    host->stop(prng_.chance(1, 2));
    host->away = host->gone = true;
    ++absent_;
  }
  all_.world_.after(kOperatorsDelay, [this, survivors] { force(survivors); });
}

std::string Queues::ForcedBoots::pending() const {
  return absent_ == 0 ? "" : fmt::format("{} hosts have not joined after a forced start", absent_);
}

/// The checkers cannot follow a catalogue that goes back in time. A cluster of one or two has no
/// majority that could replace a damaged store.
bool Queues::ForcedBoots::is_fit(const Host* survivor) const {
  if (!survivor->awake() || survivor->stopping || survivor->disc.rotten()) return false;
  const raft::Core& metadata = *survivor->replica->core(replica::kMetadataGroup);
  return std::min(metadata.commit_index(), metadata.durable_index()) >= all_.catalogue_index_;
}

/// The clients of this world need their queues, so a survivor must have a copy, however incomplete.
bool Queues::ForcedBoots::keeps_the_queues(const Hosts& survivors) const {
  return std::ranges::all_of(std::array<QueueUid, 3>{5, 7, 9}, [&](QueueUid uid) {
    return std::ranges::any_of(survivors, [&](const Host* host) {
      const raft::Core* core = host->replica->core(uid);
      return core != nullptr && core->config().is_member(host->id) &&
             all_.catalogue_.find_queue(uid)->has_copy(host->id.value);
    });
  });
}

void Queues::ForcedBoots::force(const Hosts& survivors) {
  ++forced_;
  Host& forced = *survivors.front();
  if (survivors.size() == 1) expect_losses(forced);
  forced.stop(false);
  forced.machine.state_file.force_boot = true;
  await_survivors(survivors);
}

/// A lone survivor's start makes it the only member of all its Raft groups.
void Queues::ForcedBoots::expect_losses(Host& survivor) {
  for (const auto& [uid, truth] : all_.truths_) {
    if (truth->is_deleted() || survivor.replica->core(uid) == nullptr) continue;
    const std::uint64_t kept = all_.kept_by(survivor, uid, true);
    all_.world_.trace("n{} is forced, and has q{} up to {}", survivor.id.value, uid, kept);
    all_.go_on_from(uid, kept);
  }
}

void Queues::ForcedBoots::await_survivors(const Hosts& survivors) {
  // An earlier fault may have planned a cut, and a survivor that does not answer would be removed.
  all_.network_.heal();
  for (Host* survivor : survivors)
    if (!survivor->machine.process) survivor->start();
  const auto is_done = [&](const Host* host) {
    return host->up() && !host->machine.state_file.taking_over &&
           host->machine.state_file.members.size() == survivors.size();
  };
  if (!std::ranges::all_of(survivors, is_done))
    return all_.world_.after(100'000, [this, hosts = Hosts(survivors)] { await_survivors(hosts); });
  is_forcing_ = false;
  for (const auto& host : all_.hosts_)
    if (host->gone)
      all_.world_.after(prng_.between(500'000, 4'000'000), [this, &host] { replace(*host); });
}

/// A majority of empty hosts would found a second cluster while the survivors are silent.
void Queues::ForcedBoots::replace(Host& lost) {
  const auto is_empty = [](const auto& host) {
    return !host->gone && !host->machine.state_file.founded();
  };
  if (std::ranges::count_if(all_.hosts_, is_empty) >= kHosts / 2)
    return all_.world_.after(100'000, [this, &lost] { replace(lost); });
  --absent_;
  lost.begin_anew();
}

}  // namespace warren::simulation
