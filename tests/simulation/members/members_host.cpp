// One host: its process, its app, and the hands it lends to cluster/membership, as a real node has them.
#include "base/error_cause.h"
#include "cluster/membership/duties.h"
#include "tests/simulation/members/members.h"
#include "tests/simulation/whole_nodes/partial_node.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

namespace json = boost::json;

namespace {

constexpr GroupUid kGroup = GroupUid{1} << 62;
constexpr Millis kCommandMs = 4'000;

NullLogger& logger() {
  static NullLogger instance;
  return instance;
}

membership::OperationsOptions operations_options() {
  membership::OperationsOptions options;
  options.probe_ms = 500;
  options.command_ms = kCommandMs;
  options.retry_ms = 200;
  return options;
}

}  // namespace

class Members::Wire final : public replica::Transport {
 public:
  explicit Wire(Host& host) : host_(host) {}
  void send(NodeId to, std::string frame) override {
    host_.all.inspect(host_, frame);
    host_.all.send(host_, to, {true, std::move(frame)});
  }
  std::size_t unsent_bytes(NodeId) const override { return 0; }

 private:
  Host& host_;
};

/// The host as the shipped Roster and MemberChanges see it.
class Members::Host::Shell final : public PartialNode {
 public:
  explicit Shell(Members::Host& host) : PartialNode(host.clock), host_(host) { options_.metadata_timeout_ms = kCommandMs; }

 private:
  void after(Millis delay, std::function<void()> work) override { host_.after(delay, std::move(work)); }
  void want_turn() override { host_.turn_due = true; }
  Logger& log() const override { return logger(); }
  membership::OperationsEnv& env() const override { return host_; }
  membership::Operations& operations() const override { return *host_.operations; }
  lifecycle::Member* member() const override { return host_.table ? PartialNode::member() : nullptr; }
  bool serves() const override { return host_.running; }
  void set_peers(const std::vector<metadata::MemberDef>& members) override { host_.set_peers(members); }
  void list_members(membership::PeerSource::Found) override { absent(__func__); }
  void record_event(std::string) override { absent(__func__); }
  replica::ReplicaNode& replica() const override { return *host_.replica; }
  const membership::MemberTable& table() const override { return *host_.table; }

  std::vector<metadata::Command> introduction() const override {
    return membership::introduction(host_.file, host_.name, "", membership::founding_flags(release()), catalogue(),
                                    Member::counted());
  }
  void apply_all(std::vector<metadata::Command> commands, Completion done) override {
    host_.metadata->apply(commands, [done = std::move(done)](const std::vector<Result<void>>& results) {
      const auto failed = std::ranges::find_if(results, [](const Result<void>& result) { return !result; });
      done(failed == results.end() ? Result<void>() : *failed);
    });
  }
  Result<void> change_config(const raft::Config& target) override {
    if (auto begun = replica().change_config(kGroup, host_.core()->term(), target); !begun) return begun.error();
    host_.say(fmt::format("changes its group to {} voters, {} learners", target.voters.size(), target.learners.size()));
    return {};
  }

  Members::Host& host_;
};

Members::Host::Host(Members& all, int slot, StoreKind store)
    : all(all), slot(slot), name(fmt::format("rabbit@h{}", slot)), disc(all.world_, store), clock(all.world_) {
  file.node_id = all.fresh_id();
}

// ---- the process -------------------------------------------------------------------------------------

void Members::Host::boot_process() {
  if (up()) return;
  ++life;
  started_before = false;
  if (auto opened = disc.open(); !opened) throw Violation{"no-silent-shrink", opened.error().text};
  ++file.incarnation;
  operations = std::make_unique<membership::Operations>(*this, operations_options());
  shell = std::make_unique<Shell>(*this);
  roster = std::make_unique<lifecycle::Roster>(*shell);
  changes = std::make_unique<lifecycle::MemberChanges>(*shell, *roster);
  all.world_.trace("{} starts its process", name);
  start_app(Mode::serve, [](const Result<void>&) {});
}

void Members::Host::kill(const char* why) {
  if (!up()) return;
  all.world_.trace("{} dies: {}", name, why);
  ++life;
  waiters.clear();
  end_app();
  changes.reset();
  roster.reset();
  shell.reset();
  operations.reset();
  busy = false;
}

/// With some chance the process dies inside a step of an operation, before or behind its effect.
bool Members::Host::dies_here(const char* where) {
  if (!all.crashes_inside_ || all.calm_ || !all.world_.prng.chance(1, 12)) return false;
  all.world_.after(0, [this, where, was = life] {
    if (was == life) kill(where);
  });
  return true;
}

Result<void> Members::Host::put_state(membership::LocalState state) {
  const bool dies = dies_here("while it writes its state");
  const auto gone = make_error(Errc::io, "the process dies");
  if (dies && all.world_.prng.chance(1, 2)) return gone;
  all.check_state(*this, state);
  file = std::move(state);
  if (dies) return gone;
  return {};
}

