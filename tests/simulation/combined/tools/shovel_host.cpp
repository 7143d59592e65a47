// Runs the shipped shovels over sessions of their own node, in the place of node/bridges.
#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/json_text.h"
#include "node/bridges/place_record.h"
#include "node/clients/transaction_commit.h"
#include "node/protocols/amqp091/session.h"
#include "node/shovel/shovel.h"
#include "node/shovel/tenure.h"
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

/// One end of a shovel, as server::LocalLink.
struct ShovelSession final : broker::SessionDriver {
  ShovelSession(broker::Broker& broker, std::function<void()> wake) : wake_host(std::move(wake)) {
    broker::PeerInfo peer;
    peer.loopback = true;
    peer.name = "shovel";
    peer.known = access::Identity{"guest"};
    session =
        std::make_unique<broker::Session>(broker, *this, std::move(peer), amqp::ConnectionLimits{});
  }

  void want_write() override { wake_host(); }
  void want_read() override { wake_host(); }

  void feed(amqp::Output* output, Millis now) {
    if (output != nullptr) input += take_output(*output);
    while (!input.empty() && !session->finished() && !session->paused()) {
      const std::size_t taken = session->on_bytes(input, now);
      if (taken == 0) return;
      input.erase(0, taken);
      wake_host();
    }
  }

  const std::function<void()> wake_host;
  std::unique_ptr<broker::Protocol> session;
  std::string input;
  bool is_announced{false};
};

/// As server::ShovelRun.
class SimulatedShovel final : private shovel::ShovelHost {
 public:
  SimulatedShovel(whole_nodes::App& app, const metadata::ParameterDef& parameter,
                  shovel::Definition definition, std::function<void()> wake)
      : app_(app),
        wake_(std::move(wake)),
        place_(app.broker(), parameter),
        shovel_(*this, std::move(definition), "simulation") {
    shovel_.start(app_.steady_ms());
  }
  ~SimulatedShovel() override { shovel_.stop(); }

  void tick() {
    for (const auto& end : ends_)
      if (end) end->session->tick();
    shovel_.on_tick(app_.steady_ms());
    store_place(false);
    look_at_unconfirmed_moves();
  }

  void restart() {
    if (!std::exchange(is_draining_, true)) shovel_.drain(app_.steady_ms());
    wake_();
  }

  void store_place(bool at_once) {
    if (const auto reached = shovel_.stream_place()) place_.store(reached, at_once);
  }

  void carry_bytes() {
    closed_.clear();
    if (std::exchange(has_drained_, false)) {
      is_draining_ = false;
      shovel_.start(app_.steady_ms());
    }
    for (const shovel::End end : {shovel::End::source, shovel::End::destination})
      if (ShovelSession* link = link_of(end).get()) carry_bytes(end, *link);
  }

 private:
  std::unique_ptr<ShovelSession>& link_of(shovel::End end) {
    return ends_.at(static_cast<std::size_t>(end));
  }

  broker::LinkPublishes* destination_publishes() {
    const auto& link = link_of(shovel::End::destination);
    return link ? link->session->link_publishes(1) : nullptr;
  }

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

  void carry_bytes(shovel::End end, ShovelSession& link) {
    const Millis now = app_.steady_ms();
    if (!std::exchange(link.is_announced, true)) {
      shovel_.connected(end, now);
      return wake_();
    }
    if (auto* publishes = end == shovel::End::destination ? destination_publishes() : nullptr)
      publishes->keeps_refused = shovel_.keeps_refused();
    link.feed(shovel_.output(end), now);
    if (!shovel_.reads(end)) return;
    const std::string bytes = take_output(link.session->output());
    if (bytes.empty() && !link.session->finished()) return;
    wake_();
    if (bytes.empty()) return shovel_.failed(end, "the connection was closed", now);
    link.session->on_sent(now);
    shovel_.on_bytes(end, bytes, now);
  }

