// It follows node/control/repair/faulty_queues.cpp, and the manual's recipe for a failed queue.
#include "node/clients/topology.h"
#include "tests/simulation/combined/backup_taker.h"
#include "tests/simulation/combined/tools/tools.h"
#include "tests/simulation/whole_nodes/planned_fault.h"
#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::combined {
namespace {

class QueueRescuer final : public ApiUser {
 public:
  QueueRescuer(Scene& scene, QueueId queue)
      : ApiUser(scene, scene.history.queues[queue].name + "-rescuer"),
        id_(queue),
        backup_(scene.site, scene, queue, BackupTaker::Timing::on_request) {
    rest(20 * kSecond);
  }

 private:
  enum class Stage : std::uint8_t { serving, failed, saving, retrying, restoring };

  bool is_done() const override { return stage_ == Stage::serving; }

  void work() override {
    if (!backup_.is_done()) return;
    switch (stage_) {
      case Stage::serving: return fail();
      case Stage::failed: return save();
      case Stage::saving: return remove();
      case Stage::retrying: return retry();
      case Stage::restoring: return end_outage();
    }
  }

  const metadata::QueueDef* find(broker::Broker& broker) const {
    return broker.catalogue().find_queue("/", history_.queues[id_].name);
  }

  /// Runs `step` on each node, unless the stage has changed before a stalled node gets to it.
  void on_each_node(const std::function<void(whole_nodes::App&)>& step) {
    const Millis delay = world_.prng.between(0, 5 + 2 * scene_.plan.sync_time / 1'000);
    for (const Machine* machine : scene_.site.machines())
      if (whole_nodes::App* app = machine->app())
        app->loop().after(delay, [this, app, step, stage = stage_, outage = outage_] {
          if (stage != stage_ || outage != outage_ || app->core().is_stopping()) return;
          step(*app);
          app->want_turn();
        });
  }

  void fail() {
    const Machine* machine = line_.choose_node([this](auto& broker) { return find(broker); });
    if (!scene_.is_operable || machine == nullptr) return;
    world_.trace("{} fails its queue", name());
    scene_.hurry_clients();
    uid_ = find(machine->app()->broker())->uid;
    stage_ = Stage::failed;
    outage_ = history_.outages.size();
    history_.outages.push_back({id_, {world_.now()}});
    on_each_node([this](whole_nodes::App& app) {
      const auto* def = app.broker().catalogue().find_queue(uid_);
      if (def != nullptr && def->has_copy(app.group().self().value))
        app.broker().queues().faults().report(uid_, whole_nodes::kFaultByOperator);
    });
    rest(pick(world_.prng, {4, 12, 24}) * kSecond);
  }

  const Machine* node_that_sees_it_failed() const {
    if (!scene_.is_operable) return nullptr;
    return line_.choose_node([this](broker::Broker& broker) {
      const auto* def = find(broker);
      return def != nullptr && def->uid == uid_ && broker.queues().faults().is_out_of_service(uid_);
    });
  }

  void save() {
    const bool rescues = scene_.plan.plan_of(id_).failure == QueuePlan::Failure::rescued;
    stage_ = rescues && node_that_sees_it_failed() != nullptr ? Stage::saving : Stage::retrying;
    if (stage_ == Stage::saving) backup_.save();
  }

  void remove() {
    struct Held {
      explicit Held(const ApiCallRef& call) : api(call) {}
      ApiIdentity api;
      broker::Topology topology{api.caller};
    };
    stage_ = Stage::retrying;
    const Machine* machine = node_that_sees_it_failed();
    if (machine == nullptr) return;
    world_.trace("{} deletes its saved queue", name());
    const std::size_t request = history_.requests.size();
    history_.requests.push_back(
        {Request::Kind::delete_queue, id_, line_.next_connection(), world_.now()});
    history_.requests.back().is_rescue = true;
    line_.send(*machine, [this, request](const ApiCallRef& call) {
      const auto held = std::make_shared<Held>(call);
      held->topology.delete_queue(history_.queues[id_].name, {},
                                  [this, request, call, held](const Result<broker::Figure>& done) {
                                    if (!call->answer() || !done) return;
                                    history_.requests[request].succeeded_at = world_.now();
                                    must_restore_ = true;
                                  });
    });
  }

  void retry() {
    const auto has_fault = [this](const Machine& machine) {
      return machine.app() != nullptr &&
             machine.app()->broker().queues().faults().own().contains(uid_);
    };
    if (scene_.site.machines(has_fault).empty()) {
      stage_ = Stage::restoring;
      if (std::exchange(must_restore_, false)) backup_.restore();
      return;
    }
    if (must_restore_) return;  // The nodes drop their copies.
    on_each_node([this](whole_nodes::App& app) {
      broker::QueueFaults& faults = app.broker().queues().faults();
      const auto own = faults.own().find(uid_);
      if (own == faults.own().end() || own->second.is_retrying) return;
      if (const auto begun = faults.retry(uid_); !begun)
        throw Violation{"advice-works", "retry_queue fails: " + begun.error().text};
    });
  }

  void end_outage() {
    world_.trace("{} has its queue back", name());
    history_.outages[outage_].span.end = world_.now();
    stage_ = Stage::serving;
    rest(25 * kSecond);
  }

  const QueueId id_;
  BackupTaker backup_;
  Stage stage_{Stage::serving};
  metadata::QueueUid uid_{0};
  std::size_t outage_{0};
  bool must_restore_{false};
};

}  // namespace

std::unique_ptr<ApiUser> make_rescuer(Scene& scene, QueueId queue) {
  return std::make_unique<QueueRescuer>(scene, queue);
}

}  // namespace warren::simulation::combined