Result<void> Members::Host::wipe_data() {
  if (replica) throw Violation{"wiped-when-stopped", name + " deletes what its app uses"};
  if (!file.wipe) throw Violation{"wiped-only-when-agreed", name + " deletes its data without having said so"};
  const bool dies = dies_here("while it deletes its data");
  const auto gone = make_error(Errc::io, "the process dies");
  if (dies && all.world_.prng.chance(1, 2)) return gone;
  disc.wipe();
  if (auto opened = disc.open(); !opened) return opened;
  if (dies) return gone;
  return {};
}

void Members::Host::ask(const std::string& node, std::string method, json::object args, Millis deadline,
                        Answer answer) {
  all.call(*this, node, std::move(method), std::move(args), deadline, std::move(answer));
}

void Members::Host::after(Millis delay, std::function<void()> then) {
  all.world_.after(delay * 1000, [this, was = life, then = std::move(then)] {
    if (was != life) return;
    then();
    after_step();
  });
}

// ---- the app's life ------------------------------------------------------------------------------------

void Members::Host::start_app(Mode mode, std::function<void(Result<void>)> done) {
  if (running) return done({});
  waiters.push_back(std::move(done));
  if (waiters.size() > 1) return;
  if (replica) return app_started(make_error(Errc::conflict, "the broker on this node stops; try again"));
  starting_since = all.world_.now();
  before_app([this, mode, was = life](const Result<void>& ready) {
    if (was != life || waiters.empty() || replica) return;
    if (!ready) return app_started(ready);
    if (auto launched = launch(mode); !launched) {
      end_app();
      app_started(launched);
    }
  });
}

void Members::Host::before_app(std::function<void(Result<void>)> done) {
  if (file.wipe) {
    ++all.resumed_;
    membership::LocalState clean = file;
    if (auto wiped = wipe_data(); !wiped) return done(wiped);
    clean.wipe = false;
    if (auto put = put_state(std::move(clean)); !put) return done(put);
  }
  operations->form(all.configured_, false, [this, done = std::move(done)](Result<std::string> formed) {
    if (!formed) return done(formed.error());
    if (file.alone()) return done({});
    operations->check_membership([this, done](Result<std::string> known) {
      if (!known && known.error().code == Errc::conflict) return done(known.error());
      set_peers(file.members);
      done({});
    });
  });
}

Result<void> Members::Host::launch(Mode mode) {
  if (std::exchange(started_before, true)) {
    membership::LocalState next = file;
    ++next.incarnation;
    if (auto put = put_state(std::move(next)); !put) return put;
  }
  if (file.ram) disc.wipe();
  ++app_life;
  universe = &all.universe_of(file.cluster_id);
  transport = std::make_unique<Wire>(*this);
  MetadataNode::Links links{
      clock,
      [this](NodeId to, std::string frame) { all.send(*this, to, {false, std::move(frame)}); },
      [this] { turn_due = true; },
      [](Index, const raft::Core&) {},
      [this](Index index) {
        for (const auto& other : all.hosts_) {
          if (other.get() == this || !other->running || other->universe != universe) continue;
          if (!metadata->waits_for(other->number()) || other->metadata->applied() >= index) continue;
          throw Violation{"told-when-everywhere", fmt::format("{} tells that {} is made, {} is behind", name,
                                                              index, other->name)};
        }
      }};
  metadata = std::make_unique<MetadataNode>(universe->group, number(), file.incarnation, std::move(links));
  replica::ReplicaOptions options;
  options.self = number();
  options.cluster = membership::cluster_number(file.cluster_id);
  options.incarnation = file.incarnation;
  options.seed = all.world_.prng.next();
  options.raft = all.raft_;
  options.raft.may_vote = !file.ram;
  options.group = all.group_options_;
  auto post = [this, was = app_life](std::function<void()> what) {
    all.world_.after(5, [this, was, what = std::move(what)] {
      if (was != app_life) return;
      what();
      after_step();
    });
  };
  failed = false;
  auto fatal = [this, was = life](const Error& error) {
    failed = true;
    all.world_.after(0, [this, was, text = error.text] {
      if (was == life) kill(("its disc: " + text).c_str());
    });
  };
  replica = std::make_unique<replica::ReplicaNode>(options, disc, disc, *transport, clock, logger(), post,
                                                   [this] { turn_due = true; }, fatal);
  metadata->attach(*replica);
  table = std::make_unique<membership::MemberTable>(membership::MemberTable::Links{
      number(), clock, *replica, [this]() -> const metadata::Catalogue& { return metadata->catalogue(); },
      [this](NodeId node) {
        return membership::Standing().set(membership::Reason::unlinked, node != number() && !all.connected(*this, node));
      }});
  if (auto opened = open_group(); !opened) return opened;
  universe->checker.observe(number(), kGroup, *core(), true);
  const auto& list = metadata->catalogue().members();
  const bool only = file.alone() && (list.empty() || (list.size() == 1 && list.contains(number().value)));
  metadata->announce(only, [this, mode, was = app_life](Result<void> result) {
    if (was == app_life) booted(mode, result);
  });
  turn_due = true;
  all.world_.after(0, [this, was = app_life] {
    if (was != app_life || told_of_members) return;
    after_step();
    if (!file.alone() && replica) set_peers(membership::known_at_start(file.members, metadata->catalogue()));
  });
  return {};
}

