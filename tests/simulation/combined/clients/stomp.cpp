#include "node/protocols/stomp/stomp.h"

#include <deque>
#include <utility>

#include "node/wire/stomp/frame_reader.h"
#include "tests/simulation/combined/clients/committer.h"
#include "tests/simulation/combined/clients/framed_client.h"
#include "tests/simulation/combined/clients/outbox.h"
#include "tests/simulation/combined/clients/roles.h"

namespace warren::simulation::combined {
namespace {

using StompHeaders = std::vector<std::pair<std::string, std::string>>;

std::string stomp_header(const stomp::Frame& frame, std::string_view name) {
  const std::string* value = frame.find(name);
  return value == nullptr ? "" : *value;
}

/// A connection in STOMP 1.2, with at most one open transaction.
class StompUser : public FramedClient {
 public:
  StompUser(Scene& scene, std::string name)
      : FramedClient(
            scene, std::move(name),
            [](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
              return broker::make_stomp_session(broker, driver, std::move(peer), {});
            }) {}

 protected:
  virtual void on_open() = 0;
  /// Gets each frame but CONNECTED and the answers to ask(). An ERROR then ends the connection.
  virtual void on_frame(const stomp::Frame& frame) = 0;

  void tell(const std::string& command, const StompHeaders& headers = {},
            const std::string& body = {}) {
    if (machine() == nullptr) return;
    history_.stomp_commands.insert(command);
    std::string frame = command + '\n';
    for (const auto& [name, value] : headers)
      stomp::append_header(frame, stomp::Version::v1_2, name, value);
    if (is_in_transaction_) frame += "transaction:t\n";
    send(frame + '\n' + body + '\0');
  }
  void ask(const std::string& command, StompHeaders headers, const std::function<void()>& then) {
    headers.emplace_back("receipt", fmt::format("r{}", await_answer([then](auto) { then(); })));
    tell(command, headers);
  }
  void begin_transaction() {
    is_in_transaction_ = true;
    tell("BEGIN");
  }
  void end_transaction(const std::string& command, const std::function<void()>& then) {
    ask(command, {}, then);
    is_in_transaction_ = false;
  }
  void send_message(StompHeaders headers, const amqp::BasicProperties& properties, MessageId id) {
    if (properties.delivery_mode == 2) headers.emplace_back("persistent", "true");
    if (properties.priority) headers.emplace_back("priority", std::to_string(*properties.priority));
    if (properties.message_id) headers.emplace_back("amqp-message-id", *properties.message_id);
    for (const auto& [name, value] : properties.headers.value_or(FieldTable())) {
      const auto number = value.as_int();
      headers.emplace_back(
          name, number ? std::to_string(*number) : std::string(value.as_string().value_or("")));
    }
    tell("SEND", headers, body_of(id, history_.messages[id].is_huge));
  }
  void say_goodbye() override { tell("DISCONNECT"); }

