#include <deque>
#include <optional>
#include <utility>

#include "node/protocols/amqp10/connection.h"
#include "node/wire/amqp10/client/link_client.h"
#include "tests/simulation/combined/clients/outbox.h"
#include "tests/simulation/combined/clients/roles.h"

namespace warren::simulation::combined {
namespace {

/// The descriptors of a message's sections.
constexpr std::uint64_t kLinkHeader = 0x70, kLinkProperties = 0x73,
                        kLinkApplicationProperties = 0x74, kLinkData = 0x75;

/// A connection with one link, on the shovel's implementation of AMQP 1.0.
class LinkUser : public Client, private amqp10::LinkClient::Handler {
 public:
  LinkUser(Scene& scene, std::string name, amqp10::LinkClient::Options options)
      : Client(scene, std::move(name),
               [](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
                 static const broker::Amqp10Options defaults;
                 return std::make_unique<amqp10::Connection>(broker, driver, std::move(peer),
                                                             defaults);
               }),
        options_(std::move(options)) {
    options_.user = options_.password = "guest";
    options_.container = this->name();
    options_.answer_ms = patience_ / 1'000;
    options_.idle_ms = static_cast<std::uint32_t>(options_.answer_ms) + 2'000;
  }

 protected:
  bool is_attached() const { return machine() != nullptr && link_->attached(); }
  virtual void work() = 0;
  void leave_at_once() {
    flush();
    hang_up("it leaves at once");
  }

  std::optional<amqp10::LinkClient> link_;

 private:
  void flush() { send(std::exchange(output_, {})); }
  void work_and_flush() {
    if (is_attached()) work();
    flush();
  }

  void on_connected() override {
    output_.clear();
    link_.emplace(static_cast<Handler&>(*this), options_, output_, world_.now_ms());
    flush();
  }
  void on_bytes(std::string_view bytes) override {
    link_->on_bytes(bytes, world_.now_ms());
    work_and_flush();
  }
  void on_tick() override {
    link_->on_tick(world_.now_ms(), true);
    work_and_flush();
  }
  void say_goodbye() override {
    if (link_->attached()) link_->close();
    flush();
  }

  void on_session() override { link_->attach(); }
  void on_message(std::uint64_t, std::string_view) override {}
  void on_outcome(std::uint64_t, bool) override {}
  void on_end(const std::string& why) override { hang_up(why); }

  amqp10::LinkClient::Options options_;
  std::string output_;
};

amqp10::LinkClient::Options link_to(std::string address, bool sends, bool is_settled) {
  amqp10::LinkClient::Options options;
  options.address = std::move(address);
  options.sends = sends;
  options.settled = is_settled;
  return options;
}

class LinkPublisher final : public LinkUser {
 public:
  LinkPublisher(Scene& scene, const Flow& flow, const PublisherPlan& plan)
      : LinkUser(scene, fmt::format("{}-sender{}", flow.name, plan.keys.front()),
                 link_to(flow.exchange.empty()
                             ? "/queues/" + scene.history.queues[flow.queues.front().id].name
                             : "/exchange/" + flow.entry_exchange(),
                         true, !plan.wants_confirms)),
        flow_(flow),
        plan_(plan),
        outbox_(scene, flow, plan) {}

 private:
  bool is_done() const override { return outbox_.is_empty(); }
  bool wants_connection() const override { return scene_.phase == Phase::traffic || !is_done(); }
  void on_attached() override {
    connection().has_link_credit = true;
    outbox_.on_new_connection();
  }
  void on_outcome(std::uint64_t number, bool accepted) override {
    outbox_.on_answer(number, false, accepted);
  }

  void work() override {
    if (outbox_.longest_wait() > patience_) return hang_up("it gets no outcome");
    bool has_published = false;
    for (; link_->credit() != 0; has_published = true) {
      const auto id = outbox_.take_next(connection_id_);
      if (!id) break;
      link_->send(encode(*id));
    }
    if (has_published && plan_.closes_at_once && scene_.phase == Phase::traffic &&
        world_.prng.chance(1, 4))
      leave_at_once();
  }