  void connect(shovel::End end, const shovel::Uri&) override {
    link_of(end) = std::make_unique<ShovelSession>(app_.broker(), wake_);
    wake_();
  }
  /// The session may be on the caller's stack.
  void disconnect(shovel::End end) override {
    if (!link_of(end)) return;
    closed_.push_back(std::move(link_of(end)));
    closed_.back()->feed(shovel_.output(end), app_.steady_ms());
    wake_();
  }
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
      return link_of(end) ? link_of(end)->session->transaction_of(1) : nullptr;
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

  whole_nodes::App& app_;
  const std::function<void()> wake_;
  std::array<std::unique_ptr<ShovelSession>, 2> ends_;
  std::vector<std::unique_ptr<ShovelSession>> closed_;
  std::shared_ptr<shovel::MoveOutcome> outcome_;
  const std::shared_ptr<bool> looks_at_source_{std::make_shared<bool>()};
  bool is_draining_{false}, has_drained_{false};
  server::PlaceRecord place_;
  shovel::Shovel shovel_;
};

/// As server::Shovels: the leader of the metadata runs the shovels of the catalogue.
class ShovelService final : public whole_nodes::AppService {
 public:
  explicit ShovelService(whole_nodes::App& app) : app_(app) {}

  void restart(const std::string& name) {
    app_.loop().defer([this, name] {
      if (const auto run = runs_.find(name); run != runs_.end()) run->second->restart();
    });
  }

 private:
  void start(std::function<void()> done) override {
    app_.loop().every(50, [this] { review(); });
    app_.loop().every(500, [this] {
      for (const auto& [name, run] : runs_) run->tick();
      if (!runs_.empty()) wake();
    });
    done();
  }

  shovel::Tenure::Lead lead() const {
    using enum shovel::Tenure::Lead;
    const raft::Core* core = app_.group().replica().core(replica::kMetadataGroup);
    if (core == nullptr || !core->effective() || app_.maintenance().draining() ||
        app_.client() == nullptr)
      return none;
    return core->vouched_for(app_.steady_ms()) ? confirmed : unconfirmed;
  }

  void review() {
    const metadata::Catalogue& catalogue = app_.broker().catalogue();
    if (!tenure_.update(lead(), app_.steady_ms(), catalogue.members().size() < 2)) {
      for (const auto& [name, run] : runs_) run->store_place(true);
      return runs_.clear();
    }
    const auto parameters = catalogue.parameters();
    std::erase_if(runs_, [&parameters](const auto& run) {
      return std::ranges::count(parameters, run.first, &metadata::ParameterDef::name) == 0;
    });
    for (const metadata::ParameterDef& parameter : parameters) {
      if (parameter.component != shovel::kComponent || runs_.contains(parameter.name)) continue;
      auto definition = shovel::read_definition("/", parameter.name, parsed_json(parameter.value));
      if (!definition) throw Violation{"simulator", definition.error().text};
      runs_[parameter.name] = std::make_unique<SimulatedShovel>(
          app_, parameter, std::move(*definition), [this] { wake(); });
    }
  }

  void wake() {
    if (std::exchange(is_woken_, true)) return;
    app_.loop().defer([this] {
      is_woken_ = false;
      for (const auto& [name, run] : runs_) run->carry_bytes();
      app_.want_turn();
    });
  }

  whole_nodes::App& app_;
  shovel::Tenure tenure_;
  bool is_woken_{false};
  std::map<std::string, std::unique_ptr<SimulatedShovel>> runs_;
};

}  // namespace

std::unique_ptr<whole_nodes::AppService> make_shovel_service(whole_nodes::App& app) {
  return std::make_unique<ShovelService>(app);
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

void restart_shovel(Site& site, const Queue& source) {
  for (const Machine* machine : site.machines())
    if (const whole_nodes::App* app = machine->app())
      if (auto* service = dynamic_cast<ShovelService*>(app->service()))
        service->restart(source.name);
}

}  // namespace warren::simulation::combined
