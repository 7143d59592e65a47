#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include "node/message/delivery_mark.h"
#include "node/message/properties.h"
#include "tests/simulation/combined/checker/evidence.h"
#include "tests/simulation/combined/clients/amqp_client.h"
#include "tests/simulation/combined/clients/committer.h"
#include "tests/simulation/combined/clients/roles.h"
#include "tests/simulation/combined/queue_versions.h"

namespace warren::simulation::combined {
namespace {

/// Has the number of a job that a worker has published again. The window does not compare it.
constexpr const char* kNumberOfRetry = "tracestate";

class Worker final : public AmqpClient {
 public:
  Worker(Scene& scene, QueueId queue, const WorkerPlan& plan)
      : AmqpClient(scene, scene.history.queues[queue].name + "-worker",
                   scene.history.queues[queue].vhost),
        queue_id_(queue),
        queue_(history_.queues[queue]),
        plan_(plan),
        starts_at_(world_.now() + plan.starts_after),
        committer_(scene, scene.plan.flow_of(queue)) {}

 private:
  struct Job {
    std::uint64_t tag;
    std::size_t delivery;
    std::string properties{}, body{};  ///< only of a worker that republishes
  };

  bool is_done() const override {
    return scene_.phase == Phase::setup ||
           (is_ready() && jobs_.empty() && (!plan_.polls || has_found_nothing_));
  }
  bool wants_connection() const override { return is_time_to_work(starts_at_); }

  void hurry() override {
    is_hurried_ = true;
    work_and_flush();
    is_hurried_ = false;
  }
  void on_error(const std::string& why) override {
    committer_.on_error(why);
    // A prompt new consumer would keep the queue that the broker has taken for unused.
    if (queue_.lifetime == Queue::Lifetime::auto_delete && why.find("cancelled") != why.npos)
      starts_at_ = world_.now() + world_.prng.between(0, 40 * kSecond);
  }

  void on_open() override {
    jobs_.clear();
    polled_at_ = kNever;
    has_found_nothing_ = false;
    committer_.on_new_connection();
    retry_.reset();
    queue_.lifetime == Queue::Lifetime::auto_delete ? declare_queue() : begin_work();
  }

  void begin_work() {
    if (plan_.republishes)
      return amqp_->call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{},
                                                [this](const auto&) { ask_for_jobs(); });
    if (!plan_.uses_transactions) return ask_for_jobs();
    amqp_->call<amqp::TxSelectOk>(amqp::TxSelect{}, [this](const auto&) { ask_for_jobs(); });
  }

  void declare_queue() {
    amqp::QueueDeclare declare;
    declare.queue = queue_.name;
    declare.durable = declare.auto_delete = true;
    const std::string arguments = queue_arguments(scene_.plan, queue_id_).encode();
    declare.arguments.pairs = arguments;
    const std::size_t index = history_.declarations.size();
    history_.declarations.push_back({queue_id_, connection_id_, {world_.now()}});
    amqp_->call<amqp::QueueDeclareOk>(declare, [this, index](const auto&) {
      history_.declarations[index].span.end = world_.now();
      begin_work();
    });
  }

  void delete_letter_exchange() {
    const std::size_t request = history_.requests.size();
    history_.requests.push_back({Request::Kind::delete_exchange,
                                 queue_.dead_letter_queue.value_or(queue_id_), connection_id_,
                                 world_.now()});
    world_.trace("{} deletes the dead letter exchange", name());
    amqp_->call<amqp::ExchangeDeleteOk>(
        amqp::ExchangeDelete{0, scene_.plan.flow_of(queue_id_).letter_exchange},
        [this, request](const auto&) { history_.requests[request].succeeded_at = world_.now(); });
  }

  void ask_for_jobs() {
    if (plan_.polls) return;
    if (queue_.has_auto_ack) return subscribe();
    connection().prefetch = plan_.prefetch;
    amqp_->call<amqp::BasicQosOk>(amqp::BasicQos{0, plan_.prefetch, false},
                                  [this](const auto&) { subscribe(); });
  }

