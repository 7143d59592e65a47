// It stands in for server::Shovels and server::FederationLinks.
#include <algorithm>
#include <map>
#include <utility>

#include "node/federation/upstream.h"
#include "node/shovel/definition.h"
#include "node/shovel/tenure.h"
#include "tests/simulation/combined/tools/engine_run.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

/// The leader of the metadata runs the shovels and links of the catalogue.
class BridgeService final : public whole_nodes::AppService {
 public:
  BridgeService(whole_nodes::App& app, History& history) : app_(app), history_(history) {}

  void restart(const std::string& name) {
    app_.loop().defer([this, name] {
      if (const auto run = runs_.find(name); run != runs_.end()) run->second->restart();
    });
  }

 private:
  void start(std::function<void()> done) override {
    app_.loop().every(50, [this] { review(); });
    app_.loop().every(500, [this] {
      for (const auto& [name, run] : runs_) run->tick();
      if (!runs_.empty()) wake();
    });
    done();
  }

  shovel::Tenure::Lead lead() const {
    using enum shovel::Tenure::Lead;
    const raft::Core* core = app_.group().replica().core(replica::kMetadataGroup);
    if (core == nullptr || !core->effective() || app_.maintenance().draining() ||
        app_.client() == nullptr)
      return none;
    return core->vouched_for(app_.steady_ms()) ? confirmed : unconfirmed;
  }

  void review() {
    const metadata::Catalogue& catalogue = app_.broker().catalogue();
    if (!tenure_.update(lead(), app_.steady_ms(), catalogue.members().size() < 2)) {
      for (const auto& [name, run] : runs_) run->leave();
      return runs_.clear();
    }
    const auto parameters = catalogue.parameters();
    std::erase_if(runs_, [&parameters](const auto& run) {
      return std::ranges::count(parameters, run.first, &metadata::ParameterDef::name) == 0;
    });
    for (const metadata::ParameterDef& parameter : parameters) {
      if (runs_.contains(parameter.name)) continue;
      if (parameter.component == shovel::kComponent)
        runs_[parameter.name] = make_shovel_run(app_, parameter, [this] { wake(); });
      if (parameter.component == federation::kUpstreamComponent)
        runs_[parameter.name] = make_link_run(app_, parameter, history_, [this] { wake(); });
    }
  }

  void wake() {
    if (std::exchange(is_woken_, true)) return;
    app_.loop().defer([this] {
      is_woken_ = false;
      for (const auto& [name, run] : runs_) run->carry_bytes();
      app_.want_turn();
    });
  }

  whole_nodes::App& app_;
  History& history_;
  shovel::Tenure tenure_;
  bool is_woken_{false};
  std::map<std::string, std::unique_ptr<EngineRun>> runs_;
};

}  // namespace

std::unique_ptr<whole_nodes::AppService> make_bridge_service(whole_nodes::App& app,
                                                             History& history) {
  return std::make_unique<BridgeService>(app, history);
}

void restart_bridge(Site& site, const std::string& name) {
  for (const Machine* machine : site.machines())
    if (const whole_nodes::App* app = machine->app())
      if (auto* service = dynamic_cast<BridgeService*>(app->service())) service->restart(name);
}

}  // namespace warren::simulation::combined
