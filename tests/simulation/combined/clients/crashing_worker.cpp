#include <deque>
#include <vector>

#include "tests/simulation/combined/clients/amqp_client.h"
#include "tests/simulation/combined/clients/roles.h"

namespace warren::simulation::combined {
namespace {

class CrashingWorker final : public AmqpClient {
 public:
  CrashingWorker(Scene& scene, QueueId queue, const WorkerPlan& plan)
      : AmqpClient(scene, scene.history.queues[queue].name + "-worker"),
        queue_id_(queue),
        plan_(plan),
        starts_at_(world_.now() + plan.starts_after) {}

 private:
  struct Job {
    std::uint64_t tag;
    std::size_t delivery;
  };

  bool is_done() const override {
    return scene_.phase == Phase::setup || (is_ready() && jobs_.empty() && finished_.empty());
  }
  bool wants_connection() const override { return is_time_to_work(starts_at_); }

  void on_open() override {
    jobs_.clear();
    finished_.clear();
    connection().prefetch = plan_.prefetch;
    amqp_->call<amqp::BasicQosOk>(amqp::BasicQos{0, plan_.prefetch, false},
                                  [this](const auto&) { subscribe(); });
  }

  void subscribe() {
    amqp::BasicConsume consume;
    consume.queue = history_.queues[queue_id_].name;
    connection().consumes = queue_id_;
    amqp_->call<amqp::BasicConsumeOk>(
        consume, [this](const auto&) { connection().subscribed_at = world_.now(); });
  }

  void on_delivery(const shovel::Incoming& message) override {
    jobs_.push_back({message.tag, record_delivery(queue_id_, message.body, message.redelivered)});
  }

  void work() override {
    while (!jobs_.empty() && !is_working_on(jobs_.front().delivery, plan_.job_time)) {
      if (is_poisonous(history_.deliveries[jobs_.front().delivery].message)) return leave_at_once();
      finished_.push_back(jobs_.front());
      jobs_.pop_front();
      if (plan_.answer_period == 0) acknowledge();
    }
    if (world_.now() >= answer_at_) acknowledge();
  }

  void acknowledge() {
    answer_at_ = world_.now() + plan_.answer_period;
    if (finished_.empty()) return;
    amqp_->send(amqp::BasicAck{finished_.back().tag, true});
    for (const Job& job : finished_) record_answer(job.delivery, Delivery::Answer::acknowledged);
    finished_.clear();
  }

  const QueueId queue_id_;
  const WorkerPlan& plan_;
  const Micros starts_at_;
  std::deque<Job> jobs_;
  std::vector<Job> finished_;  ///< They are not acknowledged yet.
  Micros answer_at_{0};
};

}  // namespace

std::unique_ptr<Client> make_crashing_worker(Scene& scene, QueueId queue, const WorkerPlan& plan) {
  return std::make_unique<CrashingWorker>(scene, queue, plan);
}

}  // namespace warren::simulation::combined