  std::string encode(MessageId id) const {
    const Message& message = history_.messages[id];
    const std::string key = flow_.routing_key(message.key);
    std::string sections;
    amqp10::Writer writer(sections);
    const auto header = writer.described(kLinkHeader).begin_list();
    writer.boolean(message.is_persistent);
    if (message.priority) writer.ubyte(*message.priority);
    writer.end_fields(header);
    const auto properties = writer.described(kLinkProperties).begin_list();
    if (message.message_id.empty())
      writer.null();
    else
      writer.string(message.message_id);
    writer.null().null().string(key).end_fields(properties);  // The subject is the key.
    const auto headers = writer.described(kLinkApplicationProperties).begin_map();
    if (plan_.stamps_attempts)
      writer.string("traceparent").string(std::to_string(message.publishes.size()));
    writer.string("key").string(key).end_map(headers);
    writer.described(kLinkData).binary(body_of(id, history_.messages[id].is_huge));
    return sections;
  }

  const Flow& flow_;
  const PublisherPlan& plan_;
  Outbox outbox_;
};

class LinkWorker final : public LinkUser {
 public:
  LinkWorker(Scene& scene, QueueId queue, const WorkerPlan& plan)
      : LinkUser(scene, scene.history.queues[queue].name + "-receiver",
                 link_to("/queues/" + scene.history.queues[queue].name, false, false)),
        queue_id_(queue),
        plan_(plan),
        starts_at_(world_.now() + plan.starts_after) {}

 private:
  bool is_done() const override {
    return scene_.phase == Phase::setup || (is_attached() && jobs_.empty());
  }
  bool wants_connection() const override { return is_time_to_work(starts_at_); }

  void on_attached() override {
    jobs_.clear();
    Connection& record = connection();
    record.consumes = queue_id_;
    record.subscribed_at = world_.now();
    record.prefetch = plan_.prefetch;
    link_->set_prefetch(plan_.prefetch);
  }

  void on_message(std::uint64_t number, std::string_view message) override {
    std::string_view body;
    bool is_first_acquirer = false;
    for (amqp10::Reader sections(message); !sections.at_end() && !sections.failed();) {
      const amqp10::Value section = sections.next();
      if (section.descriptor_code() == kLinkData) body = section.as_binary().value_or("");
      if (section.descriptor_code() != kLinkHeader) continue;
      amqp10::Reader fields = section.items();
      fields.skip(3);
      is_first_acquirer = fields.next().as_bool().value_or(false);
    }
    jobs_.emplace_back(number, record_delivery(queue_id_, body, !is_first_acquirer));
  }

  void work() override {
    const bool has_traffic = scene_.phase == Phase::traffic;
    while (!jobs_.empty()) {
      const auto [number, delivery] = jobs_.front();
      if (is_working_on(delivery, plan_.job_time)) return;
      const bool releases = has_traffic && world_.prng.chance(1, 8);
      releases ? link_->release(number) : link_->accept_up_to(number);
      record_answer(delivery,
                    releases ? Delivery::Answer::requeued : Delivery::Answer::acknowledged);
      jobs_.pop_front();
      if (plan_.closes_at_once && has_traffic && world_.prng.chance(1, 6)) return leave_at_once();
    }
  }

  const QueueId queue_id_;
  const WorkerPlan& plan_;
  const Micros starts_at_;
  std::deque<std::pair<std::uint64_t, std::size_t>> jobs_;  ///< numbers, and their deliveries
};

}  // namespace

std::unique_ptr<Client> make_amqp10_publisher(Scene& scene, const Flow& flow,
                                              const PublisherPlan& plan) {
  return std::make_unique<LinkPublisher>(scene, flow, plan);
}

std::unique_ptr<Client> make_amqp10_worker(Scene& scene, QueueId queue, const WorkerPlan& plan) {
  return std::make_unique<LinkWorker>(scene, queue, plan);
}

}  // namespace warren::simulation::combined
