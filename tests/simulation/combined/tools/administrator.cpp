// It proposes the commands that the methods of node/control propose.
#include <algorithm>

#include "cluster/metadata/inert.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

class FlowAdministrator final : public ApiUser {
 public:
  FlowAdministrator(Scene& scene, const Flow& flow)
      : ApiUser(scene, flow.name + "-administrator"),
        flow_(flow),
        source_(history_.queues[flow.queues.front().id]),
        target_(history_.queues[flow.queues.back().id]) {}

 private:
  using Commands = std::vector<metadata::Command>;

  bool is_done() const override {
    const auto is_interrupted = [this](const Machine& machine) {
      return machine.app() != nullptr && !resumption(machine.app()->broker().catalogue()).empty();
    };
    return !line_.is_busy() && scene_.site.machines(is_interrupted).empty();
  }

  void work() override {
    if (has_traffic()) rest(5 * kSecond);
    const Machine* machine = line_.choose_node();
    if (machine == nullptr) return;
    const Chore chore = pick(world_.prng, flow_.chores);
    if (scene_.is_operable) scene_.hurry_clients();
    line_.send(*machine, [this, chore](const ApiCallRef& call) {
      broker::Broker& broker = call->app.broker();
      Commands commands = resumption(broker.catalogue());
      if (commands.empty() && scene_.is_operable) commands = begin(chore, broker.catalogue());
      if (commands.empty()) return void(call->answer());
      world_.trace("{} proposes {} commands", name(), commands.size());
      broker.apply_all(
          std::move(commands), [call](const Result<void>&) { call->answer(); },
          ApiIdentity(call).actor);
    });
  }

  /// Returns the commands that let the messages of the flow move again.
  Commands resumption(const metadata::Catalogue& catalogue) const {
    const auto* source = catalogue.find_queue("/", source_.name);
    if (source != nullptr && metadata::is_inert(source->arguments))
      return {metadata::Activate{"/", source_.name}};
    const auto parameters = catalogue.parameters();
    if (source_.shovelled_to &&
        std::ranges::count(parameters, source_.name, &metadata::ParameterDef::name) == 0)
      return {shovel_command(source_, target_, pick(world_.prng, {1, 10, 1'000}))};
    return {};
  }

  Commands begin(Chore chore, const metadata::Catalogue& catalogue) {
    switch (chore) {
      case Chore::change_level: return change_level();
      case Chore::trace: return switch_tracing(catalogue);
      case Chore::change_retention: return change_retention(catalogue);
      case Chore::delete_shovel: return {shovel_deletion(source_)};
      case Chore::restart_shovel: restart_bridge(scene_.site, source_.name); break;
      case Chore::restart_link: restart_bridge(scene_.site, flow_.exchange); break;
      case Chore::activate: break;
    }
    return {};
  }

  Commands change_level() {
    metadata::PutCluster put;
    put.def.choose_level(static_cast<metadata::CompatLevel>(
        world_.prng.below(static_cast<std::uint64_t>(metadata::kNewestLevel) + 1)));
    return {put};
  }

  /// A queue that nobody reads takes the copies.
  static Commands switch_tracing(const metadata::Catalogue& catalogue) {
    metadata::QueueDef copies;
    copies.vhost = "/";
    copies.name = "trace";
    copies.durable = true;
    metadata::VhostDef vhost = catalogue.find_vhost("/")->def;
    vhost.tracing = !vhost.tracing;
    return {metadata::DeclareQueue{copies},
            metadata::Bind{{"/", "amq.rabbitmq.trace", copies.name, true, "#"}},
            metadata::PutVhost{vhost}};
  }

  /// No message of a run reaches either age.
  Commands change_retention(const metadata::Catalogue& catalogue) {
    const auto* stream = catalogue.find_queue("/", target_.name);
    if (stream == nullptr) return {};
    return {
        metadata::KeepStream{stream->uid, pick<std::int64_t>(world_.prng, {1, 24}) * 3'600'000}};
  }

  const Flow& flow_;
  const Queue &source_, &target_;
};

}  // namespace

std::unique_ptr<ApiUser> make_administrator(Scene& scene, const Flow& flow) {
  return std::make_unique<FlowAdministrator>(scene, flow);
}

}  // namespace warren::simulation::combined
