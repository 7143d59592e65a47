#include "tests/simulation/standby/linked_cluster.h"

#include <memory>
#include <utility>

#include "tests/simulation/standby/link_env.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::sites {

LinkedCluster::LinkedCluster(World& in, std::string called, int size)
    : Cluster(in, std::move(called), size) {
  for (const Machine* each : machines()) hosts.push_back(each->host);
  make_service = [this](App& app) { return std::make_unique<LinkEnv>(*this, app); };
}

LinkedCluster::~LinkedCluster() { stop_all(); }

const metadata::SiteDef& LinkedCluster::role() {
  for (const Machine* each : machines())
    if (link_of(*each) != nullptr) note_role(*each->process->app());
  return role_;
}

void LinkedCluster::note_role(const App& app) {
  if (applied_metadata(app) <= role_index_) return;
  role_index_ = applied_metadata(app);
  const metadata::SiteDef& newer = app.broker().catalogue().cluster().site;
  if (newer.role != role_.role) world.trace("{} is {}", name, metadata::site_role_name(newer.role));
  role_ = newer;
}

std::vector<std::string> LinkedCluster::addresses() const {
  std::vector<std::string> all = hosts;
  for (std::string& address : all) address += ":26672";
  return all;
}

LinkEnv* LinkedCluster::link_of(const Machine& machine) {
  const App* app = machine.process ? machine.process->app() : nullptr;
  return app == nullptr ? nullptr : static_cast<LinkEnv*>(app->service());
}

LinkEnv* LinkedCluster::leading_link() const {
  const App* app = leader();
  return app == nullptr ? nullptr : link_of(app->machine());
}

}  // namespace warren::simulation::sites
