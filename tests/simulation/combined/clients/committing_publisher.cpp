#include "tests/simulation/combined/clients/amqp_client.h"
#include "tests/simulation/combined/clients/committer.h"
#include "tests/simulation/combined/clients/roles.h"

namespace warren::simulation::combined {
namespace {

class CommittingPublisher final : public AmqpClient {
 public:
  CommittingPublisher(Scene& scene, const Flow& flow)
      : AmqpClient(scene, flow.name + "-committer", flow.vhost()), committer_(scene, flow) {}

 private:
  bool is_done() const override { return true; }
  bool wants_connection() const override { return scene_.phase == Phase::traffic; }
  void hurry() override {
    next_at_ = 0;
    work_and_flush();
  }
  void on_error(const std::string& why) override { committer_.on_error(why); }

  void on_open() override {
    committer_.on_new_connection();
    amqp_->call<amqp::TxSelectOk>(amqp::TxSelect{}, [](const auto&) {});
  }

  void work() override {
    if (scene_.phase != Phase::traffic || world_.now() < next_at_) return;
    next_at_ = world_.now() + world_.prng.between(1, 6 * kSecond);
    committer_.commit(*amqp_, connection_id_, {});
    if (world_.prng.chance(1, 6)) leave_at_once();
  }

  Committer committer_;
  Micros next_at_{0};
};

}  // namespace

std::unique_ptr<Client> make_committing_publisher(Scene& scene, const Flow& flow) {
  return std::make_unique<CommittingPublisher>(scene, flow);
}

}  // namespace warren::simulation::combined
