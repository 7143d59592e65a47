#include "tests/simulation/whole_nodes/process.h"

#include <utility>

#include "base/error_cause.h"

namespace warren::simulation::whole_nodes {

namespace json = boost::json;

Process::Process(Machine& machine)
    : machine_(machine),
      state_(machine.state_file),
      loop_(machine.site.world, machine.processor,
            [this] {
              if (app_) app_->want_turn();
            }),
      operations_(*this, machine.site.operations_options) {
  if (!machine.zone.empty()) options_.node_tags["zone"] = machine.zone;
}

Process::~Process() {
  serves_ = false;
  app_failed_ = true;
  app_.reset();
  machine_.disc.crash();
}

void Process::boot() {
  start_app([this](const Result<void>& started) {
    is_booting_ = false;
    say(started ? "the node has started" : "the node does not start: " + started.error().text);
  });
}

// ---- the app's start and stop ----

void Process::start_app(lifecycle::Completion done) {
  if (app_stops()) return done(make_error(Errc::conflict, "the broker is stopping"));
  if (serves_) return done({});
  start_waiters_.push_back(std::move(done));
  if (start_waiters_.size() == 1) prepare_and_launch();
}

void Process::prepare_and_launch() {
  operations_.interrupt(app_stops());
  lifecycle_.before_app([this](const Result<void>& ready) {
    if (app_stops()) return finish_start(make_error(Errc::unavailable, "the app was stopped"));
    ready ? launch() : finish_start(ready);
  });
}

void Process::form(membership::Done done) {
  if (state_.founded()) return lifecycle_.older_cluster_watch().before_start(done);
  std::vector<std::string> names;
  for (const Machine* each : machine_.site.machines()) names.push_back(each->name);
  operations_.form(names, machine_.type, std::move(done));
}

std::vector<metadata::Command> Process::introduction() const {
  const metadata::Catalogue empty;
  return membership::introduction(state_, self_name(), "", membership::founding_flags(release()),
                                  member() ? member()->catalogue() : empty, counted());
}

void Process::launch() {
  state_.incarnation = membership::next_incarnation(state_.incarnation, loop_.wall_ms(), 0);
  machine_.state_file = state_;
  server::AppIdentity identity = server::identity_from(state_);
  identity.protection = machine_.site.protection;
  identity.introduction = introduction();
  identity.disc_nodes = [this] { return membership::other_disc_nodes(state_); };
  identity.ask = std::bind_front(&Process::ask, this);
  identity.consensus = &consensus_;
  identity.metadata = &metadata_;
  identity.queues = &queues_;
  identity.reported = [this, self = identity.self](raft::NodeId node) {
    return lifecycle_.peer_status().reported_standing(node, self);
  };
  app_ = std::make_unique<App>(machine_, std::move(identity));
  app_->core().start([this, run = state_.incarnation](const Result<void>& started) {
    app_failed_ = !started;
    if (!started)
      return loop_.defer([this, run, started] { on_launch_failed(started.error(), run); });
    app_->broker().on_members([this] {
      lifecycle_.roster().members_changed();
      app_->queue_groups().members_changed();
    });
    lifecycle_.app_started();
    app_->loop().every(50, [this] {
      lifecycle_.tick();
      app_->core().tick_members();
    });
    serves_ = true;
    lifecycle_.await_vote([this] { finish_start({}); });
  });
  lifecycle_.app_opened();
}

void Process::on_launch_failed(const Error& why, std::uint64_t run) {
  drop_app();
  if (app_stops()) return finish_start(why);
  if (state_.incarnation != run) return prepare_and_launch();
  if (why.code != Errc::corruption) return finish_start(why);
  lifecycle_.rebuild(why, [this](const Result<void>& rebuilt) {
    rebuilt ? prepare_and_launch() : finish_start(rebuilt);
  });
}

void Process::finish_start(const Result<void>& result) {
  for (const auto& done : std::exchange(start_waiters_, {})) done(result);
  loop_.defer([this] {
    if (!app_ && start_waiters_.empty()) finish_stop();
  });
}

void Process::outrun(std::uint64_t known) {
  if (app() == nullptr || app_stops()) return;
  state_.incarnation = known + 1;
  app_->core().stop([] {});
}

void Process::stop_app(std::function<void()> done) {
  constexpr Millis kLastWritesMs = 30;
  if (!app_ && start_waiters_.empty()) return done();
  stop_waiters_.push_back(std::move(done));
  if (!app_) return operations_.interrupt(true);
  if (stop_waiters_.size() > 1) return;
  lifecycle_.vote_hand_over().start([this] {
    votes_left_behind_ = serves_ ? lifecycle_.vote_hand_over().votes_to_give() : 0;
    serves_ = false;
    app_->core().stop([this] {
      given_up_ = app_->core().stop_sequence().given_up();
      app_->loop().after(kLastWritesMs, [this] {
        drop_app();
        finish_stop();
      });
    });
  });
}

void Process::finish_stop() {
  for (const auto& done : std::exchange(stop_waiters_, {})) done();
}

void Process::drop_app() {
  lifecycle_.app_stopped();
  peers_.clear();
  connected_.clear();
  machine_.site.close_streams(machine_, false);
  app_.reset();
  app_failed_ = false;
  machine_.disc.crash();
}

// ---- the state file ----

Result<void> Process::put_state(membership::LocalState state) {
  machine_.state_file = state_ = std::move(state);
  tell_replica();
  return {};
}

void Process::put_state_soon(membership::LocalState state, lifecycle::Completion done) {
  state_ = std::move(state);
  ++state_writes_;
  loop_.after(machine_.site.world.prng.between(1, 20), [this, done = std::move(done)] {
    machine_.state_file = state_;
    --state_writes_;
    done({});
  });
}

Result<void> Process::wipe_data() {
  if (app_) throw Violation{"wiped-when-stopped", self_name() + " deletes what its app uses"};
  machine_.disc.wipe();
  return {};
}

// ---- the other nodes ----

void Process::set_peers(const std::vector<metadata::MemberDef>& members) {
  peers_.clear();
  for (const auto& member : members)
    if (member.node_id != state_.node_id) peers_.emplace(member.id);
  tell_replica();
}

void Process::tell_replica() {
  if (member() != nullptr)
    member()->replica().set_cluster(membership::cluster_number(state_.cluster_id),
                                    {peers_.begin(), peers_.end()});
}

std::uint64_t Process::ended_process(raft::NodeId peer) const {
  const Machine* other = machine_.site.find(peer);
  const bool has_ended = other != nullptr && !other->process && other->has_power &&
                         !machine_.site.is_cut(machine_, *other);
  return has_ended ? other->state_file.incarnation : 0;
}

void Process::on_stream(raft::NodeId peer, bool is_up) {
  if (app() == nullptr) return;
  if (is_up) {
    connected_.insert(peer);
    lifecycle_.peer_status().peer_up(peer.value);
  } else {
    connected_.erase(peer);
    lifecycle_.peer_status().peer_down(peer.value);
  }
  app_->on_stream(peer, is_up);
}

void Process::on_frame(raft::NodeId peer, Lane lane,
                       const std::shared_ptr<const std::string>& frame) {
  if (app() != nullptr && is_connected(peer)) app_->on_frame(peer, lane, frame);
}

void Process::ask_members(const std::vector<std::string>& names, const std::string& method,
                          const json::object& args, Millis limit,
                          std::function<void(const Answers&)> done) {
  if (names.empty()) return loop_.defer([done = std::move(done)] { done({}); });
  const auto answers = std::make_shared<Answers>();
  const auto missing = std::make_shared<std::size_t>(names.size());
  for (const std::string& name : names)
    ask(name, method, args, limit, [=](const Result<json::value>& answer) {
      if (answer) answers->emplace(name, *answer);
      if (--*missing == 0) done(*answers);
    });
}

void Process::answer(const std::string& caller, const std::string& method, const json::object& args,
                     const Answer& reply) {
  loop_.want_turn();
  if (method == "cluster_probe") {
    if (!args.contains(membership::kFromWatch))
      lifecycle_.older_cluster_watch().on_asked_by(caller);
    return reply(json::value(to_json(lifecycle_.view(is_booting_))));
  }
  if (method == "node_brief") return reply(json::value(to_json(own_brief())));
  if (method == "node_changed") {
    lifecycle_.peer_status().remember_brief(caller, *membership::brief_from_json(args.at("brief")));
    return reply(json::value(json::object{{"brief", to_json(own_brief())}}));
  }
  if (!serves_)
    return reply(make_error(Errc::unavailable, "app_not_running: the broker is stopped",
                            warren::Cause::app_not_running));
  if (method == balancing::kReportMethod)
    return reply(
        json::value(to_json(app_->balancing().answer(balancing::request_from_json(args)))));
  if (method == "member_join")
    return lifecycle_.member_changes().admit(
        *membership::join_request_from_json(args),
        [reply](const Result<membership::Admission>& admission) {
          admission ? reply(json::value(to_json(*admission))) : reply(admission.error());
        });
  const auto acknowledge = [reply](const Result<void>& result) {
    result ? reply(json::value(json::object())) : reply(result.error());
  };
  if (method != "member_leave" && method != "lost_entries")
    throw Violation{"simulator", "unknown call " + method};
  const std::string node_id = *from_hex(std::string(args.at("node_id").as_string()));
  if (method == "member_leave") return lifecycle_.member_changes().dismiss(node_id, acknowledge);
  if (node_id != state_.node_id) return reply(make_error(Errc::not_found, "the node was replaced"));
  acknowledge(lifecycle_.lost_members().come_back_as_new());
}

}  // namespace warren::simulation::whole_nodes
