// Runs the shipped shovels over sessions of their own node, in the place of node/bridges.
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/json_text.h"
#include "node/bridges/place_record.h"
#include "node/shovel/shovel.h"
#include "tests/simulation/combined/tools/engine_run.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

/// As server::ShovelRun.
class SimulatedShovel final : public EngineRun, private shovel::ShovelHost {
 public:
  SimulatedShovel(whole_nodes::App& app, const metadata::ParameterDef& parameter,
                  shovel::Definition definition, std::function<void()> wake)
      : EngineRun(app, std::move(wake)),
        place_(app.broker(), parameter),
        shovel_(*this, std::move(definition), "simulation") {
    shovel_.start(app_.steady_ms());
  }
  ~SimulatedShovel() override { shovel_.stop(); }

  void tick() override {
    EngineRun::tick();
    store_place(false);
  }

  void restart() override {
    if (!std::exchange(is_draining_, true)) shovel_.drain(app_.steady_ms());
    wake_();
  }

  void leave() override { store_place(true); }

  void store_place(bool at_once) {
    if (const auto reached = shovel_.stream_place()) place_.store(reached, at_once);
  }

  void carry_bytes() override {
    if (std::exchange(has_drained_, false)) {
      is_draining_ = false;
      shovel_.start(app_.steady_ms());
    }
    EngineRun::carry_bytes();
  }

 private:
  const metadata::QueueDef* find_queue(const std::string& name) const {
    return app_.broker().catalogue().find_queue("/", name);
  }

  shovel::Engine& engine() override { return shovel_; }
  void connect(shovel::End end, const shovel::Uri&) override { open(end); }
  void disconnect(shovel::End end) override { close(end); }
  void status_changed() override {
    app_.machine().site.world.trace("a shovel on {}: {}", app_.machine().name,
                                    shovel_.status().reason);
  }
  void finished() override {}
  void drained() override {
    has_drained_ = true;
    wake_();
  }
  std::int64_t wall_s() const override { return app_.wall_ms() / 1'000; }

  shovel::MoveHost* moves() override { return &moves_; }
  std::optional<bool> is_stream(const std::string& queue) const override {
    const auto* def = find_queue(queue);
    return def != nullptr ? std::optional(def->type == metadata::QueueType::stream) : std::nullopt;
  }
  std::optional<shovel::StreamStart> open_stream(const std::string& queue) override {
    const auto* def = find_queue(queue);
    return place_.open(queue, def != nullptr ? def->uid : 0);
  }
  void forget_stream() override { place_.end_pass(); }
  void note_offset(std::optional<std::int64_t> offset) override {
    place_.note_offset(destination_publishes(), offset, shovel_.stream_place());
  }

  bool is_draining_{false}, has_drained_{false};
  server::PlaceRecord place_;
  shovel::Shovel shovel_;
};

}  // namespace

std::unique_ptr<EngineRun> make_shovel_run(whole_nodes::App& app,
                                           const metadata::ParameterDef& parameter,
                                           std::function<void()> wake) {
  auto definition = shovel::read_definition("/", parameter.name, parsed_json(parameter.value));
  if (!definition) throw Violation{"simulator", definition.error().text};
  return std::make_unique<SimulatedShovel>(app, parameter, std::move(*definition), std::move(wake));
}

metadata::Command shovel_command(const Queue& source, const Queue& target, int prefetch) {
  boost::json::object value{{"src-uri", "amqp://"},     {"dest-uri", "amqp://"},
                            {"src-queue", source.name}, {"dest-queue", target.name},
                            {"src-predeclared", true},  {"dest-predeclared", true},
                            {"reconnect-delay", 1},     {"src-prefetch-count", prefetch}};
  if (source.type == Queue::Type::stream)
    value["src-consumer-args"] = boost::json::object{{"x-stream-offset", "first"}};
  return metadata::PutParameter{
      {"/", std::string(shovel::kComponent), source.name, boost::json::serialize(value)}};
}

metadata::Command shovel_deletion(const Queue& source) {
  return metadata::DeleteParameter{"/", std::string(shovel::kComponent), source.name};
}

}  // namespace warren::simulation::combined
