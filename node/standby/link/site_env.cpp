#include "node/standby/link/site_env.h"

#include <utility>

#include "node/broker/definitions/shovel_place.h"

namespace warren::standby {

metadata::Command site_command(metadata::SiteDef site) {
  metadata::PutCluster put;
  put.def.site = std::move(site);
  return put;
}

void change_site(SiteEnv& env, metadata::SiteDef site, Done done) {
  ++site.revision;
  // A switchover has copied all messages. It keeps its peer, and has no need to fence it.
  const bool is_unplanned = env.catalogue().cluster().site.role == metadata::SiteRole::standby &&
                            !site.passive() && (site.fencing || site.peer_id.empty());
  std::vector<metadata::Command> commands;
  if (is_unplanned) commands = broker::rewind_shovel_places(env.catalogue());
  commands.push_back(site_command(std::move(site)));
  env.propose(std::move(commands), [done = std::move(done)](std::vector<Result<void>> results) {
    done(std::move(results.back()));
  });
}

}  // namespace warren::standby