Result<void> Members::Host::open_group() {
  auto opened = replica->load([this](GroupUid) { return metadata->make_machine(); });
  if (!opened) throw Violation{"no-silent-shrink", fmt::format("{} cannot open: {}", name, opened.error().text)};
  if (core()) return {};
  if (file.synced) throw Violation{"no-silent-shrink", name + " finds its store empty"};
  if (!file.alone()) return replica->join(kGroup, metadata->make_machine());
  return replica->found(kGroup, raft::make_config({number()}), metadata->make_machine());
}

void Members::Host::booted(Mode mode, const Result<void>& result) {
  if (!result) throw Violation{"boot", fmt::format("{} cannot start: {}", name, result.error().text)};
  if (mode == Mode::serve) {
    std::vector<NodeId> list;
    for (const auto& [id, member] : metadata->catalogue().members()) list.push_back(NodeId(id));
    metadata->serve(list);
    running = true;
  }
  roster->introduce();
  told_of_members = true;
  roster->members_changed();
  roster->app_started();
  await_vote(all.world_.now() + 10'000'000, [this] { app_started({}); });
}

/// As Lifecycle::await_vote: the group counts on this node, or a while has passed.
void Members::Host::await_vote(Micros until, std::function<void()> done) {
  const bool counted = core() && core()->config().is_voter(number()) && !core()->config_pending();
  if (counted || file.ram || all.world_.now() >= until) return done();
  after(50, [this, until, was = app_life, done = std::move(done)] {
    if (was == app_life) await_vote(until, done);
  });
}

void Members::Host::app_started(const Result<void>& result) {
  refusal = result ? "" : result.error().text;
  starting_since = 0;
  all.world_.trace("{} {}", name, result ? "has started as n" + std::to_string(number().value) : "does not start: " + refusal);
  for (auto& done : std::exchange(waiters, {})) done(result);
}

void Members::Host::stop_app(std::function<void()> done) {
  if (!replica) return done();
  // Not at once: whoever asks may be told of something by the app itself.
  all.world_.after(1'000, [this, was = life, done = std::move(done)] {
    if (was != life) return;
    const auto told = std::exchange(waiters, {});
    end_app();
    all.world_.trace("{} has stopped its app", name);
    for (const auto& waiter : told) waiter(make_error(Errc::unavailable, "the broker on this node stops"));
    done();
  });
}

void Members::Host::end_app() {
  ++app_life;
  if (metadata) metadata->stop();
  table.reset();
  replica.reset();
  metadata.reset();
  universe = nullptr;
  running = told_of_members = false;
  starting_since = 0;
  peers.clear();
  if (roster) roster->app_stopped();
  disc.crash();
}

// ---- duties ----------------------------------------------------------------------------------------------

const raft::Core* Members::Host::core() const { return replica ? replica->core(kGroup) : nullptr; }

void Members::Host::set_peers(const std::vector<metadata::MemberDef>& list) {
  peers.clear();
  for (const auto& member : list)
    if (member.node_id != file.node_id) peers.insert(member.node_id);
}

void Members::Host::tick() {
  if (!replica) return;
  replica->tick();
  metadata->tick();
  if (told_of_members) changes->reconcile();
  roster->tick();
  turn_due = true;
}

void Members::Host::after_step() {
  for (int i = 0; i < 100 && replica && turn_due; ++i) {
    turn_due = false;
    metadata->before_turn();
    replica->turn();
    metadata->end_of_turn();
  }
  if (!replica || failed || !core()) return;
  all.look(*this);
  if (metadata->take_members_changed() && told_of_members) roster->members_changed();
}

// ---- what others ask ---------------------------------------------------------------------------------------

void Members::Host::answer(const std::string& method, const json::object& args, Answer answer) {
  if (method == "cluster_probe") return answer(json::value(membership::to_json(roster->view(starting_since != 0))));
  if (!running) return answer(make_error(Errc::unavailable, "app_not_running: the broker on this node is stopped", warren::Cause::app_not_running));
  if (method == "member_join") {
    auto request = membership::join_request_from_json(args);
    if (!request) return answer(request.error());
    return changes->admit(*request, [answer = std::move(answer)](const Result<membership::Admission>& admission) {
      if (!admission) return answer(admission.error());
      answer(json::value(membership::to_json(*admission)));
    });
  }
  const auto id = membership::from_hex(std::string(args.at("node_id").as_string()));
  changes->dismiss(*id, [answer = std::move(answer)](const Result<void>& left) {
    if (!left) return answer(left.error());
    answer(json::value(json::object{}));
  });
}

}  // namespace warren::simulation
