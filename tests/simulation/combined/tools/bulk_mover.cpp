// Runs the shipped steps of `move_messages`, in the place of server::QueueWork.
#include "node/control/messages/move_steps.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

class SimulatedMove final : public server::WorkShell,
                            public std::enable_shared_from_this<SimulatedMove> {
 public:
  SimulatedMove(const ApiCallRef& call, const std::shared_ptr<broker::Queue>& source,
                const std::string& target, server::MoveSteps::Done done)
      : call_(call),
        source_(source->def().uid),
        steps_(*this, source, {.target = target, .all = true}, std::move(done)) {}

  void go_on() override { run_after(0); }

 private:
  broker::Broker* running_broker() const override {
    return !life_.expired() && machine_.app() == &call_->app ? &call_->app.broker() : nullptr;
  }
  std::shared_ptr<const void> keep_alive() override { return shared_from_this(); }
  void defer(std::function<void()> work) override {
    if (running_broker() != nullptr) call_->later(0, std::move(work));
  }
  bool wait_for_it() override {
    run_after(2);
    return false;
  }
  bool time_is_over() const override { return call_->world.now() >= until_; }

  void run_after(Millis delay) {
    if (running_broker() != nullptr)
      call_->later(delay, [self = shared_from_this()] { self->run(); });
  }

  void run() {
    const auto source = call_->goes_on() ? call_->app.broker().queues().served(source_) : nullptr;
    if (!source || source->has_failed())
      call_->answer();
    else if (steps_.step(*source))
      go_on();
  }

  const ApiCallRef call_;
  const Machine& machine_{call_->app.machine()};
  const std::weak_ptr<const void> life_{call_->app.loop().life()};
  const Micros until_{call_->world.now() + 3 * kSecond};
  const metadata::QueueUid source_;
  server::MoveSteps steps_;
};

/// It repeats a move at once unless that has succeeded, or has found its target full.
class BulkMover final : public ApiUser {
 public:
  BulkMover(Scene& scene, const Queue& source, const Queue& target)
      : ApiUser(scene, source.name + "-mover"), source_(source), target_(target) {}

 private:
  void hurry() override {
    if (!line_.is_busy()) work();
  }

  void work() override {
    rest(0);
    const auto serves = [this](broker::Broker& broker) { return !!served_queue(broker, source_); };
    if (const Machine* leader = scene_.is_operable ? line_.choose_node(serves) : nullptr)
      line_.send(*leader, [this](const ApiCallRef& call) { begin(call); });
  }

  void begin(const ApiCallRef& call) {
    const auto source =
        std::dynamic_pointer_cast<broker::Queue>(served_queue(call->app.broker(), source_));
    if (!source) return void(call->answer());
    const auto done = [this, call](const Result<server::MoveProgress>& progress) {
      if (!call->answer()) return;
      world_.trace("{} has ended: {}", name(),
                   progress ? std::to_string(progress->moved) : progress.error().text);
      if (progress ? !progress->more : progress.error().code == Errc::conflict) rest(10 * kSecond);
    };
    std::make_shared<SimulatedMove>(call, source, target_.name, done)->go_on();
  }

  const Queue &source_, &target_;
};

}  // namespace

std::unique_ptr<ApiUser> make_bulk_mover(Scene& scene, const Queue& source, const Queue& target) {
  return std::make_unique<BulkMover>(scene, source, target);
}

}  // namespace warren::simulation::combined
