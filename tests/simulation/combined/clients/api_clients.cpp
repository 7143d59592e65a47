// The publisher and the worker of the HTTP API. They follow node/http/handlers/messages.cpp.
#include "node/clients/message_writer.h"
#include "node/clients/publish_admission.h"
#include "node/clients/subscriptions.h"
#include "tests/simulation/combined/clients/api_line.h"
#include "tests/simulation/combined/clients/outbox.h"
#include "tests/simulation/combined/clients/roles.h"

namespace warren::simulation::combined {
namespace {

class ApiConfirm final : public broker::BatchPublisher {
 public:
  explicit ApiConfirm(std::function<void(bool)> answer) : answer_(std::move(answer)) {}

 private:
  void on_dispatched(const broker::PublishBatchRef&) override {}
  void on_settled(broker::PublishBatch& batch) override { answer_(batch.rejected.empty()); }

  const std::function<void(bool)> answer_;
};

class ApiPublisher final : public ApiUser {
 public:
  ApiPublisher(Scene& scene, const Flow& flow, const PublisherPlan& plan)
      : ApiUser(scene, fmt::format("{}-http{}", flow.name, plan.keys.front())),
        exchange_(flow.entry_exchange()),
        outbox_(scene, flow, plan) {}

 private:
  bool is_done() const override { return outbox_.is_empty(); }

  void work() override {
    const Machine* machine = line_.choose_node();
    if (machine == nullptr) return;
    outbox_.on_new_connection();
    if (const auto id = outbox_.take_next(line_.next_connection()))
      line_.send(*machine, [this, id](const ApiCallRef& call) { publish(call, *id); });
  }

  void publish(const ApiCallRef& call, MessageId id) {
    using broker::PublishAdmission;
    if (!call->goes_on()) return;
    broker::Broker& broker = call->app.broker();
    const auto answer = [this, call](bool is_stored) {
      if (call->answer()) outbox_.on_answer(1, false, is_stored);
    };
    const auto repeat = [this, call, id, answer](bool may) {
      may ? publish(call, id) : answer(false);
    };
    const std::string body = body_of(id);
    broker::WaitReason wait = PublishAdmission::request_body(broker, "/", body.size(), repeat);
    if (wait == broker::WaitReason::none)
      wait = PublishAdmission::request_message(broker, "guest", "/", repeat);
    if (wait == broker::WaitReason::alarm) answer(false);
    if (wait != broker::WaitReason::none) return;

    ApiIdentity api(call);
    broker::MessageWriter writer(api.caller, std::make_shared<ApiConfirm>(answer));
    writer.number_messages();
    writer.order().watch_request([call] { return !call->is_open; }, false);
    if (!writer.route(exchange_, outbox_.routing_key_of(id), broker::IfUnroutable::report))
      return answer(false);
    if (writer.waits_for_bindings())
      return broker.env().await_freshness([repeat] { repeat(true); });
    const std::string properties = amqp::encode_properties(outbox_.properties_of(id));
    if (!writer.begin(properties, body.size())) return answer(false);
    writer.append(body);
    writer.finish();
    writer.flush();
  }

  const std::string exchange_;
  Outbox outbox_;
};

/// Each request takes a few messages, and settles them before it answers.
class ApiWorker final : public ApiUser {
 public:
  ApiWorker(Scene& scene, QueueId queue, const WorkerPlan& plan)
      : ApiUser(scene, scene.history.queues[queue].name + "-getter"), id_(queue), plan_(plan) {
    rest(plan.starts_after);
  }

 private:
  /// The broker owns it, because no queue may outlive the broker.
  struct Taking {
    Taking(const ApiCallRef& request, std::size_t count)
        : call(request), api(request), wanted(count) {}

    const ApiCallRef call;
    ApiIdentity api;
    broker::Subscriptions subscriptions{api.caller};
    const std::size_t wanted;
    std::vector<std::pair<std::string, bool>> taken;  ///< the bodies, and their flags `redelivered`
  };

  bool is_done() const override { return has_found_nothing_; }

  void work() override {
    const Machine* machine = line_.choose_node();
    if (machine == nullptr) return;
    line_.send(*machine, [this](const ApiCallRef& call) {
      const auto taking = std::make_shared<Taking>(call, std::min<std::size_t>(plan_.prefetch, 10));
      call->app.broker().clients().keep(taking);
      take_next(taking);
    });
  }

  void take_next(const std::shared_ptr<Taking>& taking) {
    const auto got = [this,
                      weak = std::weak_ptr(taking)](const Result<broker::Subscriptions::Got>& one) {
      const auto own = weak.lock();
      if (!own) return;
      const bool has_message = one && one->delivery != nullptr;
      if (has_message)
        own->taken.emplace_back(one->delivery->message.body(), one->delivery->redelivered);
      own->call->later(0, [this, weak, has_message, has_failed = !one] {
        const auto kept = weak.lock();
        if (has_message && kept->taken.size() < kept->wanted && kept->call->goes_on())
          return take_next(kept);
        kept->call->app.broker().clients().let_go(kept);
        finish(*kept, has_failed);
      });
    };
    if (const auto asked = taking->subscriptions.get(history_.queues[id_].name, false, got); !asked)
      got(asked.error());
  }

  void finish(Taking& taking, bool has_failed) {
    broker::Settle how = broker::Settle::unseen;
    if (taking.call->answer()) {
      const Delivery::Answer answer = draw_answer(scene_, history_.queues[id_], 8);
      how = settlement_for(answer);
      record(taking, answer, has_failed);
    }
    taking.subscriptions.settle(0, true, how);
    taking.subscriptions.release();
  }

  broker::Settle settlement_for(Delivery::Answer answer) {
    using enum broker::Settle;
    if (answer == Delivery::Answer::requeued) return pick(world_.prng, {requeue, failed});
    return answer == Delivery::Answer::rejected ? failed_reject : ack;
  }

  void record(const Taking& taking, Delivery::Answer answer, bool has_failed) {
    const ConnectionId connection = taking.call->connection;
    const Micros now = world_.now();
    for (const auto& [body, is_redelivered] : taking.taken) {
      history_.deliveries.push_back(
          {message_of(history_, body), id_, connection, now, answer, now, is_redelivered, now});
      world_.trace("{} gets m{}", name(), history_.deliveries.back().message);
    }
    const bool is_empty = taking.taken.empty() && !has_failed;
    if (is_empty) history_.empty_polls.push_back({id_, history_.connections[connection].open});
    has_found_nothing_ = is_empty && !has_traffic();
    rest(taking.taken.empty() ? kSecond : has_traffic() ? plan_.job_time : 0);
  }

  const QueueId id_;
  const WorkerPlan& plan_;
  bool has_found_nothing_{false};
};

}  // namespace

std::unique_ptr<ApiUser> make_http_publisher(Scene& scene, const Flow& flow,
                                             const PublisherPlan& plan) {
  return std::make_unique<ApiPublisher>(scene, flow, plan);
}

std::unique_ptr<ApiUser> make_http_worker(Scene& scene, QueueId queue, const WorkerPlan& plan) {
  return std::make_unique<ApiWorker>(scene, queue, plan);
}

}  // namespace warren::simulation::combined
