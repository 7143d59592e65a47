#include "node/standby/link/site_env.h"

#include <utility>

namespace warren::standby {

metadata::Command site_command(metadata::SiteDef site) {
  metadata::PutCluster put;
  put.def.site = std::move(site);
  return put;
}

void change_site(SiteEnv& env, metadata::SiteDef site, Done done) {
  ++site.revision;
  env.propose({site_command(std::move(site))},
              [done = std::move(done)](std::vector<Result<void>> results) {
                done(std::move(results.front()));
              });
}

}  // namespace warren::standby
