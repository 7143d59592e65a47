#include <utility>

#include "tests/simulation/combined/clients/amqp_client.h"
#include "tests/simulation/combined/clients/bindings.h"
#include "tests/simulation/combined/clients/roles.h"
#include "tests/simulation/combined/queue_versions.h"

namespace warren::simulation::combined {
namespace {

/// It keeps some deliveries, and rejects them just before it leaves, so that the end of its queue
/// must wait for dead letters.
class Tenant final : public AmqpClient {
 public:
  Tenant(Scene& scene, QueueId queue)
      : AmqpClient(scene, scene.history.queues[queue].name + "-tenant"),
        queue_id_(queue),
        queue_(history_.queues[queue]),
        flow_(scene.plan.flow_of(queue)),
        bindings_(bindings_of(flow_, scene.plan.plan_of(queue))) {}

 private:
  enum class Step : std::uint8_t { declare, bind, subscribe, leave };
  static constexpr std::string_view kTag = "tenant";

  bool is_done() const override { return machine() == nullptr; }
  bool wants_connection() const override { return scene_.phase == Phase::traffic; }
  Tenure& tenure() { return history_.tenures[tenure_]; }

  void on_open() override {
    kept_.clear();
    is_channel_closing_ = false;
    go_on(Step::declare, 0);
  }

  void go_on(Step step, Micros longest_pause) {
    step_ = step;
    next_at_ = world_.now() + world_.prng.between(0, longest_pause);
  }

  void work() override {
    if (world_.now() < next_at_) return;
    switch (step_) {
      case Step::declare: return declare();
      case Step::bind: return bind();
      case Step::subscribe: return subscribe();
      case Step::leave: return leave();
    }
  }

  void declare() {
    world_.trace("{} declares its queue", name());
    tenure_ = history_.tenures.size();
    history_.tenures.push_back(
        {queue_id_, connection_id_, std::exchange(has_answer_, false), world_.now()});
    const std::string arguments = queue_arguments(scene_.plan, queue_id_).encode();
    amqp::QueueDeclare method;
    method.queue = queue_.name;
    method.durable = queue_.type != Queue::Type::non_durable;
    method.exclusive = queue_.lifetime == Queue::Lifetime::exclusive;
    method.auto_delete = !method.exclusive;
    method.arguments.pairs = arguments;
    amqp_->call<amqp::QueueDeclareOk>(method, [](const auto&) {});
    bound_ = 0;
    go_on(Step::bind, 0);
  }

  void bind() {
    if (bound_ == bindings_.size()) {
      tenure().bound_at = world_.now();
      return go_on(Step::subscribe, pick<Micros>(world_.prng, {0, 2 * kSecond}));
    }
    const Binding& binding = bindings_[bound_++];
    amqp::QueueBind method;
    method.queue = queue_.name;
    method.exchange = flow_.exchange;
    method.routing_key = binding.routing_key;
    method.arguments.pairs = binding.arguments;
    amqp_->call<amqp::QueueBindOk>(method, [](const auto&) {});
  }

  void subscribe() {
    amqp::BasicConsume method;
    method.queue = queue_.name;
    method.consumer_tag = kTag;
    amqp_->call<amqp::BasicConsumeOk>(
        method, [this](const auto&) { tenure().subscribed_at = world_.now(); });
    keeps_all_ = scene_.plan.sync_time != 0 && world_.prng.chance(1, 2);
    go_on(Step::leave, 10 * kSecond);
  }

  void leave() {
    world_.trace("{} leaves its queue, and rejects {} messages", name(), kept_.size());
    for (const auto& [tag, delivery] : std::exchange(kept_, {})) {
      amqp_->send(amqp::BasicReject{tag, false});
      record_answer(delivery, Delivery::Answer::rejected);
    }
    tenure().left_at = world_.now();
    go_on(Step::declare, 0);
    if (world_.prng.chance(1, 4)) return leave_at_once();
    if (queue_.lifetime == Queue::Lifetime::exclusive || world_.prng.chance(1, 3))
      return amqp_->close();
    if (world_.prng.chance(1, 2)) return replace_channel();
    amqp_->call<amqp::BasicCancelOk>(amqp::BasicCancel{kTag, false},
                                     [this](const auto&) { has_answer_ = true; });
  }

  void replace_channel() {
    is_channel_closing_ = true;
    amqp_->call<amqp::ChannelCloseOk>(amqp::ChannelClose{}, [this](const auto&) {
      is_channel_closing_ = false;
      has_answer_ = true;
      amqp_->call<amqp::ChannelOpenOk>(amqp::ChannelOpen{}, [](const auto&) {});
    });
  }

  void on_delivery(const shovel::Incoming& message) override {
    if (is_channel_closing_) return;
    const std::size_t delivery = record_delivery(queue_id_, message.body, message.redelivered);
    if (queue_.dead_letter_queue && step_ == Step::leave &&
        (keeps_all_ || world_.prng.chance(1, 4)))
      return kept_.push_back({message.tag, delivery});
    amqp_->send(amqp::BasicAck{message.tag, false});
    record_answer(delivery, Delivery::Answer::acknowledged);
  }

  /// An empty text follows the tenant's own `connection.close`.
  void on_end(const std::string& why) override {
    if (tenure_ < history_.tenures.size() && tenure().connection == connection_id_) {
      tenure().failure = why;
      has_answer_ = why.empty();
    }
    hang_up(why);
  }

  const QueueId queue_id_;
  const Queue& queue_;
  const Flow& flow_;
  const std::vector<Binding> bindings_;
  Step step_{Step::declare};
  Micros next_at_{0};
  std::size_t tenure_{SIZE_MAX}, bound_{0};
  bool has_answer_{true}, is_channel_closing_{false}, keeps_all_{false};
  std::vector<std::pair<std::uint64_t, std::size_t>> kept_;  ///< tags, and their deliveries
};

}  // namespace

std::unique_ptr<Client> make_tenant(Scene& scene, QueueId queue) {
  return std::make_unique<Tenant>(scene, queue);
}

}  // namespace warren::simulation::combined
