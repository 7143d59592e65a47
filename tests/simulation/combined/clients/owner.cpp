#include <deque>
#include <functional>

#include "node/clients/topology.h"
#include "tests/simulation/combined/clients/amqp_client.h"
#include "tests/simulation/combined/clients/bindings.h"
#include "tests/simulation/combined/clients/roles.h"
#include "tests/simulation/combined/clients/saved_definitions.h"
#include "tests/simulation/combined/queue_versions.h"

namespace warren::simulation::combined {
namespace {

/// It repeats a failed request through another node, except for a purge.
class Owner final : public AmqpClient {
 public:
  Owner(Scene& scene, const Flow& flow, const QueuePlan& plan)
      : AmqpClient(scene, scene.history.queues[plan.id].name + "-owner", flow.vhost()),
        flow_(flow),
        plan_(plan),
        queue_(history_.queues[plan.id]) {}

 private:
  using Kind = Request::Kind;

  bool is_done() const override { return !owed_ && declared_in_ == scene_.phase; }
  bool wants_connection() const override {
    return scene_.phase == Phase::traffic ? !plan_.requests.empty() : !is_done();
  }
  void on_open() override { steps_.clear(); }
  void on_error(const std::string& why) override {
    if (steps_.empty() || !history_.requests[request_].if_empty ||
        !why.starts_with("PRECONDITION_FAILED"))
      return;
    history_.requests[request_].is_refused = true;
    owed_.reset();
    pause();
  }
  void on_fault() override {
    next_at_ = 0;
    work_and_flush();
  }

  void work() override {
    if (line_.is_busy()) return;
    if (steps_.empty()) choose_request();
    if (steps_.empty()) return;
    const auto step = std::move(steps_.front());
    steps_.pop_front();
    step();
  }

  void choose_request() {
    if (scene_.phase != Phase::traffic) {
      if (!is_done()) begin(owed_.value_or(Kind::declare));
    } else if (world_.now() >= next_at_ && !plan_.requests.empty()) {
      begin(owed_.value_or(pick(world_.prng, plan_.requests)));
    }
  }

  void begin(Kind kind) {
    request_ = history_.requests.size();
    history_.requests.push_back({kind, plan_.id, connection_id_, world_.now()});
    world_.trace("{} sends {}", name(), name_of(kind));
    const bool if_empty = kind == Kind::delete_queue && plan_.is_deleted_if_empty;
    history_.requests.back().if_empty = if_empty;
    if (kind == Kind::purge)
      pause();
    else
      owed_ = if_empty ? Kind::declare : kind;
    if (scene_.plan.is_operated && kind != Kind::declare) scene_.hurry_clients();
    const bool removes_messages = kind == Kind::purge || kind == Kind::delete_queue;
    if (removes_messages && plan_.has_owner_with_http && world_.prng.chance(1, 2))
      if (const Machine* machine = line_.choose_node()) return ask_by_http(*machine, kind);
    if (kind == Kind::declare && saved_ && import_definitions()) return;
    switch (kind) {
      case Kind::declare: add_declarations(); break;
      case Kind::purge: add_purge(); break;
      case Kind::delete_queue: add_deletion(if_empty); break;
      case Kind::delete_exchange: throw Violation{"simulator", "only workers delete exchanges"};
      case Kind::unbind: add_binding<amqp::QueueUnbind, amqp::QueueUnbindOk>(bindings_.front());
    }
    steps_.emplace_back([this, kind, phase = scene_.phase] { complete(kind, phase); });
  }

  void complete(Kind kind, Phase begun_in) {
    world_.trace("{} has completed {}", name(), name_of(kind));
    history_.requests[request_].succeeded_at = world_.now();
    owed_.reset();
    if (kind == Kind::declare) declared_in_ = begun_in;
    if (!saved_ && plan_.returns != QueuePlan::Return::declared) save_definitions();
    if (kind == Kind::delete_queue || kind == Kind::unbind) owed_ = Kind::declare;
    pause();
  }

  void ask_by_http(const Machine& machine, Kind kind) {
    struct Held {
      explicit Held(const ApiCallRef& call) : api(call) {}
      ApiIdentity api;
      broker::Topology topology{api.caller};
    };
    history_.requests[request_].connection = line_.next_connection();
    line_.send(machine, [this, kind](const ApiCallRef& call) {
      const auto held = std::make_shared<Held>(call);
      const auto done = [this, kind, call, held](const auto& removed) {
        if (!call->answer()) return;
        if (!removed) return pause();
        history_.requests[request_].count = broker::Figure(*removed).value_or_one();
        complete(kind, scene_.phase);
      };
      kind == Kind::purge ? held->topology.purge(queue_.name, done)
                          : held->topology.delete_queue(queue_.name, {}, done);
    });
  }

  void save_definitions() {
    saved_.emplace(machine()->app()->broker().catalogue(), queue_.name,
                   plan_.returns == QueuePlan::Return::imported_inert);
  }

  /// Returns false if the chosen node lacks none of the saved definitions.
  bool import_definitions() {
    const Machine* machine = line_.choose_node();
    if (machine == nullptr) return false;
    const auto commands = saved_->import_into(machine->app()->broker().catalogue());
    if (commands.empty()) return false;
    history_.requests[request_].connection = line_.next_connection();
    line_.send(*machine, [this, commands, phase = scene_.phase](const ApiCallRef& call) {
      const auto done = [this, call, phase](const Result<void>& result) {
        if (call->answer()) result ? complete(Kind::declare, phase) : pause();
      };
      call->app.broker().apply_all(commands, done, ApiIdentity(call).actor);
    });
    return true;
  }

