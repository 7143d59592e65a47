#include "tests/simulation/migration/two_brokers.h"

#include <memory>

namespace warren::simulation::sites {

/// It ends the sockets with its node. In the new cluster it also runs the migration, in the place
/// of server::MigrationService. Unlike that class, it lets a deposed leader go on, as after a
/// pause.
class TwoBrokers::Service final : public whole_nodes::AppService {
 public:
  Service(TwoBrokers& brokers, Cluster& site, App& app)
      : brokers_(brokers), site_(site), app_(app) {}
  ~Service() override {
    brokers_.old_port.note_stop(app_.machine());
    brokers_.new_port.note_stop(app_.machine());
    brokers_.history.note_disturbed(site_);
  }

  void start(std::function<void()> done) override {
    if (&site_ == &brokers_.new_site) app_.loop().every(50, [this] { run_migration(); });
    done();
  }
  migration::Driver* driver() const { return env_ ? &env_->driver() : nullptr; }

 private:
  void run_migration() {
    World& world = site_.world;
    if (app_.machine().app() != nullptr && app_.group().leads()) {
      ends_at_ = world.now() + world.prng.between(0, 2'000'000);
      if (!env_) {
        world.trace("{} begins to lead", app_.machine().host);
        env_ = std::make_unique<LeaderEnv>(app_, brokers_.new_port, brokers_.old_port,
                                           brokers_.history);
      }
    } else if (env_ && world.now() >= ends_at_) {
      world.trace("{} notices that it was deposed", app_.machine().host);
      env_.reset();
    }
    if (!env_) return;
    env_->loses_answers = brokers_.faults.answers && world.now() < brokers_.calm_at_;
    env_->driver().tick();
  }

  TwoBrokers& brokers_;
  Cluster& site_;
  App& app_;
  std::unique_ptr<LeaderEnv> env_;
  Micros ends_at_{0};  ///< a deposed leader runs until then
};

TwoBrokers::TwoBrokers(World& world, int old_nodes, int new_nodes, FaultMix mix)
    : faults(mix),
      old_site(world, "old", old_nodes),
      new_site(world, "new", new_nodes),
      world_(world) {
  for (Cluster* site : {&old_site, &new_site})
    site->make_service = [this, site](App& app) {
      return std::make_unique<Service>(*this, *site, app);
    };
}

TwoBrokers::~TwoBrokers() {
  new_site.stop_all();
  old_site.stop_all();
}

void TwoBrokers::install() {
  old_site.install();
  new_site.install();
  tick();
  strike();
}

migration::Driver* TwoBrokers::driver() const {
  const App* leader = new_site.leader();
  return leader == nullptr ? nullptr : static_cast<Service*>(leader->service())->driver();
}

void TwoBrokers::tick() {
  world_.after(50'000, [this] { tick(); });
  for (Cluster* site : {&old_site, &new_site}) {
    if (world_.now() >= calm_at_) site->start_all();
    for (const Machine* machine : site->machines())
      if (!site->reaches(site->machine(0), *machine)) history.note_disturbed(*site);
  }
}

void TwoBrokers::strike() {
  Prng& prng = world_.prng;
  world_.after(prng.between(1'000, 600'000), [this] { strike(); });
  if (world_.now() >= calm_at_) return;
  const std::uint64_t choice = prng.below(7);
  if (choice == 0 && faults.connections) {
    const bool silent = prng.chance(1, 4);
    world_.trace("connections to the old broker {}", silent ? "fall silent" : "are reset");
    old_port.break_some(silent);
  }
  if (choice >= 1 && choice <= 3 && faults.old_nodes) strike_node(old_site);
  if (choice >= 4 && faults.new_nodes) strike_node(new_site);
}

void TwoBrokers::strike_node(Cluster& site) {
  Prng& prng = world_.prng;
  Machine& machine =
      site.leader() != nullptr && prng.chance(1, 2) ? site.leader()->machine() : site.any_machine();
  const std::uint64_t choice = prng.below(4);
  if (choice == 0) return machine.kill(prng.chance(1, 3));
  if (choice != 1) return site.start_all();
  site.isolate(machine, prng.between(100'000, 3'000'000));
}

void TwoBrokers::restart_all() {
  old_site.write_checkpoints();
  new_site.write_checkpoints();
  world_.run(world_.now() + world_.prng.between(0, 50'000));
  new_site.stop_all();
  old_site.stop_all();
}

}  // namespace warren::simulation::sites