  void subscribe() {
    FieldTable arguments;
    if (queue_.type == Queue::Type::stream) arguments.set("x-stream-offset", next_offset_);
    const std::string encoded = arguments.encode();
    amqp::BasicConsume consume;
    consume.queue = queue_.name;
    consume.no_ack = queue_.has_auto_ack;
    consume.arguments.pairs = encoded;
    connection().consumes = queue_id_;
    amqp_->call<amqp::BasicConsumeOk>(
        consume, [this](const auto&) { connection().subscribed_at = world_.now(); });
  }

  void poll() {
    if (world_.now() - polled_at_ > patience_) return hang_up("its get has no answer");
    if (polled_at_ != kNever || world_.now() < next_poll_at_) return;
    polled_at_ = world_.now();
    amqp_->send(amqp::BasicGet{0, queue_.name, false});
  }

  void on_empty() override {
    history_.empty_polls.push_back({queue_id_, {std::exchange(polled_at_, kNever), world_.now()}});
    has_found_nothing_ = true;
    next_poll_at_ = world_.now() + world_.prng.between(0, kTransit / 2);
  }

  void on_delivery(const shovel::Incoming& message) override {
    polled_at_ = kNever;
    has_found_nothing_ = false;
    if (queue_.type == Queue::Type::stream && !take_from_stream(message)) return;
    const std::size_t delivery = record_delivery(queue_id_, message.body, message.redelivered);
    if (plan_.republishes) return keep_whole(message, delivery);
    if (queue_.type != Queue::Type::stream && !queue_.has_auto_ack)
      return jobs_.push_back({message.tag, delivery});
    record_answer(delivery, Delivery::Answer::acknowledged);
  }

  /// Returns false for a message that the worker has read before. A partition may have been
  /// replaced, so its worker always reads it from the start.
  bool take_from_stream(const shovel::Incoming& message) {
    const auto properties = amqp::decode_properties(message.properties);
    const std::int64_t offset = properties->headers->find("x-stream-offset")->as_int().value();
    amqp_->acknowledge(message.tag);
    if (scene_.plan.flow_of(queue_id_).discards == Discard::super_stream)
      return read_.emplace(offset, message_of(history_, message.body)).second;
    next_offset_ = offset + 1;
    return true;
  }

  void keep_whole(const shovel::Incoming& message, std::size_t delivery) {
    const auto properties = amqp::decode_properties(message.properties);
    if (const FieldValue* number = properties->headers->find(kNumberOfRetry))
      history_.deliveries[delivery].message = static_cast<MessageId>(number->as_int().value());
    jobs_.push_back(
        {message.tag, delivery, std::string(message.properties), std::string(message.body)});
  }

  /// The retry is a new message for the checker. Some workers build its headers without the mark.
  /// A redelivered job is left out, because its retry would repeat the one of an earlier delivery.
  bool republish_first() {
    const Job& job = jobs_.front();
    const Delivery& delivery = history_.deliveries[job.delivery];
    if (scene_.phase != Phase::traffic || delivery.is_redelivered || !world_.prng.chance(1, 3))
      return false;
    retry_ = history_.messages.size();
    Message retry = history_.messages[delivery.message];
    retry.publishes = {{connection_id_, world_.now()}};
    history_.messages.push_back(std::move(retry));
    auto properties = amqp::decode_properties(job.properties);
    properties->headers->set(kNumberOfRetry, FieldValue(static_cast<std::int64_t>(*retry_)));
    if (world_.prng.chance(1, 3))
      std::erase_if(properties->headers->entries(),
                    [](const auto& entry) { return entry.first == broker::kDeliveryMarkHeader; });
    world_.trace("{} publishes m{} again as m{}", name(), delivery.message, *retry_);
    amqp_->publish({0, "", queue_.name, false, false}, amqp::encode_properties(*properties),
                   job.body, {});
    return true;
  }

  void on_confirm(std::uint64_t /*number*/, bool /*multiple*/, bool accepted) override {
    Publish& publish = history_.messages[std::exchange(retry_, {}).value()].publishes.back();
    (accepted ? publish.confirmed_at : publish.refused_at) = world_.now();
    answer(1);
  }

