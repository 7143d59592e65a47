#pragma once
// The process of a simulated node. It is the host of the shipped cluster/lifecycle, in the place of
// server::Node and server::ClusterService.

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/lifecycle/lifecycle.h"
#include "tests/simulation/whole_nodes/app.h"

namespace warren::simulation::whole_nodes {

class Process final : public lifecycle::Host, private membership::OperationsEnv {
 public:
  explicit Process(Machine& machine);
  ~Process() override;

  void boot();
  /// Null while the store is closed.
  App* app() const { return app_failed_ ? nullptr : app_.get(); }
  lifecycle::Lifecycle& lifecycle() { return lifecycle_; }
  /// The number of needed votes that the last stop could not hand over.
  std::size_t votes_left_behind() const { return votes_left_behind_; }
  /// The work that the last stop has given up, if messages may be lost by that; else empty.
  const std::string& given_up() const { return given_up_; }

  bool dials(raft::NodeId peer) const { return peers_.contains(peer); }
  void on_stream(raft::NodeId peer, bool is_up);
  void on_frame(raft::NodeId peer, Lane lane, const std::shared_ptr<const std::string>& frame);
  void answer(const std::string& caller, const std::string& method, const boost::json::object& args,
              const Answer& reply);

  // lifecycle::Host
  membership::Operations& operations() const override { return operations_; }
  ProcessLoop& scheduler() const override { return loop_; }
  lifecycle::Member* member() const override { return app() ? &app()->member() : nullptr; }
  bool serves() const override { return serves_; }
  void start_app(lifecycle::Completion done) override;
  void stop_app(std::function<void()> done) override;
  bool is_connected(raft::NodeId peer) const override { return connected_.contains(peer); }

 private:
  class Wire final : public replica::Transport {
   public:
    Wire(Machine& machine, Lane lane) : machine_(machine), lane_(lane) {}
    void send(raft::NodeId to, std::string frame) override {
      machine_.site.send(machine_, to, lane_, std::move(frame));
    }
    std::size_t unsent_bytes(raft::NodeId) const override { return 0; }

   private:
    Machine& machine_;
    Lane lane_;
  };

  void prepare_and_launch();
  void launch();
  void on_launch_failed(const Error& why, std::uint64_t run);
  void finish_start(const Result<void>& result);
  void finish_stop();
  void drop_app();
  void tell_replica();

  // lifecycle::Host
  membership::OperationsEnv& env() const override { return env_; }
  Logger& log() const override { return machine_; }
  const lifecycle::Options& options() const override { return options_; }
  void put_state_soon(membership::LocalState state, lifecycle::Completion done) override;
  bool is_writing_state() const override { return state_writes_ != 0; }
  bool has_state_write_failed() const override { return false; }
  bool app_stops() const override { return !stop_waiters_.empty(); }
  void outrun(std::uint64_t known) override;
  void form(membership::Done done) override;
  void list_members(membership::PeerSource::Found found) override {
    loop_.defer([this, found] { found(machine_.site.list_members(machine_)); });
  }
  void record_event(std::string line) override { say("event: " + line); }
  std::vector<metadata::Command> introduction() const override;
  void set_peers(const std::vector<metadata::MemberDef>& members) override;
  std::uint64_t ended_process(raft::NodeId peer) const override;
  membership::NodeBrief own_brief() const override { return lifecycle_.brief(); }
  void ask_members(const std::vector<std::string>& names, const std::string& method,
                   const boost::json::object& args, Millis limit,
                   std::function<void(const Answers&)> done) override;

  // membership::OperationsEnv
  const std::string& self_name() const override { return machine_.name; }
  const membership::LocalState& state() const override { return state_; }
  Result<void> put_state(membership::LocalState state) override;
  Result<void> wipe_data() override;
  std::string new_id() override { return machine_.site.new_id(); }
  void ask(const std::string& node, std::string method, boost::json::object args, Millis deadline,
           Answer answer) override {
    machine_.site.call(machine_, node, std::move(method), std::move(args), deadline,
                       std::move(answer));
  }
  void after(Millis delay, std::function<void()> then) override {
    loop_.after(delay, std::move(then));
  }
  void start_quietly(lifecycle::Completion) override {
    throw Violation{"simulator", "only the world of the members lets a node leave by itself"};
  }
  void stop_quietly(std::function<void()> done) override { stop_app(std::move(done)); }
  std::vector<std::string> queues_with_messages() const override { return {}; }
  void say(const std::string& text) override { log().info(LogArea::cluster, "{}", text); }
  void say_of_round(const std::string& text) override { say(text); }
  void warn(const std::string& text) override { say(text); }

  Machine& machine_;
  membership::OperationsEnv& env_{*this};
  membership::LocalState state_;
  lifecycle::Options options_{machine_.site.lifecycle_options};
  mutable ProcessLoop loop_;
  mutable membership::Operations operations_;
  lifecycle::Lifecycle lifecycle_{*this};
  Wire consensus_{machine_, Lane::consensus}, metadata_{machine_, Lane::metadata},
      queues_{machine_, Lane::queues};
  std::set<raft::NodeId> peers_, connected_;
  std::unique_ptr<App> app_;
  std::vector<lifecycle::Completion> start_waiters_;
  std::vector<std::function<void()>> stop_waiters_;
  std::string given_up_;
  std::size_t state_writes_{0}, votes_left_behind_{0};
  bool serves_{false}, app_failed_{false}, is_booting_{true};
};

}  // namespace warren::simulation::whole_nodes