  void pause() {
    const bool expires = queue_.lifetime == Queue::Lifetime::expiring;
    const Micros usual = (scene_.plan.is_operated ? 10 : 25) * kSecond;
    const Micros longest = expires ? kQueueExpiry * 3 / 2 : usual;
    next_at_ = world_.now() + world_.prng.between(0, owed_ ? kSecond : longest);
  }

  /// The texts in `method` must outlive the call.
  template <class Ok, class Method>
  void add_call(const Method& method, const std::string& arguments = {}) {
    steps_.emplace_back([this, method = method, arguments]() mutable {
      if constexpr (requires { method.arguments; }) method.arguments.pairs = arguments;
      amqp_->call<Ok>(method, [](const Ok&) {});
    });
  }

  void add_purge() {
    steps_.emplace_back([this] {
      amqp_->call<amqp::QueuePurgeOk>(amqp::QueuePurge{0, queue_.name}, [this](const auto& ok) {
        world_.trace("{} has purged {} messages", name(), ok.message_count);
        history_.requests[request_].count = ok.message_count;
      });
    });
  }

  void add_deletion(bool if_empty) {
    steps_.emplace_back([this, if_empty] {
      amqp_->call<amqp::QueueDeleteOk>(
          amqp::QueueDelete{0, queue_.name, false, if_empty},
          [this](const auto& ok) { history_.requests[request_].count = ok.message_count; });
    });
  }

  template <class Method, class Ok>
  void add_binding(const Binding& binding) {
    Method method;
    method.queue = queue_.name;
    method.exchange = binding.exchange.empty() ? flow_.exchange : binding.exchange;
    method.routing_key = binding.routing_key;
    add_call<Ok>(method, binding.arguments);
  }

  void add_exchange(std::string_view exchange, std::string_view type, const FieldTable& arguments) {
    amqp::ExchangeDeclare declare;
    declare.exchange = exchange;
    declare.type = type;
    declare.durable = true;
    add_call<amqp::ExchangeDeclareOk>(declare, arguments.encode());
  }

  void add_exchanges() {
    FieldTable arguments, entry_arguments;
    if (flow_.is_delayed()) arguments.set("x-delayed-type", FieldValue(std::string("direct")));
    if (flow_.discards == Discard::super_stream) arguments.set("x-super-stream", FieldValue(true));
    if (flow_.deduplicates()) arguments.set("x-cache-size", std::int64_t{1'000});
    if (flow_.exchange_type == "x-federation-upstream")
      arguments.set("x-max-hops", std::int64_t{1});
    if (flow_.prefers_local_queues()) {
      add_exchange(fallback_exchange_, "x-random", {});
      arguments.set("alternate-exchange", FieldValue(fallback_exchange_));
    }
    add_exchange(flow_.exchange, flow_.exchange_type, arguments);
    if (flow_.entry == Flow::Entry::same_exchange) return;
    if (flow_.entry == Flow::Entry::alternate_exchange)
      entry_arguments.set("alternate-exchange", FieldValue(flow_.exchange));
    add_exchange(entry_exchange_, "fanout", entry_arguments);
    if (flow_.entry == Flow::Entry::exchange_binding)
      add_call<amqp::ExchangeBindOk>(
          amqp::ExchangeBind{0, flow_.exchange, entry_exchange_, "", false, {}});
  }

  void add_declarations() {
    if (flow_.exchange == flow_.name) add_exchanges();
    if (!plan_.letter_keys.empty()) add_exchange(flow_.letter_exchange, "direct", {});
    amqp::QueueDeclare declare;
    declare.auto_delete = queue_.lifetime == Queue::Lifetime::auto_delete;
    declare.queue = queue_.name;
    declare.passive = plan_.ends_former_arguments && scene_.phase != Phase::setup;
    declare.durable = queue_.type != Queue::Type::non_durable;
    add_call<amqp::QueueDeclareOk>(declare, queue_arguments(scene_.plan, plan_.id).encode());
    for (const Binding& binding : bindings_)
      add_binding<amqp::QueueBind, amqp::QueueBindOk>(binding);
  }

  const Flow& flow_;
  const QueuePlan& plan_;
  const Queue& queue_;
  const std::string entry_exchange_{flow_.entry_exchange()};
  /// Takes the messages of a publisher whose node has none of the queues.
  const std::string fallback_exchange_{flow_.name + "-fallback"};
  const std::vector<Binding> bindings_{bindings_of(flow_, plan_)};
  std::deque<std::function<void()>> steps_;  ///< the rest of the current request
  ApiLine line_{scene_};
  std::size_t request_{0};
  std::optional<Kind> owed_;  ///< This request must succeed before any other is sent.
  std::optional<Phase> declared_in_;
  std::optional<SavedDefinitions> saved_;  ///< as of the setup
  Micros next_at_{0};
};

}  // namespace

std::unique_ptr<Client> make_owner(Scene& scene, const Flow& flow, const QueuePlan& queue) {
  return std::make_unique<Owner>(scene, flow, queue);
}

}  // namespace warren::simulation::combined
