#include "cluster/membership/standing.h"

#include <array>
#include <bit>
#include <cstddef>

namespace warren::membership {

namespace {

using Abilities = std::uint32_t;

template <class... Each>
constexpr Abilities abilities(Each... each) {
  return ((1U << static_cast<unsigned>(each)) | ...);
}

struct StandingRule {
  Reason reason;
  Abilities takes_away;
  std::string_view name, text;
};

constexpr auto kStandingRules = [] {
  using enum Ability;
  constexpr Abilities kMetadata = abilities(vote_on_metadata, secure_metadata);
  constexpr Abilities kQueues = abilities(vote_on_queues, secure_queues, lead);
  constexpr Abilities kPromises = abilities(secure_metadata, secure_queues);
  constexpr Abilities kWork = abilities(take_copies, lead, serve_clients);
  constexpr Abilities kDisc = kMetadata | kQueues | kWork | abilities(write);
  constexpr Abilities kLife = kDisc | abilities(run, answer);
  constexpr Abilities kRest = kWork | abilities(stay, keep_vote);
  return std::to_array<StandingRule>({
      // A removed member still votes until its groups have let it go.
      {Reason::removed, abilities(take_copies, lead), "removed", "is not a member"},
      {Reason::long_absent, kLife, "long_absent", "has been down so long that it is replaced"},
      {Reason::down, kLife, "down", "is down"},
      {Reason::unlinked, kMetadata | kQueues, "unlinked", "is not connected"},
      {Reason::unheard, kPromises | abilities(answer, lead), "unheard", "has not answered yet"},
      {Reason::hung_disc, kDisc, "hung_disc", "has a disc that hangs"},
      {Reason::outdated, kQueues, "outdated", "runs on an older copy of its data"},
      // The leaders repair such a member and use its vote, but its disc may lose data again.
      {Reason::lost_entries, kPromises, "lost_entries", "lost entries that it had acknowledged"},
      {Reason::abstains_on_metadata, kMetadata, "abstains_on_metadata",
       "does not vote until the other nodes have checked its data"},
      {Reason::abstains_on_queues, kQueues, "abstains_on_queues",
       "does not vote for queues until the other nodes have checked its data"},
      // Both ends vote under a leader that reaches them, but they are no majority by themselves.
      {Reason::broken_link, kPromises, "broken_link", "is at one end of a broken link"},
      {Reason::stopping, kRest, "stopping", "is stopping"},
      {Reason::maintenance, kRest, "maintenance", "is in maintenance mode"},
      {Reason::slow, abilities(lead), "slow", "is much slower than its peers"},
      {Reason::cut, abilities(lead), "cut", "does not reach a member that others reach"},
      {Reason::alarm, abilities(lead), "alarm", "has a resource alarm"},
      {Reason::closed_copy, kQueues, "closed_copy", "has a damaged copy"},
      {Reason::failed_copy, abilities(take_copies, lead), "failed_copy",
       "has a copy that is out of service"},
      // The mark concerns one pair of nodes, so deciding_nodes() applies it to each queue.
      {Reason::out_of_sync, 0, "out_of_sync", "is not in sync yet"},
      {Reason::spare_witness, abilities(keep_vote), "spare_witness", "is a witness of one node"},
      {Reason::witness, abilities(take_copies, serve_clients), "witness", "is a witness"},
      {Reason::ram, abilities(keep_vote, take_copies), "ram", "is a RAM node"},
  });
}();

static_assert(
    [] {
      std::size_t row = 0;
      for (const StandingRule& rule : kStandingRules)
        if (static_cast<std::size_t>(rule.reason) != row++) return false;
      return kStandingRules.back().reason == Reason::ram;
    }(),
    "the table has one row for each reason, in the order of the reasons");

/// For each ability, the set of reasons that take it away.
constexpr auto kObstacles = [] {
  std::array<std::uint32_t, static_cast<std::size_t>(Ability::serve_clients) + 1> out{};
  for (std::size_t ability = 0; ability < out.size(); ++ability)
    for (const StandingRule& rule : kStandingRules)
      if ((rule.takes_away & (1U << ability)) != 0)
        out[ability] |= 1U << static_cast<unsigned>(rule.reason);
  return out;
}();

std::optional<Reason> most_serious(std::uint32_t reasons) {
  if (reasons == 0) return std::nullopt;
  return static_cast<Reason>(std::countr_zero(reasons));
}

}  // namespace

bool Standing::can(Ability ability) const { return !why_not(ability); }

std::optional<Reason> Standing::why_not(Ability ability) const {
  return most_serious(reasons_ & kObstacles[static_cast<std::size_t>(ability)]);
}

std::optional<Reason> Standing::main_reason() const {
  return most_serious(reasons_ &
                      ~(bit(Reason::spare_witness) | bit(Reason::witness) | bit(Reason::ram)));
}

std::string_view Standing::name() const {
  const auto reason = main_reason();
  return reason ? reason_name(*reason) : "good";
}

std::string_view reason_name(Reason reason) {
  return kStandingRules[static_cast<std::size_t>(reason)].name;
}

std::string_view reason_text(Reason reason) {
  return kStandingRules[static_cast<std::size_t>(reason)].text;
}

}  // namespace warren::membership
