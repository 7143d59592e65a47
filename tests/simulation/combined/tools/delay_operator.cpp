// It follows node/control/messages/delayed_batches.cpp.
#include "node/queues/queue/delays/delayed_search.h"
#include "node/queues/queue/queue.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

class DelayOperator final : public ApiUser {
 public:
  DelayOperator(Scene& scene, const Flow& flow)
      : ApiUser(scene, flow.name + "-scheduler"), flow_(flow) {}

 private:
  using Action = broker::DelayedAction;

  struct Job {
    broker::DelayedSearch search;
    std::weak_ptr<broker::Queue> queue;
    Action action;
    std::optional<MessageId> chosen;
    std::optional<std::size_t> removal{};
  };

  bool is_done() const override { return has_released_all_; }

  std::shared_ptr<broker::Queue> queue_on(broker::Broker& broker) const {
    const auto* def = broker.catalogue().find_delay("/", flow_.exchange);
    return def == nullptr ? nullptr : broker.queues().queue(def->uid);
  }

  void work() override {
    rest(kSecond);
    if (const Machine* leader =
            line_.choose_node([this](auto& broker) { return queue_on(broker) != nullptr; }))
      line_.send(*leader, [this](const ApiCallRef& call) { begin(call); });
  }

  /// It acts on a message of its last listing, which may have become due meanwhile.
  void begin(const ApiCallRef& call) {
    broker::DelayedSearch::Request request{has_traffic() ? Action::list : Action::release};
    std::optional<MessageId> chosen;
    if (has_traffic() && !listed_.empty()) {
      chosen = pick(world_.prng, std::exchange(listed_, {}));
      request.action = pick(world_.prng, {Action::cancel, Action::release});
      request.ids = {history_.messages[*chosen].message_id};
    }
    request.show = [this](broker::DelayPlace, const broker::MessageView& message) {
      listed_.push_back(message_of(history_, message.body()));
    };
    const auto job = std::make_shared<Job>(
        Job{broker::DelayedSearch(request), queue_on(call->app.broker()), request.action, chosen});
    run_steps(call, [this, call, job] { return step(call, *job); });
  }

  bool step(const ApiCallRef& call, Job& job) {
    using Step = broker::DelayedSearch::Step;
    const auto queue = job.queue.lock();
    if (!queue || queue != queue_on(call->app.broker())) {
      call->answer();
      return false;
    }
    const Step result = job.search.step(*queue);
    if (result == Step::damaged)
      throw Violation{"body-is-intact", "a delayed message cannot be read"};
    if (job.search.outcome().handled != 0) record(job);
    if (result != Step::done) return true;
    const bool was_empty =
        !job.chosen && job.action == Action::release && job.search.outcome().total == 0;
    queue->ask_settled(
        [this, call, was_empty, removal = job.removal](const broker::Asked<bool>& settled) {
          if (!call->answer() || settled.error != broker::QueueError::none) return;
          if (removal) history_.removals[*removal].succeeded_at = world_.now();
          has_released_all_ = was_empty;
        });
    return false;
  }

  void record(Job& job) {
    if (job.action == Action::cancel && job.chosen && !job.removal) {
      world_.trace("{} cancels m{}", name(), *job.chosen);
      job.removal = history_.removals.size();
      history_.removals.push_back({.message = *job.chosen});
    }
    if (job.action != Action::release) return;
    for (MessageId id = 0; id < history_.messages.size(); ++id)
      if (Message& message = history_.messages[id]; job.chosen.value_or(id) == id)
        message.released_at = std::min(message.released_at, world_.now());
  }

  const Flow& flow_;
  std::vector<MessageId> listed_;
  bool has_released_all_{false};
};

}  // namespace

std::unique_ptr<ApiUser> make_delay_operator(Scene& scene, const Flow& flow) {
  return std::make_unique<DelayOperator>(scene, flow);
}

}  // namespace warren::simulation::combined
