#include "tests/simulation/combined/clients/amqp_client.h"
#include "tests/simulation/combined/clients/roles.h"
#include "tests/simulation/combined/queue_versions.h"

namespace warren::simulation::combined {
namespace {

class Declarer final : public AmqpClient {
 public:
  Declarer(Scene& scene, QueueId queue)
      : AmqpClient(scene, scene.history.queues[queue].name + "-declarer"), queue_id_(queue) {}

 private:
  bool is_done() const override { return true; }
  bool wants_connection() const override { return scene_.phase == Phase::traffic; }
  void on_open() override {}

  /// It tries a new version as soon as the operator has the answer.
  void work() override {
    std::vector<int> versions{0};
    for (const Alteration& alteration : history_.alterations)
      if (alteration.queue == queue_id_ && alteration.succeeded_at != kNever)
        versions.push_back(alteration.version);
    if (versions.size() > known_versions_)
      declare(versions.back());
    else if (world_.now() >= next_at_)
      declare(pick(world_.prng, versions));
    known_versions_ = versions.size();
  }

  void declare(int version) {
    next_at_ = world_.now() + world_.prng.between(0, 2 * kSecond);
    const Queue& queue = history_.queues[queue_id_];
    const std::string arguments = queue_arguments(scene_.plan, queue_id_, version).encode();
    amqp::QueueDeclare method;
    method.queue = queue.name;
    method.durable = true;
    method.arguments.pairs = arguments;
    history_.declarations.push_back({queue_id_, connection_id_, {world_.now()}, {}, version});
    const auto record = [this, version, index = history_.declarations.size() - 1](
                            std::uint16_t, const std::string& refusal) {
      world_.trace("{} has declared version {}. {}", name(), version, refusal);
      history_.declarations[index].span.end = world_.now();
      history_.declarations[index].refusal = refusal;
    };
    amqp_->call<amqp::QueueDeclareOk>(
        method, [record](const auto&) { record(0, ""); }, record);
  }

  const QueueId queue_id_;
  std::size_t known_versions_{0};
  Micros next_at_{0};
};

}  // namespace

std::unique_ptr<Client> make_declarer(Scene& scene, QueueId queue) {
  return std::make_unique<Declarer>(scene, queue);
}

}  // namespace warren::simulation::combined
