#include "node/message/properties.h"
#include "tests/simulation/combined/clients/amqp_client.h"
#include "tests/simulation/combined/clients/outbox.h"
#include "tests/simulation/combined/clients/roles.h"

namespace warren::simulation::combined {
namespace {

class Publisher final : public AmqpClient {
 public:
  Publisher(Scene& scene, const Flow& flow, const PublisherPlan& plan)
      : AmqpClient(scene, fmt::format("{}-publisher{}", flow.name, plan.keys.front()),
                   flow.vhost()),
        flow_(flow),
        plan_(plan),
        outbox_(scene, flow, plan) {}

 private:
  bool is_done() const override { return outbox_.is_empty(); }
  bool wants_connection() const override { return scene_.phase == Phase::traffic || !is_done(); }

  void hurry() override {
    outbox_.hurry();
    work_and_flush();
  }

  void on_open() override {
    outbox_.on_new_connection();
    if (plan_.uses_transactions)
      amqp_->call<amqp::TxSelectOk>(amqp::TxSelect{}, [](const auto&) {});
    else if (plan_.wants_confirms)
      amqp_->call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{}, [](const auto&) {});
  }

  void work() override {
    if (outbox_.longest_wait() > patience_) return hang_up("it gets no confirm");
    const bool has_traffic = scene_.phase == Phase::traffic;
    if (plan_.uses_transactions && has_traffic && world_.prng.chance(1, 50))
      return publish_and_roll_back();
    bool has_published = false;
    for (; const auto message = outbox_.take_next(connection_id_); has_published = true)
      publish(*message);
    if (!has_published) return;
    if (plan_.uses_transactions)
      amqp_->call<amqp::TxCommitOk>(amqp::TxCommit{}, [this](const auto&) {
        outbox_.on_answer(outbox_.last_number(), true, true);
      });
    if (plan_.closes_at_once && has_traffic && world_.prng.chance(1, 4)) leave_at_once();
  }

  void publish_and_roll_back() {
    publish(outbox_.make_rolled_back(connection_id_));
    amqp_->call<amqp::TxRollbackOk>(amqp::TxRollback{}, [](const auto&) {});
  }

  void bind_without_waiting(MessageId id) {
    const std::string key = std::to_string(id);
    amqp_->send(amqp::QueueBind{
        0, history_.queues[flow_.queues.front().id].name, "amq.direct", key, true, {}});
  }

  void publish(MessageId id) {
    if (plan_.binds_without_waiting && world_.prng.chance(1, 8)) bind_without_waiting(id);
    amqp_->publish({0, flow_.entry_exchange(), outbox_.routing_key_of(id), false, false},
                   amqp::encode_properties(outbox_.properties_of(id)), body_of(history_, id), {});
  }

  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override {
    outbox_.on_answer(number, multiple, accepted);
  }

  const Flow& flow_;
  const PublisherPlan& plan_;
  Outbox outbox_;
};

}  // namespace

std::unique_ptr<Client> make_publisher(Scene& scene, const Flow& flow, const PublisherPlan& plan) {
  return std::make_unique<Publisher>(scene, flow, plan);
}

}  // namespace warren::simulation::combined
