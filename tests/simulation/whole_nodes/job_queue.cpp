#include "tests/simulation/whole_nodes/job_queue.h"

#include <algorithm>
#include <utility>

#include "node/message/properties.h"
#include "tests/simulation/whole_nodes/amqp_client.h"
#include "tests/simulation/whole_nodes/operator.h"

namespace warren::simulation::whole_nodes {

class JobQueue::Participant : public AmqpClient {
 public:
  Participant(JobQueue& queue, Machine& machine, bool declares)
      : AmqpClient(machine), queue_(queue), declares_(declares) {}

  bool is_ready{false};

 protected:
  virtual void begin() = 0;

  JobQueue& queue_;

 private:
  void on_open() override {
    if (!declares_) return begin();
    const QueueKind kind = queue_.usage_.kind;
    FieldTable arguments;
    if (kind == QueueKind::quorum) arguments.set("x-queue-type", FieldValue(std::string("quorum")));
    if (kind == QueueKind::stream) arguments.set("x-queue-type", FieldValue(std::string("stream")));
    if (queue_.usage_.copies != 0)
      arguments.set(kind == QueueKind::quorum   ? "x-quorum-initial-group-size"
                    : kind == QueueKind::stream ? "x-initial-cluster-size"
                                                : "x-replicas",
                    FieldValue(queue_.usage_.copies));
    if (queue_.usage_.workers == Workers::single_active)
      arguments.set("x-single-active-consumer", FieldValue(true));
    const std::string encoded = arguments.encode();
    amqp::QueueDeclare declare;
    declare.queue = queue_.name_;
    declare.durable = kind == QueueKind::quorum || kind == QueueKind::classic ||
                      kind == QueueKind::durable_auto_delete || kind == QueueKind::stream;
    declare.auto_delete =
        kind == QueueKind::durable_auto_delete || kind == QueueKind::transient_auto_delete;
    declare.exclusive = kind == QueueKind::exclusive;
    declare.arguments.pairs = encoded;
    connection_.call<amqp::QueueDeclareOk>(declare, [this](const auto&) { begin(); });
  }

  const bool declares_;
};

/// It publishes no job twice, so only the broker can make one run twice.
class JobQueue::Publisher final : public Participant {
 public:
  using Participant::Participant;

  std::uint64_t last_confirmed{0};
  std::map<std::uint64_t, std::uint64_t> unconfirmed;  ///< the job of each sequence number

 private:
  void begin() override {
    connection_.call<amqp::ConfirmSelectOk>(amqp::ConfirmSelect{}, [this](const auto&) {
      is_ready = true;
      publish();
    });
  }
  void publish() {
    constexpr std::size_t kWindow = 8, kLargeBodyBytes = 4'000;
    at_client(world_.prng.between(1, 600), [this] { publish(); });
    if (!queue_.is_publishing_ || unconfirmed.size() >= kWindow) return;
    unconfirmed.emplace(++sequence_, ++queue_.last_job_);
    std::string body = std::to_string(queue_.last_job_);
    // A large body travels as a reference to the copy on the worker's node.
    if (world_.prng.chance(1, 4)) body.resize(kLargeBodyBytes, ' ');
    amqp::BasicProperties properties;
    properties.delivery_mode = 2;
    connection_.publish({0, "", queue_.name_, false, false}, amqp::encode_properties(properties),
                        body, {});
  }
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override {
    auto entry = unconfirmed.lower_bound(multiple ? 0 : number);
    for (; entry != unconfirmed.end() && entry->first <= number; entry = unconfirmed.erase(entry)) {
      if (!accepted) continue;
      last_confirmed = entry->second;
      if (!queue_.ran_on_.contains(last_confirmed)) queue_.outstanding_.insert(last_confirmed);
    }
  }

  std::uint64_t sequence_{0};
};

class JobQueue::Worker final : public Participant {
 public:
  using Participant::Participant;

  static constexpr Millis kLongestJobMs = 1'000;

