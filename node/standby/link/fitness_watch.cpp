#include "node/standby/link/fitness_watch.h"

#include <algorithm>
#include <utility>

#include "node/standby/link/fitness.h"
#include "node/standby/link/peer_records.h"

namespace warren::standby {
namespace {

/// The sizes change all the time, so only a large change of them is worth a commit.
bool is_worth_recording(const json::object& recorded, const json::object& profile) {
  constexpr std::uint64_t kLeastBytes = 256 << 20;
  const auto names_differ = [&](const char* key) {
    return array_in(recorded, key) != array_in(profile, key);
  };
  const auto sizes_differ = [&](const char* key) {
    const std::uint64_t before = number_in(recorded, key), now = number_in(profile, key);
    return std::max(before, now) - std::min(before, now) > std::max(kLeastBytes, before / 8);
  };
  return recorded.empty() || names_differ("silent") || names_differ("plugins") ||
         names_differ("listeners") || names_differ("plugins_on_all_nodes") ||
         names_differ("listeners_on_all_nodes") || sizes_differ("stored_bytes") ||
         sizes_differ("free_bytes");
}

}  // namespace

void FitnessWatch::tick() {
  if (env_.steady_ms() < refresh_at_ || std::exchange(refreshing_, true)) return;
  env_.profile([this, alive = std::weak_ptr(alive_)](const Result<Body>& profile) {
    if (alive.expired()) return;
    refreshing_ = false;
    refresh_at_ = env_.steady_ms() + kRefreshMs;
    if (profile) own_ = profile->fields;
  });
}

void FitnessWatch::take_primary(const json::object& profile) {
  const json::object recorded = profile_of_primary(env_.catalogue());
  // A primary that is losing its nodes must not make the standby seem large enough.
  if (!array_in(profile, "silent").empty() && !recorded.empty() &&
      array_in(recorded, "silent").empty())
    return;
  primary_ = profile;
  if (!is_worth_recording(recorded, profile)) return;
  if (Commands commands = record_profile(env_.catalogue(), profile); !commands.empty())
    env_.propose(std::move(commands), [](const auto&) {});
}

json::object FitnessWatch::report(bool has_complete_copy, bool knows_lag) const {
  const metadata::Catalogue& catalogue = env_.catalogue();
  return fitness_report({catalogue.cluster().level, level_of_primary(catalogue), own_,
                         primary_.empty() ? profile_of_primary(catalogue) : primary_,
                         has_complete_copy, knows_lag,
                         !members_of(catalogue, catalogue.cluster().site.peer_id).empty()});
}

json::array FitnessWatch::warnings() const {
  if (env_.catalogue().cluster().site.role != metadata::SiteRole::standby) return {};
  const json::object all = report(true, true);
  json::array lines = array_in(all, "problems");
  for (const json::value& line : array_in(all, "unknown")) lines.push_back(line);
  return lines;
}

}  // namespace warren::standby
