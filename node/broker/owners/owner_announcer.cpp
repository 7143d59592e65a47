#include "node/broker/owners/owner_announcer.h"

#include <utility>

#include "base/feature_list.h"
#include "cluster/metadata/own.h"
#include "node/broker/broker.h"
#include "node/broker/owners/local_owners.h"

namespace warren::broker {

namespace {

constexpr std::size_t kClientIdsPerSlice = 64, kQueuesPerSlice = 16;
constexpr int kSlicesInFlight = 8;

}  // namespace

void OwnerAnnouncer::announce_all(std::uint64_t member) {
  const metadata::Catalogue& catalogue = broker_.catalogue();
  if (!catalogue.has_flag(Feature::connection_queues) && !catalogue.has_flag(Feature::mqtt)) return;
  // A member of an older release ends the session if it hears of a queue whose name it has itself.
  // It sends all its queues before it answers the greeting, so such conflicts are settled by then.
  const Stage first =
      catalogue.has_flag(Feature::local_owners) ? Stage::client_ids : Stage::greeting;
  passes_[member] = {.number = ++last_number_, .stage = first, .opens_session = true};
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
    const int window = pass.stage == Stage::greeting ? 1 : kSlicesInFlight;
    if (pass.stage == Stage::sent || pass.unanswered >= window) return;
    ++pass.unanswered;
    for (const std::string& command : next_slice(pass))
      broker_.pipes().tell_own_to(member, command, {});
    broker_.pipes().tell_own_to(
        member, end_of_slice(),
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
  if (pass.stage != Stage::queues) return slice;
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

/// The member acknowledges this command. Without the feature flag it may not know notices, but it
/// ignores the deletion of a queue that does not exist.
std::string OwnerAnnouncer::end_of_slice() {
  if (!broker_.catalogue().has_flag(Feature::mqtt))
    return metadata::encode_command(metadata::DeleteQueue{"", "", 0});
  return metadata::encode_command(
      metadata::ChangeClientState{.vhost = "", .expect = {{kClockNotice, clock_.now()}}});
}

void OwnerAnnouncer::answered(std::uint64_t member, std::uint64_t number, bool taken) {
  const auto at = passes_.find(member);
  if (at == passes_.end() || at->second.number != number) return;
  if (!taken) return void(passes_.erase(at));
  Pass& pass = at->second;
  --pass.unanswered;
  if (pass.stage == Stage::greeting) pass.stage = Stage::client_ids;
  if (pass.stage != Stage::sent || pass.unanswered > 0) return send_slices(member);
  const Pass ended = passes_.extract(at).mapped();
  if (ended.repeats) announce_queues(member);
  const metadata::Catalogue& catalogue = broker_.catalogue();
  if (ended.opens_session && catalogue.has_flag(Feature::local_owners)) {
    const metadata::ChangeClientState notice{.vhost = "", .expect = {{kAnnouncedNotice, 0}}};
    broker_.pipes().tell_own_to(member, metadata::encode_command(notice), {});
  }
  if (!ended.opens_session || catalogue.has_flag(Feature::local_owners) ||
      !catalogue.has_flag(Feature::mqtt))
    return;
  // The member has now given up its superseded queues. A third member of an older release may have
  // taken one of them in the place of this node's queue.
  for (const std::uint64_t other : broker_.pipes().heard())
    if (other != member) announce_queues(other);
}

}  // namespace warren::broker
