#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

class QueuePauser final : public ApiUser {
 public:
  QueuePauser(Scene& scene, QueueId queue)
      : ApiUser(scene, scene.history.queues[queue].name + "-pauser"), id_(queue) {
    rest(20 * kSecond);
  }

 private:
  bool is_done() const override { return !pause_; }

  /// A resumption follows each pause, also one without an answer, and is repeated until it
  /// succeeds.
  void work() override {
    const Machine* machine = line_.choose_node();
    if (machine == nullptr || (!pause_ && !has_traffic())) return;
    const bool pauses = !pause_;
    if (pauses) {
      pause_ = history_.pauses.size();
      history_.pauses.push_back({id_, {world_.now()}});
    } else {
      Span& certain = history_.pauses[*pause_].certain;
      certain.end = std::min(certain.end, world_.now());
    }
    world_.trace("{} {}", name(), pauses ? "pauses" : "resumes");
    line_.send(*machine, [this, pauses, index = *pause_](const ApiCallRef& call) {
      apply(call, pauses, index);
    });
  }

  void apply(const ApiCallRef& call, bool pauses, std::size_t index) {
    const auto done = [this, call, pauses, index](const Result<void>& result) {
      if (!call->answer()) return;
      rest(has_traffic() && result ? 15 * kSecond : kSecond);
      if (!result) return;
      Pause& pause = history_.pauses[index];
      (pauses ? pause.certain.begin : pause.possible.end) = world_.now();
      if (!pauses) pause_.reset();
    };
    broker::Broker& broker = call->app.broker();
    const auto* def = broker.catalogue().find_queue("/", history_.queues[id_].name);
    if (def == nullptr) return done(make_error(Errc::not_found, "no queue"));
    broker.apply(metadata::PauseQueue{def->uid, pauses}, done, requester_of(call));
  }

  const QueueId id_;
  std::optional<std::size_t> pause_;  ///< the index of the pause that has not been ended
};

}  // namespace

std::unique_ptr<ApiUser> make_pauser(Scene& scene, QueueId queue) {
  return std::make_unique<QueuePauser>(scene, queue);
}

}  // namespace warren::simulation::combined
