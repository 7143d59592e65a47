#include "node/broker/owners/owner_announcer.h"

#include <utility>

#include "base/bound.h"
#include "cluster/metadata/own.h"
#include "node/broker/broker.h"
#include "node/broker/owners/local_owners.h"

namespace warren::broker {

namespace {

constexpr Bound<std::size_t> kClientIdsPerSlice{"announced client ids", 64, 1};
constexpr Bound<std::size_t> kQueuesPerSlice{"announced queues", 16, 1};
constexpr Bound<int> kSlicesInFlight{"announcements under way", 8, 1};

}  // namespace

void OwnerAnnouncer::announce_all(std::uint64_t member) {
  passes_[member] = {.number = ++last_number_, .stage = Stage::client_ids, .opens_session = true};
  send_slices(member);
}

void OwnerAnnouncer::announce_queues(std::uint64_t member) {
  const auto [at, is_new] = passes_.try_emplace(member, Pass{.number = ++last_number_});
  if (is_new) return send_slices(member);
  if (at->second.stage >= Stage::queues) at->second.repeats = true;
}

void OwnerAnnouncer::send_slices(std::uint64_t member) {
  // A member that is out of reach answers at once, which ends the pass.
  for (auto at = passes_.find(member); at != passes_.end(); at = passes_.find(member)) {
    Pass& pass = at->second;
    if (pass.stage == Stage::sent || pass.unanswered >= kSlicesInFlight) return;
    ++pass.unanswered;
    for (const std::string& command : next_slice(pass))
      broker_.pipes().tell_own_to(member, command, {});
    // The member acknowledges this command, which ends the slice.
    const metadata::ChangeClientState end{.vhost = "", .expect = {{kClockNotice, clock_.now()}}};
    broker_.pipes().tell_own_to(
        member, metadata::encode_command(end),
        [this, member, number = pass.number](bool taken) { answered(member, number, taken); });
  }
}

std::vector<std::string> OwnerAnnouncer::next_slice(Pass& pass) {
  std::vector<std::string> slice;
  if (pass.stage == Stage::client_ids) {
    std::vector<metadata::ChangeClientState> notices;
    const ClientStateKeeper* keeper = broker_.clients().state_keeper();
    if (keeper != nullptr) notices = keeper->list_owners(pass.cursor, kClientIdsPerSlice);
    for (auto& notice : notices) slice.push_back(metadata::encode_command(std::move(notice)));
    if (!slice.empty()) return slice;
    pass.stage = Stage::queues;
    pass.cursor = 0;
  }
  const metadata::Catalogue& catalogue = broker_.catalogue();
  const auto some = metadata::NodeLocalQueues::some_of(catalogue, broker_.options().self,
                                                       pass.cursor, kQueuesPerSlice);
  for (const metadata::QueueUid uid : some.uids)
    for (const metadata::Command& command :
         metadata::NodeLocalQueues::commands_for(catalogue, *catalogue.find_queue(uid)))
      slice.push_back(metadata::encode_command(command));
  pass.cursor = some.last;
  if (some.is_end) pass.stage = Stage::sent;
  return slice;
}

void OwnerAnnouncer::answered(std::uint64_t member, std::uint64_t number, bool taken) {
  const auto at = passes_.find(member);
  if (at == passes_.end() || at->second.number != number) return;
  if (!taken) return void(passes_.erase(at));
  Pass& pass = at->second;
  --pass.unanswered;
  if (pass.stage != Stage::sent || pass.unanswered > 0) return send_slices(member);
  const Pass ended = passes_.extract(at).mapped();
  if (ended.repeats) announce_queues(member);
  if (!ended.opens_session) return;
  const metadata::ChangeClientState notice{.vhost = "", .expect = {{kAnnouncedNotice, 0}}};
  broker_.pipes().tell_own_to(member, metadata::encode_command(notice), {});
}

}  // namespace warren::broker
