#include "tests/simulation/whole_nodes/site.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/whole_nodes/process.h"

namespace warren::simulation::whole_nodes {

Machine::Machine(Site& site, int slot, StoreKind store)
    : site(site),
      slot(slot),
      host(site.name + std::to_string(slot)),
      name("rabbit@" + host),
      processor(site.world),
      disc(site.world, store) {
  state_file.node_id = site.new_id();
}

Machine::~Machine() = default;

void Machine::start() {
  if (process) return;
  has_power = true;
  is_spare = false;
  info(LogArea::general, "the process starts as {:x}", id().value);
  process = std::make_unique<Process>(*this);
  process->boot();
}

void Machine::kill(bool silent) {
  if (!process) return;
  info(LogArea::general, "the process ends{}", silent ? " silently" : "");
  has_power = !silent;
  site.close_streams(*this, silent);
  process.reset();
}

void Machine::lose_volume() {
  kill();
  disc.wipe();
  state_file = {};
  state_file.node_id = site.new_id();
}

App* Machine::app() const { return process && process->serves() ? process->app() : nullptr; }

bool Machine::enabled(LogLevel level, LogArea) const {
  return site.world.tracing && level >= LogLevel::info;
}

void Machine::write(LogLevel, LogArea, std::string_view line) {
  site.world.trace("{}: {}", host, line);
}

Site::Site(World& world, int size, std::string name, StoreKind store)
    : world(world),
      name(std::move(name)),
      network(world,
              [this](int to, const std::shared_ptr<const Packet>& packet) {
                enter(to, [packet](Process& process) {
                  process.on_frame(packet->sender, Lane::consensus, {packet, &packet->bytes});
                });
              }),
      lanes_(world, network, size, lane_events()) {
  operations_options.retries = -1;
  operations_options.wall_ms = [&world] { return SimClock(world).wall_ms(); };
  for (int slot = 0; slot < size; ++slot)
    machines_.push_back(std::make_unique<Machine>(*this, slot, store));
}

Site::~Site() {
  for (const auto& each : machines_) each->kill(true);
}

Machines Site::machines(const std::function<bool(const Machine&)>& filter) const {
  Machines found;
  for (const auto& each : machines_)
    if (!each->is_spare && (!filter || filter(*each))) found.push_back(each.get());
  return found;
}

Machine* Site::find(raft::NodeId id) const {
  for (const auto& each : machines_)
    if (each->id() == id) return each.get();
  return nullptr;
}

/// The ids are small numbers, which keeps a trace readable. The site's initial is part of them.
std::string Site::new_id() {
  std::string id(membership::kIdBytes, '\0');
  ++ids_;
  id[5] = static_cast<char>(name.front() ^ 'h');  // 0 for the usual name
  id[6] = static_cast<char>(ids_ >> 8);
  id[7] = static_cast<char>(ids_);
  return id;
}

bool Site::is_cut(const Machine& a, const Machine& b) const {
  return network.cut(a.slot, b.slot) || network.cut(b.slot, a.slot);
}

void Site::enter(int slot, std::function<void(Process&)> work) const {
  if (Process* process = machine(slot).process.get())
    process->scheduler().defer([process, work = std::move(work)] { work(*process); });
}

Lanes::Events Site::lane_events() {
  Lanes::Events events;
  events.awake = [this](int slot) { return machine(slot).process != nullptr; };
  events.id = [this](int slot) { return machine(slot).id(); };
  events.up = [this](int at, raft::NodeId peer) {
    enter(at, [peer](Process& process) { process.on_stream(peer, true); });
  };
  events.down = [this](int at, raft::NodeId peer) {
    enter(at, [peer](Process& process) { process.on_stream(peer, false); });
  };
  events.frame = [this](int at, raft::NodeId from, const std::string& frame) {
    enter(at, [from, lane = static_cast<Lane>(frame.back()),
               bytes = std::make_shared<const std::string>(frame, 0, frame.size() - 1)](
                  Process& process) { process.on_frame(from, lane, bytes); });
  };
  events.accept_each_other = [this](int a, int b) {
    const bool there = accepts(machine(a), machine(b)), back = accepts(machine(b), machine(a));
    return there && back;
  };
  return events;
}

/// A callee that refuses a node of its own cluster learns that node's name.
bool Site::accepts(const Machine& caller, const Machine& callee) const {
  if (!caller.process || !callee.process || !caller.process->dials(callee.id()) ||
      caller.state_file.cluster_id != callee.state_file.cluster_id)
    return false;
  if (callee.process->dials(caller.id())) return true;
  if (!is_cut(caller, callee)) callee.process->lifecycle().roster().heard_from(caller.name);
  return false;
}

void Site::send(const Machine& from, raft::NodeId to, Lane lane, std::string frame) {
  const Machine* target = find(to);
  if (target == nullptr || !from.process || !from.process->is_connected(to)) return;
  if (lane != Lane::consensus)
    return lanes_.send(from.slot, target->slot, std::move(frame) + static_cast<char>(lane));
  auto packet = std::make_shared<Packet>();
  packet->bytes = std::move(frame);
  packet->sender = from.id();
  network.send(from.slot, target->slot, packet);
}

void Site::call(Machine& from, const std::string& to, std::string method, boost::json::object args,
                Millis deadline, membership::OperationsEnv::Answer answer) {
  using Answer = membership::OperationsEnv::Answer;
  constexpr Millis kWayMs = 1;
  if (!from.process) return;
  ProcessLoop& loop = from.process->scheduler();
  const auto finish = [pending = std::make_shared<Answer>(std::move(answer))](
                          const Result<boost::json::value>& result) {
    if (*pending) std::exchange(*pending, nullptr)(result);
  };
  loop.after(deadline, [finish] { finish(make_error(Errc::timeout, "no answer in time")); });
  const Machine& target =
      **std::ranges::find(machines_, to, [](const auto& each) { return each->name; });
  const Answer reply = [this, &from, &target, &loop, life = loop.life(),
                        finish](const Result<boost::json::value>& result) {
    if (!life.expired() && target.has_power && !is_cut(from, target))
      loop.after(kWayMs, [finish, result] { finish(result); });
  };
  if (!target.process) return reply(make_error(Errc::unavailable, "connection refused"));
  if (is_cut(from, target)) return;
  enter(target.slot, [&from, method = std::move(method), args = std::move(args),
                      reply](Process& process) { process.answer(from.name, method, args, reply); });
}

bool Site::run_until(Millis limit, const std::function<bool()>& is_done) {
  constexpr Millis kStepMs = 20;
  for (const Millis end = world.now_ms() + limit; !is_done(); run_for(kStepMs))
    if (world.now_ms() >= end) return false;
  return true;
}

void Site::heal() {
  world.trace("all faults end");
  network.heal();
  for (const auto& each : machines_) {
    each->disc.heal();
    each->processor.heal();
  }
}

}  // namespace warren::simulation::whole_nodes
