// Runs the shipped link of a federated exchange or queue, whose upstream is in the same cluster.
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/json_text.h"
#include "node/federation/link.h"
#include "tests/simulation/combined/tools/engine_run.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

constexpr const char* kForeignLinkTag = "foreign";

/// As server::FederationRun. The bindings of its exchange do not change.
class SimulatedLink final : public EngineRun, private federation::LinkHost {
 public:
  SimulatedLink(whole_nodes::App& app, const federation::Upstream& upstream, History& history,
                std::function<void()> wake)
      : EngineRun(app, std::move(wake)),
        history_(history),
        is_foreign_(upstream.consumer_tag == kForeignLinkTag),
        link_(federation::make_link(*this, upstream,
                                    {.kind = upstream.queue ? Kind::queue : Kind::exchange,
                                     .cluster = "downstream",
                                     .vhost = "/",
                                     .name = upstream.name,
                                     .exchange_type = "direct"})) {
    for (const auto& binding : app.broker().catalogue().bindings_from("/", upstream.name))
      link_->add_binding({binding.routing_key, binding.arguments});
    link_->set_demand(true);
    link_->start(app_.steady_ms());
  }
  ~SimulatedLink() override { link_->stop(); }

 private:
  using Kind = federation::Downstream::Kind;

  void restart() override {
    link_->stop();
    link_->start(app_.steady_ms());
  }

  shovel::Engine& engine() override { return *link_; }
  void connect(shovel::End end, const shovel::Uri&) override {
    if (end == shovel::End::upstream)
      history_.link_starts.push_back(app_.machine().site.world.now());
    open(end);
  }
  void disconnect(shovel::End end) override { close(end); }
  void status_changed() override {
    app_.machine().site.world.trace("a link on {}: {}", app_.machine().name,
                                    link_->status().reason);
  }
  shovel::MoveHost* moves() override { return is_foreign_ ? nullptr : &moves_; }
  void finished(const std::string& /*problem*/) override {}

  History& history_;
  const bool is_foreign_;
  const std::unique_ptr<federation::Link> link_;
};

}  // namespace

std::unique_ptr<EngineRun> make_link_run(whole_nodes::App& app,
                                         const metadata::ParameterDef& upstream, History& history,
                                         std::function<void()> wake) {
  const auto settings =
      federation::read_upstream(upstream.name, parsed_json(upstream.value), {"/"});
  if (!settings) throw Violation{"simulator", settings.error().text};
  return std::make_unique<SimulatedLink>(app, *settings, history, std::move(wake));
}

metadata::Command upstream_command(const Flow& flow, int prefetch, bool is_foreign) {
  const boost::json::object value{{"uri", "amqp://"},
                                  {"exchange", flow.entry_exchange()},
                                  {"consumer-tag", is_foreign ? kForeignLinkTag : "local"},
                                  {"reconnect-delay", 1},
                                  {"prefetch-count", prefetch}};
  return metadata::PutParameter{{"/", std::string(federation::kUpstreamComponent), flow.exchange,
                                 boost::json::serialize(value)}};
}

metadata::Command queue_link_command(const Queue& source, const Queue& target, int prefetch) {
  const boost::json::object value{{"uri", "amqp://"},
                                  {"queue", source.name},
                                  {"reconnect-delay", 1},
                                  {"prefetch-count", prefetch}};
  return metadata::PutParameter{{"/", std::string(federation::kUpstreamComponent), target.name,
                                 boost::json::serialize(value)}};
}

}  // namespace warren::simulation::combined
