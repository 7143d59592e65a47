#include "tests/simulation/standby/cluster.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation::sites {
namespace {

const raft::Core& metadata_core(const App& app) {
  return *app.group().replica().core(server::kMetadataGroup);
}

void write_checkpoints_of(App& app) {
  app.group().replica().write_checkpoints([] {});
  app.want_turn();
}

}  // namespace

void run_after(App& app, Micros delay, std::function<void()> work) {
  app.loop().after_micros(delay, [&app, work = std::move(work)] {
    work();
    app.want_turn();
  });
}

void propose_on(App& app, std::vector<metadata::Command> commands, Proposed done) {
  const auto answer = [&app, done = std::move(done)](const std::vector<Result<void>>& results) {
    run_after(app, 0, [done, results] { done(results); });
  };
  app.broker().env().propose(std::move(commands), answer, {});
  app.want_turn();
}

std::uint64_t applied_metadata(const App& app) { return metadata_core(app).applied_index(); }

Cluster::Cluster(World& in, std::string called, int size) : Site(in, size, std::move(called)) {
  is_idle = true;
  write_checkpoints_at_random();
}

/// No queue gets enough entries here to write a checkpoint by itself.
void Cluster::write_checkpoints_at_random() {
  world.after(world.prng.between(1'000, 2'000'000), [this] { write_checkpoints_at_random(); });
  if (App* app = any_machine().app()) write_checkpoints_of(*app);
}

void Cluster::write_checkpoints() {
  for (App* app : apps()) write_checkpoints_of(*app);
}

void Cluster::install() {
  start_all();
  whole_nodes::Operator(*this).await("cluster-forms", [this] {
    const bool all_vote = is_up() && leader() != nullptr &&
                          leader()->group().config().voters.size() == machines().size();
    return all_vote ? "" : "some node has not joined";
  });
  metadata::PutCluster cluster;
  cluster.def.name = name;
  commit(cluster);
  metadata::PutVhost vhost;
  vhost.def.name = "/";
  commit(vhost);
}

void Cluster::start_all() {
  for (Machine* each : machines()) each->start();
}

void Cluster::stop_all() {
  for (Machine* each : machines()) each->kill(true);
}

void Cluster::isolate(const Machine& machine, Micros length) {
  world.trace("{} is cut off for {} ms", machine.host, length / 1000);
  network.isolate(machine.slot, static_cast<int>(machines().size()), length);
}

Result<void> Cluster::change(const Change& attempt) {
  using Outcome = std::optional<Result<void>>;
  auto outcome = std::make_shared<Outcome>();
  std::weak_ptr<const void> asked_app;
  whole_nodes::Operator(*this).await("liveness", [&]() -> std::string {
    if (const Outcome& got = *outcome; got.has_value()) {
      if (*got || (got->error().code != Errc::unavailable && got->error().code != Errc::timeout))
        return "";
      asked_app.reset();
    }
    if (App* app = asked_app.expired() ? any_machine().app() : nullptr) {
      asked_app = app->loop().life();
      outcome = std::make_shared<Outcome>();
      attempt(*app, [outcome](const Result<void>& result) { outcome->emplace(result); });
      app->want_turn();
    }
    return name + " does not change its metadata";
  });
  return outcome->value_or(Result<void>());
}

void Cluster::commit(const metadata::Command& command) {
  const auto changed = change([&command](App& app, lifecycle::Completion done) {
    app.broker().apply(command, std::move(done));
  });
  if (!changed) throw Violation{"liveness", name + " refuses a change: " + changed.error().text};
}

std::vector<App*> Cluster::apps() const {
  std::vector<App*> started;
  for (const Machine* each : machines())
    if (App* app = each->app()) started.push_back(app);
  return started;
}

App* Cluster::leader() const {
  App* latest = nullptr;
  for (App* app : apps())
    if (app->group().leads() &&
        (latest == nullptr || metadata_core(*app).term() > metadata_core(*latest).term()))
      latest = app;
  return latest;
}

const metadata::Catalogue& Cluster::catalogue() const {
  static const metadata::Catalogue kEmpty;
  const std::vector<App*> started = apps();
  if (started.empty()) return kEmpty;
  const auto applied = [](const App* app) { return applied_metadata(*app); };
  return std::ranges::max(started, {}, applied)->broker().catalogue();
}

bool Cluster::reaches(const Machine& from, const Machine& to) const {
  return from.app() != nullptr && to.app() != nullptr && (&from == &to || !is_cut(from, to));
}

Machine& Cluster::any_machine() const {
  const whole_nodes::Machines all = machines();
  return *all[world.prng.below(all.size())];
}

}  // namespace warren::simulation::sites
