// It proposes the commands of delete_vhost, add_vhost, delete_super_stream and add_super_stream.
#include <algorithm>

#include "node/broker/super_stream.h"
#include "tests/simulation/combined/queue_versions.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

class FlowRemover final : public ApiUser {
 public:
  FlowRemover(Scene& scene, const Flow& flow)
      : ApiUser(scene, flow.name + "-remover"), flow_(flow) {
    rest(kLongestLife);
  }

 private:
  static constexpr Micros kLongestLife = 20 * kSecond;

  bool is_done() const override {
    const auto lacks = [this](const Machine& machine) { return lacks_vhost(machine); };
    return !line_.is_busy() && scene_.site.machines(lacks).empty();
  }

  bool lacks_vhost(const Machine& machine) const {
    return machine.app() != nullptr &&
           machine.app()->broker().catalogue().find_permission("guest", flow_.vhost()) == nullptr;
  }

  void work() override {
    const Machine* machine = line_.choose_node();
    if (machine == nullptr) return;
    if (lacks_vhost(*machine)) {
      line_.send(*machine, [this](const ApiCallRef& call) { add_vhost(call); });
    } else if (scene_.is_operable && std::exchange(owes_super_stream_, false)) {
      line_.send(*machine, [this](const ApiCallRef& call) { add_super_stream(call); });
    } else if (scene_.is_operable) {
      scene_.hurry_clients();
      line_.send(*machine, [this](const ApiCallRef& call) { remove(call); });
    }
  }

  void remove(const ApiCallRef& call) {
    broker::Broker& broker = call->app.broker();
    const bool is_vhost = flow_.discards == Discard::vhost;
    const auto commands =
        is_vhost ? std::vector<metadata::Command>{metadata::DeleteVhost{flow_.vhost()}}
                 : broker::super_stream_deletions(broker.catalogue(), "/", flow_.exchange);
    if (!commands) return void(call->answer());
    world_.trace("{} deletes its flow", name());
    owes_super_stream_ = !is_vhost;
    const auto kind_for = [&](const Queue& queue) {
      const auto deletes = [&queue](const metadata::Command& command) {
        const auto* deletion = std::get_if<metadata::DeleteQueue>(&command);
        return deletion != nullptr && deletion->name == queue.name;
      };
      // A partition that is not bound yet loses only its exchange.
      return is_vhost || std::ranges::any_of(*commands, deletes) ? Request::Kind::delete_queue
                                                                 : Request::Kind::unbind;
    };
    broker.apply_all(*commands, record(call, kind_for), ApiIdentity(call).actor);
  }

  void add_vhost(const ApiCallRef& call) {
    const auto done = [this, call](const Result<void>& result) {
      if (call->answer() && result && has_traffic()) rest(kLongestLife);
    };
    call->app.broker().apply_all(vhost_commands(flow_.vhost()), done, ApiIdentity(call).actor);
  }

  /// The owners complete a super stream that this request leaves unfinished.
  void add_super_stream(const ApiCallRef& call) {
    rest(kLongestLife);
    broker::Broker& broker = call->app.broker();
    std::vector<std::string> keys;
    keys.reserve(flow_.queues.size());
    for (const QueuePlan& partition : flow_.queues)
      keys.push_back(flow_.routing_key(partition.keys.front()));
    auto commands =
        broker::super_stream_declarations(broker.catalogue(), "/", flow_.exchange, keys,
                                          queue_arguments(scene_.plan, flow_.queues.front().id));
    if (!commands) return void(call->answer());
    world_.trace("{} adds its super stream", name());
    broker::create_super_stream(broker, std::move(*commands), ApiIdentity(call).actor,
                                record(call, [](const Queue&) { return Request::Kind::declare; }));
  }

  /// Records a request for each queue of the flow, and returns the function for their answer.
  std::function<void(const Result<void>&)> record(
      const ApiCallRef& call, const std::function<Request::Kind(const Queue&)>& kind_for) {
    const std::size_t first = history_.requests.size();
    for (const QueuePlan& queue : flow_.queues) {
      history_.requests.push_back(
          {kind_for(history_.queues[queue.id]), queue.id, call->connection, world_.now()});
      history_.requests.back().is_wholesale = true;
    }
    return [this, call, first](const Result<void>& result) {
      if (!call->answer() || !result) return;
      for (std::size_t n = 0; n < flow_.queues.size(); ++n)
        history_.requests[first + n].succeeded_at = world_.now();
    };
  }

  const Flow& flow_;
  bool owes_super_stream_{false};
};

}  // namespace

std::vector<metadata::Command> vhost_commands(const std::string& vhost) {
  return {metadata::PutVhost{{vhost}}, metadata::PutPermission{{"guest", vhost, ".*", ".*", ".*"}}};
}

std::unique_ptr<ApiUser> make_flow_remover(Scene& scene, const Flow& flow) {
  return std::make_unique<FlowRemover>(scene, flow);
}

}  // namespace warren::simulation::combined
