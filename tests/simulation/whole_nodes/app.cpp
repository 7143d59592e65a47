#include "tests/simulation/whole_nodes/app.h"

#include <algorithm>
#include <utility>

#include "node/app/app_options.h"
#include "node/queues/logs/copy_machine.h"
#include "tests/simulation/turn/turn_bound.h"
#include "tests/simulation/whole_nodes/inspector.h"
#include "tests/simulation/whole_nodes/planned_fault.h"

namespace warren::simulation::whole_nodes {

App::App(Machine& machine, server::AppIdentity identity)
    : machine_(machine),
      identity_(std::move(identity)),
      loop_(machine.site.world, machine.processor, [this] {
        core_->turn();
        check_turn_bound(core_->broker().work(), machine_.site.large_item);
        check_queue_faults();
        if (Inspector* inspector = machine_.site.inspector) inspector->after_turn(machine_);
      }) {
  if (identity_.ram) machine.disc.wipe();
  if (const auto opened = machine.disc.open(); !opened) on_store_failed(opened.error());
  const config::Settings& settings = machine.site.settings;
  const std::uint64_t bytes = machine.site.memory_bytes;
  const config::MemoryLimits memory{bytes, config::memory_watermark(settings.alarms, bytes)};
  auto options =
      server::broker_options(settings, identity_, config::memory_sizes(settings, memory));
  options.node_name = machine.name;  // All machines share the settings.
  options.parts_freed_at_once = 4;   // Small deletions are swept too.
  if (machine.site.adjust_queues) {
    machine.site.adjust_queues(options.queue);
    options.queues_memory = options.queue.resident_bytes_max;
    pages_ = std::make_unique<Pages>(loop_, machine.site.world.prng,
                                     [this](auto uid) { return broker().queues().queue(uid); });
  }
  const auto in_background = [this](const std::function<void()>& work, std::function<void()> done) {
    work();
    loop_.after(machine_.site.world.prng.between(1, 300), std::move(done));
  };
  server::NodeCore::Links links{*this,     loop_,        machine,      settings,
                                identity_, machine.disc, machine.disc, pages_.get()};
  Inspector* const inspector = machine.site.inspector;
  if (inspector != nullptr) links.instruments = inspector->equip(machine, options);
  core_ = std::make_unique<server::NodeCore>(links, memory, std::move(options), in_background);
  if (inspector != nullptr) inspector->on_assembled(machine, *this);
}

App::~App() {
  if (ClientConnections* connections = machine_.site.connections)
    connections->destroy_sessions(machine_);
}

broker::ContentsHost App::contents_host() {
  replica::ReplicaNode& replica = group().replica();
  return {replica, machine_.disc,
          [this](metadata::QueueUid uid) { return broker().queues().served(uid); },
          [&replica](metadata::QueueUid uid) { return queue_logs::sound_copy(replica, uid); }};
}

void App::check_queue_faults() const {
  for (const auto& [uid, fault] : broker().queues().faults().own())
    if (fault.notice.cause != kFaultByOperator)
      throw Violation{"queue-stays-in-service", fmt::format("a fault has stopped a queue on {}: {}",
                                                            machine_.name, fault.notice.cause)};
}

void App::on_frame(raft::NodeId peer, Lane lane, const std::shared_ptr<const std::string>& frame) {
  want_turn();
  const auto copy = std::make_shared<std::string>(*frame);
  if (Inspector* inspector = machine_.site.inspector; inspector != nullptr && lane == Lane::queues)
    inspector->on_pipe_frame(*copy);
  core_->on_frame(peer, lane, copy);
}

void App::on_stream(raft::NodeId peer, bool is_up) {
  want_turn();
  is_up ? core_->on_peer_up(peer) : core_->on_peer_down(peer);
}

void App::random(std::span<char> into) {
  for (char& c : into) c = static_cast<char>(machine_.site.world.prng.next());
}

Millis App::running_ms() const {
  running_.advance_to(steady_ms());
  return running_.now();
}

placement::DiscSpace App::disc_space() const {
  std::uint64_t used = 0;
  if (const metadata::Vhost* vhost = broker().catalogue().find_vhost("/"))
    vhost->each_queue([&](const metadata::QueueDef& def) {
      used += queue_groups().size_of_copy(def.uid).stored;
    });
  const std::uint64_t size = machine_.disc_size, within = std::min(size, used);
  return {size, size - within, used - within};
}

void App::set_timer(Millis delay, std::function<void()> work) {
  loop_.after(delay, [this, number = ++timers_set_, work = std::move(work)] {
    if (number == timers_set_) work();
  });
}

void App::run_in_slices(std::string_view, std::function<bool()> step) {
  loop_.defer([this, step = std::move(step)]() mutable {
    if (step()) run_in_slices({}, std::move(step));
  });
}

void App::prepare_for_clients(lifecycle::Completion done) {
  loop_.every(200, [this] {
    if (client_ && !machine_.site.is_idle) client_->publish();
    want_turn();
  });
  if (!machine_.site.make_service) return done({});
  service_ = machine_.site.make_service(*this);
  service_->start([done = std::move(done)] { done({}); });
}

Result<void> App::open_ports() {
  client_ = std::make_unique<Client>(broker(), machine_.site.history);
  return {};
}

std::size_t App::client_count() const {
  const ClientConnections* connections = machine_.site.connections;
  return (client_ ? 1 : 0) + (connections != nullptr ? connections->count(machine_) : 0);
}

void App::send_clients_away(const char* reason, std::size_t may_stay) {
  client_.reset();
  if (ClientConnections* connections = machine_.site.connections)
    connections->send_away(machine_, reason, may_stay);
}

void App::drop_clients() {
  client_.reset();
  if (ClientConnections* connections = machine_.site.connections) connections->drop(machine_);
}

void App::begin_background_reads() {
  // The disc outlives the process, and may finish a read after its end.
  machine_.disc.begin_serving([this, life = loop_.life()](std::function<void()> work) {
    if (!life.expired()) loop_.defer(std::move(work));
  });
}

void App::on_store_failed(const Error& why) {
  if (Inspector* inspector = machine_.site.inspector)
    return inspector->on_store_failed(machine_, why);
  throw Violation{"no-silent-shrink",
                  fmt::format("the store of {} fails: {}", machine_.name, why.text)};
}

}  // namespace warren::simulation::whole_nodes
