// Runs the shipped shovels over sessions of their own node, in the place of node/bridges.
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/json_text.h"
#include "node/bridges/place_record.h"
#include "node/clients/transaction_commit.h"
#include "node/shovel/shovel.h"
#include "tests/simulation/combined/tools/engine_run.h"
#include "tests/simulation/combined/tools/tools.h"

namespace warren::simulation::combined {
namespace {

shovel::MoveOutcome outcome_for_shovel(broker::TransactionCommit::Outcome outcome) {
  using enum broker::TransactionCommit::Outcome;
  if (outcome == done) return shovel::MoveOutcome::moved;
  if (outcome == unknown || outcome == deleted) return shovel::MoveOutcome::unknown;
  if (outcome == not_held) return shovel::MoveOutcome::not_held;
  return outcome == not_atomic ? shovel::MoveOutcome::not_atomic : shovel::MoveOutcome::refused;
}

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
    look_at_unconfirmed_moves();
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

  void look_at_unconfirmed_moves() {
    if (!shovel_.has_unconfirmed_moves() || *looks_at_source_) return;
    const auto source = app_.broker().endpoint("/", shovel_.source_queue());
    if (!source) return;
    *looks_at_source_ = true;
    source->ask_stats([this, alive = std::weak_ptr(looks_at_source_)](const auto& stats) {
      if (alive.expired()) return;
      *looks_at_source_ = false;
      if (stats.error == broker::QueueError::none) shovel_.note_unacknowledged(stats.value.unacked);
    });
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

  bool can_commit_moves(const std::string& queue) const override {
    const auto* source = find_queue(queue);
    const auto* target = find_queue(shovel_.definition().destination.queue.value_or(""));
    return source != nullptr && broker::AtomicCommit::takes_part(*source) && target != nullptr &&
           broker::AtomicCommit::can_receive(app_.broker().queues(), *target);
  }
  void attach_deliveries(std::uint64_t first, std::uint64_t last) override {
    const auto transaction = [this](shovel::End end) {
      return session_of(end) != nullptr ? session_of(end)->transaction_of(1) : nullptr;
    };
    outcome_ = std::make_shared<shovel::MoveOutcome>(shovel::MoveOutcome::not_held);
    broker::TransactionCommit* commit = transaction(shovel::End::destination);
    if (commit == nullptr) return;
    const broker::TransactionCommit* consumer = transaction(shovel::End::source);
    commit->attach(consumer != nullptr ? *consumer : *commit, first, last,
                   [to = outcome_](auto outcome) { *to = outcome_for_shovel(outcome); });
  }
  shovel::MoveOutcome move_outcome() const override { return *outcome_; }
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

  std::shared_ptr<shovel::MoveOutcome> outcome_;
  const std::shared_ptr<bool> looks_at_source_{std::make_shared<bool>()};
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