 private:
  void begin() override {
    constexpr std::uint16_t kPrefetch = 20;
    connection_.call<amqp::BasicQosOk>(amqp::BasicQos{0, kPrefetch, false}, [this](const auto&) {
      FieldTable arguments;
      if (queue_.usage_.kind == QueueKind::stream)
        arguments.set("x-stream-offset", FieldValue(std::string("first")));
      const std::string encoded = arguments.encode();
      amqp::BasicConsume consume;
      consume.arguments.pairs = encoded;
      consume.queue = queue_.name_;
      consume.no_ack = queue_.usage_.auto_ack;
      consume.exclusive = queue_.usage_.workers == Workers::exclusive;
      connection_.call<amqp::BasicConsumeOk>(consume, [this](const auto&) { is_ready = true; });
    });
  }
  void on_delivery(const shovel::Incoming& message) override {
    queue_.note_run(std::stoull(std::string(message.body)), *this);
    if (queue_.usage_.auto_ack) return;
    const amqp::BasicAck ack{message.tag, false};
    const Millis longest = queue_.usage_.kind == QueueKind::stream ? 50 : kLongestJobMs;
    at_client(world_.prng.between(0, longest), [this, ack] { connection_.send(ack); });
  }
};

JobQueue::JobQueue(std::string name, QueueUsage usage, Machine& home, Machine& first_node,
                   const Machine* avoided)
    : site_(home.site), name_(std::move(name)), usage_(usage) {
  const auto add_publisher = [this](Machine& machine, bool declares) {
    await_ready(*publishers_.emplace_back(std::make_unique<Publisher>(*this, machine, declares)));
  };
  const auto add_worker = [this](Machine& machine) {
    await_ready(*workers_.emplace_back(std::make_unique<Worker>(*this, machine, true)));
  };
  add_publisher(home, usage.kind != QueueKind::exclusive);
  add_worker(first_node);
  const bool has_many =
      usage.workers == Workers::competing || usage.workers == Workers::single_active;
  for (Machine* machine : site_.machines()) {
    if (machine == avoided) continue;
    if (machine != &home) add_publisher(*machine, false);
    if (machine != &first_node && has_many) add_worker(*machine);
  }
  is_publishing_ = true;
}

JobQueue::~JobQueue() = default;

void JobQueue::add_rival(Machine& machine) {
  if (usage_.workers == Workers::exclusive)
    rivals_.push_back(std::make_unique<Worker>(*this, machine, false));
}

void JobQueue::note_run(std::uint64_t job, const Worker& worker) {
  const std::string run =
      fmt::format("job {} of '{}' runs on {}", job, name_, worker.machine().name);
  site_.world.trace("{}", run);
  if (const auto [first, is_new] = ran_on_.emplace(job, &worker.machine()); !is_new)
    throw Violation{"job-runs-once", run + ", and has run on " + first->second->name};
  if (usage_.workers != Workers::competing && &worker != workers_.front().get())
    throw Violation{"consumer-keeps-its-place",
                    run + ", and not with the first worker on " + workers_.front()->machine().name};
  outstanding_.erase(job);
}

void JobQueue::require_connected(const Participant& client) const {
  if (!client.end_reason().empty())
    throw Violation{"client-stays", fmt::format("a client of '{}' on {} was told: {}", name_,
                                                client.machine().name, client.end_reason())};
}

void JobQueue::require_all_connected() const {
  for (const auto& publisher : publishers_) require_connected(*publisher);
  for (const auto& worker : workers_) require_connected(*worker);
}

void JobQueue::await_ready(const Participant& client) const {
  Operator(site_).await("liveness", [&] {
    require_connected(client);
    return client.is_ready ? "" : fmt::format("a client of '{}' gets no answer", name_);
  });
}

void JobQueue::await_confirmed_jobs() {
  Operator(site_).await("confirmed-job-runs", [this, last = last_job_]() -> std::string {
    require_all_connected();
    if (outstanding_.empty() || *outstanding_.begin() > last) return "";
    return fmt::format("job {} of '{}' does not run, and {} are outstanding", *outstanding_.begin(),
                       name_, outstanding_.size());
  });
}

void JobQueue::await_jobs() {
  Operator(site_).await("liveness", [this, last = last_job_]() -> std::string {
    require_all_connected();
    for (const auto& publisher : publishers_)
      if (publisher->last_confirmed <= last)
        return fmt::format("'{}' confirms nothing through {}", name_, publisher->machine().name);
    return "";
  });
  await_confirmed_jobs();
}

void JobQueue::finish() {
  is_publishing_ = false;
  Operator(site_).await("liveness", [this] {
    const auto waits = [](const auto& publisher) { return !publisher->unconfirmed.empty(); };
    return std::ranges::any_of(publishers_, waits) ? "a publish to '" + name_ + "' has no answer"
                                                   : "";
  });
  await_confirmed_jobs();
  site_.run_for(3 * Worker::kLongestJobMs);
  if (usage_.kind == QueueKind::stream) {
    for (const auto& [job, machine] : std::exchange(ran_on_, {})) outstanding_.insert(job);
  } else if (usage_.kind != QueueKind::quorum && usage_.kind != QueueKind::classic) {
    return;
  }
  // A job whose acknowledgement was lost returns when its worker leaves, and then runs twice.
  rivals_.clear();
  workers_.clear();
  site_.run_for(2'000);
  await_ready(*workers_.emplace_back(std::make_unique<Worker>(*this, site_.machine(0), false)));
  site_.run_for(1'000);
  await_confirmed_jobs();
}

}  // namespace warren::simulation::whole_nodes