 private:
  void log_in() override {
    is_in_transaction_ = false;
    await_answer([this](auto) { on_open(); });
    tell(pick(world_.prng, {"CONNECT", "STOMP"}),
         {{"accept-version", "1.2"}, {"heart-beat", fmt::format("0,{}", heartbeat_s() * 1'000)}});
  }

  std::size_t take_frame(std::string_view input) override {
    const std::size_t size = stomp::frame_size(input);
    std::string_view bytes = input.substr(0, size);
    stomp::FrameReader reader(SIZE_MAX / 2);
    reader.set_version(stomp::Version::v1_2);
    stomp::Frame frame;
    if (const auto head = reader.read_head(bytes, frame); head && !*head)
      return size;  // a heartbeat
    if (!reader.in_body() || !reader.read_body(bytes, frame))
      throw Violation{"body-is-intact", name() + " gets a malformed frame"};
    const std::string receipt = stomp_header(frame, "receipt-id");
    if (frame.command == "CONNECTED")
      take_answer(1, {});
    else if (frame.command == "RECEIPT" && receipt.starts_with('r'))
      take_answer(std::stoull(receipt.substr(1)), {});
    else
      on_frame(frame);
    if (frame.command == "ERROR") hang_up(frame.body());
    return size;
  }

  bool is_in_transaction_{false};
};

class StompPublisher final : public StompUser {
 public:
  StompPublisher(Scene& scene, const Flow& flow, const PublisherPlan& plan)
      : StompUser(scene, fmt::format("{}-stomp{}", flow.name, plan.keys.front())),
        flow_(flow),
        plan_(plan),
        outbox_(scene, flow, plan) {}

 private:
  bool is_done() const override { return outbox_.is_empty(); }
  bool wants_connection() const override { return scene_.phase == Phase::traffic || !is_done(); }
  void on_open() override { outbox_.on_new_connection(); }
  void hurry() override {
    outbox_.hurry();
    work_if_ready();
  }

  void on_frame(const stomp::Frame& frame) override {
    const std::string receipt = stomp_header(frame, "receipt-id");
    if (receipt.starts_with('m'))
      outbox_.on_answer(std::stoull(receipt.substr(1)), false, frame.command == "RECEIPT");
    else if (receipt.starts_with('r'))  // A commit has failed.
      outbox_.on_answer(outbox_.last_number(), true, false);
  }

  void work() override {
    if (outbox_.longest_wait() > patience_) return hang_up("it gets no receipt");
    const bool has_traffic = scene_.phase == Phase::traffic;
    if (plan_.uses_transactions && has_traffic && world_.prng.chance(1, 50)) {
      begin_transaction();
      publish(outbox_.make_rolled_back(connection_id_));
      return end_transaction("ABORT", [] {});
    }
    auto message = outbox_.take_next(connection_id_);
    if (!message) return;
    if (plan_.uses_transactions) begin_transaction();
    for (; message; message = outbox_.take_next(connection_id_)) publish(*message);
    if (plan_.uses_transactions)
      end_transaction("COMMIT", [this] { outbox_.on_answer(outbox_.last_number(), true, true); });
    if (plan_.closes_at_once && has_traffic && world_.prng.chance(1, 4))
      hang_up("it leaves at once");
  }

  void publish(MessageId id) {
    const std::string place =
        flow_.exchange.empty() ? "amq/queue" : "exchange/" + flow_.entry_exchange();
    StompHeaders headers{{"destination", fmt::format("/{}/{}", place, outbox_.routing_key_of(id))}};
    if (!plan_.uses_transactions)
      headers.emplace_back("receipt", fmt::format("m{}", outbox_.last_number()));
    send_message(std::move(headers), outbox_.properties_of(id), id);
  }

  const Flow& flow_;
  const PublisherPlan& plan_;
  Outbox outbox_;
};

class StompWorker final : public StompUser {
 public:
  StompWorker(Scene& scene, QueueId queue, const WorkerPlan& plan)
      : StompUser(scene, scene.history.queues[queue].name + "-stomp"),
        id_(queue),
        queue_(history_.queues[queue]),
        plan_(plan),
        begins_at_(world_.now() + plan.starts_after),
        committer_(scene, scene.plan.flow_of(queue), false) {}

 private:
  bool is_done() const override {
    return scene_.phase == Phase::setup || (is_ready() && jobs_.empty());
  }
  bool wants_connection() const override { return is_time_to_work(begins_at_); }

  void on_open() override {
    jobs_.clear();
    committer_.on_new_connection();
    is_cumulative_ = world_.prng.chance(1, 2);
    StompHeaders headers{{"destination", "/amq/queue/" + queue_.name}, {"id", "0"}};
    if (!queue_.has_auto_ack) {
      headers.emplace_back("ack", is_cumulative_ ? "client" : "client-individual");
      headers.emplace_back("prefetch-count", std::to_string(plan_.prefetch));
      connection().prefetch = plan_.prefetch;
    }
    if (queue_.type == Queue::Type::stream)
      headers.emplace_back("x-stream-offset", fmt::format("offset={}", next_offset_));
    connection().consumes = id_;
    ask("SUBSCRIBE", std::move(headers), [this] { connection().subscribed_at = world_.now(); });
  }

  void say_goodbye() override {
    if (is_ready() && world_.prng.chance(1, 2)) tell("UNSUBSCRIBE", {{"id", "0"}});
    StompUser::say_goodbye();
  }

  void on_frame(const stomp::Frame& frame) override {
    if (frame.command == "ERROR") return committer_.on_error(error_in_amqp(frame.body()));
    const std::size_t delivery =
        record_delivery(id_, frame.body(), stomp_header(frame, "redelivered") == "true");
    if (queue_.type == Queue::Type::stream) {
      next_offset_ = std::stoull(stomp_header(frame, "x-stream-offset")) + 1;
      tell("ACK", {{"id", stomp_header(frame, "ack")}});
    } else if (!queue_.has_auto_ack) {
      jobs_.emplace_back(stomp_header(frame, "ack"), delivery);
      return;
    }
    record_answer(delivery, Delivery::Answer::acknowledged);
  }

  /// The checker tells the failures of a commit apart by their codes in AMQP 0-9-1.
  static std::string error_in_amqp(std::string_view text) {
    const auto has = [text](std::string_view words) { return text.find(words) != text.npos; };
    if (has("a queue is full") || has("has gone back"))
      return fmt::format("PRECONDITION_FAILED - {}", text);
    return fmt::format("{}{}", has("was committed") ? "INTERNAL_ERROR - " : "", text);
  }

  void work() override {
    while (is_ready() && !jobs_.empty() && !is_working_on(jobs_.front().second, plan_.job_time) &&
           !committer_.is_pausing()) {
      if (plan_.uses_transactions) begin_transaction();
      std::vector<std::size_t> settled =
          answer(is_cumulative_ && world_.prng.chance(1, 4) ? jobs_.size() : 1);
      if (plan_.uses_transactions) commit(std::move(settled));
      if (plan_.closes_at_once && scene_.phase == Phase::traffic && world_.prng.chance(1, 6))
        hang_up("it leaves at once");
    }
  }

  /// Answers the first `count` jobs with one frame, and returns their deliveries.
  std::vector<std::size_t> answer(std::size_t count) {
    const Delivery::Answer outcome = draw_answer(scene_, queue_, 8);
    const std::string id = jobs_[count - 1].first;
    if (outcome == Delivery::Answer::acknowledged)
      tell("ACK", {{"id", id}});
    else
      tell("NACK",
           {{"id", id}, {"requeue", outcome == Delivery::Answer::requeued ? "true" : "false"}});
    std::vector<std::size_t> settled;
    for (; count > 0; --count, jobs_.pop_front())
      record_answer(settled.emplace_back(jobs_.front().second), outcome);
    return settled;
  }

  void commit(std::vector<std::size_t> settled) {
    const auto send_result = [this](const std::string& queue, const auto& properties,
                                    MessageId id) {
      send_message({{"destination", "/amq/queue/" + queue}}, properties, id);
    };
    end_transaction("COMMIT",
                    committer_.prepare_commit(send_result, connection_id_, std::move(settled)));
  }

  const QueueId id_;
  const Queue& queue_;
  const WorkerPlan& plan_;
  const Micros begins_at_;
  Committer committer_;
  std::deque<std::pair<std::string, std::size_t>>
      jobs_;  ///< the headers `ack`, and their deliveries
  std::uint64_t next_offset_{0};
  bool is_cumulative_{false};
};

}  // namespace

std::unique_ptr<Client> make_stomp_publisher(Scene& scene, const Flow& flow,
                                             const PublisherPlan& plan) {
  return std::make_unique<StompPublisher>(scene, flow, plan);
}

std::unique_ptr<Client> make_stomp_worker(Scene& scene, QueueId queue, const WorkerPlan& plan) {
  return std::make_unique<StompWorker>(scene, queue, plan);
}

}  // namespace warren::simulation::combined
