#include "tests/simulation/combined/clients/api_line.h"

namespace warren::simulation::combined {
namespace {

void watch_api_call(const ApiCallRef& call, const std::weak_ptr<const void>& node,
                    Micros deadline) {
  call->world.after(kSecond / 10, [call = call, node = node, deadline] {
    if (node.expired() || call->world.now() >= deadline) call->answer();
    if (call->is_open) watch_api_call(call, node, deadline);
  });
}

}  // namespace

bool ApiCall::answer() {
  if (!std::exchange(is_open, false)) return false;
  history.connections[connection].open.end = world.now();
  return true;
}

void ApiCall::later(Millis delay, std::function<void()> work) const {
  app.loop().after(delay, [&node = app, work = std::move(work)] {
    work();
    node.want_turn();
  });
}

Requester requester_of(const ApiCallRef& call) {
  return Requester([call] { return call->is_open; });
}

void run_steps(const ApiCallRef& call, const std::function<bool()>& step) {
  if (!call->goes_on())
    call->answer();
  else if (step())
    call->later(1, [call, step] { run_steps(call, step); });
}

ApiIdentity::ApiIdentity(const ApiCallRef& call)
    : actor{user.name, "127.0.0.1", "http", {}, requester_of(call)},
      caller(call->app.broker(), *call->app.broker().vhost("/"), user, actor) {}

ApiLine::~ApiLine() {
  if (call_) call_->is_open = false;
}

Machine* ApiLine::choose_node(const std::function<bool(broker::Broker&)>& suits) const {
  const auto machines = scene_.site.machines([&suits](const Machine& machine) {
    const whole_nodes::App* app = machine.app();
    return !machine.type.witness && app != nullptr && app->client() != nullptr &&
           (!suits || suits(app->broker()));
  });
  return machines.empty() ? nullptr : pick(scene_.world.prng, machines);
}

void ApiLine::send(const Machine& machine, Handler handler) {
  World& world = scene_.world;
  call_ =
      std::make_shared<ApiCall>(ApiCall{world, scene_.history, *machine.app(), next_connection()});
  world.trace("c{} is a request to h{}", call_->connection, machine.slot);
  scene_.history.connections.push_back({machine.slot, {world.now()}});
  watch_api_call(call_, machine.app()->loop().life(),
                 world.now() + pick(world.prng, {2, 6, 15}) * kSecond);
  call_->later(1, [call = call_, handler = std::move(handler)] {
    if (call->goes_on() && call->app.broker().vhost("/") != nullptr)
      handler(call);
    else
      call->answer();
  });
}

ApiUser::ApiUser(Scene& scene, std::string name)
    : scene_(scene), world_(scene.world), history_(scene.history), name_(std::move(name)) {
  world_.after(0, [this] { tick(); });
}

void ApiUser::tick() {
  world_.after(world_.prng.between(5'000, 200'000), [this] { tick(); });
  if (scene_.phase != Phase::setup && !line_.is_busy() && world_.now() >= rests_until_) work();
}

}  // namespace warren::simulation::combined