  void work() override {
    constexpr Micros kLongJob = 12 * kSecond;
    if (retry_ && world_.now() - history_.messages[*retry_].sent_at() > patience_)
      return hang_up("it gets no confirm");
    if (retry_) return;
    while (!jobs_.empty()) {
      Micros& began_at = history_.deliveries[jobs_.front().delivery].work_began_at;
      if (began_at == kNever) {
        began_at = world_.now();
        const bool is_long = plan_.has_long_jobs && world_.prng.chance(1, 20);
        job_ends_at_ = began_at + (is_long ? kLongJob : world_.prng.between(0, plan_.job_time));
      }
      if (scene_.phase == Phase::traffic && world_.now() < job_ends_at_ && !is_hurried_) return;
      const bool leaves =
          plan_.closes_at_once && scene_.phase == Phase::traffic && world_.prng.chance(1, 6);
      if (plan_.uses_transactions) return commit(leaves);
      if (plan_.republishes && republish_first()) return;
      answer(leaves ? jobs_.size() : 1);
      if (leaves) return leave_at_once();
      is_hurried_ = false;
      if (plan_.deletes_letter_exchange && scene_.is_operable && world_.prng.chance(1, 20))
        return delete_letter_exchange();
    }
    if (plan_.polls) poll();
  }

  /// Commits an answer to each of the first jobs, together with new results.
  void commit(bool leaves) {
    Prng& prng = world_.prng;
    if (committer_.is_pausing()) return;
    if (scene_.phase == Phase::traffic && prng.chance(1, 30)) {
      amqp_->send(amqp::BasicAck{jobs_.front().tag, false});
      return committer_.roll_back(*amqp_, connection_id_);
    }
    std::vector<std::size_t> settled;
    const std::size_t most = pick<std::size_t>(prng, {1, 1, 3, 50});
    while (!jobs_.empty() && settled.size() < most) {
      const std::size_t count =
          prng.chance(1, 4) ? std::min(jobs_.size(), most - settled.size()) : 1;
      for (std::size_t n = 0; n < count; ++n) settled.push_back(jobs_[n].delivery);
      answer(count);
    }
    committer_.commit(*amqp_, connection_id_, std::move(settled));
    if (leaves) leave_at_once();
  }

  /// Gives the same answer to the first `count` jobs, in one frame.
  void answer(std::size_t count) {
    using enum Delivery::Answer;
    const std::uint64_t tag = jobs_[count - 1].tag;
    const Delivery::Answer outcome =
        draw_answer(scene_, queue_, is_hurried_ ? 2 : plan_.jobs_per_failure);
    if (outcome == acknowledged)
      amqp_->send(amqp::BasicAck{tag, count > 1});
    else if (count > 1 || world_.prng.chance(1, 2))
      amqp_->send(amqp::BasicNack{tag, count > 1, outcome == requeued});
    else
      amqp_->send(amqp::BasicReject{tag, outcome == requeued});
    for (; count > 0; --count, jobs_.pop_front()) record_answer(jobs_.front().delivery, outcome);
  }

  const QueueId queue_id_;
  const Queue& queue_;
  const WorkerPlan& plan_;
  Micros starts_at_;
  Committer committer_;
  std::deque<Job> jobs_;
  std::optional<MessageId> retry_;  ///< of the first job, while it awaits its confirm
  Micros job_ends_at_{0};
  std::int64_t next_offset_{0};
  std::set<std::pair<std::int64_t, MessageId>> read_;  ///< from a partition, with their offsets
  Micros polled_at_{kNever};                           ///< while a get awaits its answer
  Micros next_poll_at_{0};
  bool has_found_nothing_{false}, is_hurried_{false};
};

}  // namespace

std::unique_ptr<Client> make_worker(Scene& scene, QueueId queue, const WorkerPlan& plan) {
  return std::make_unique<Worker>(scene, queue, plan);
}

}  // namespace warren::simulation::combined
