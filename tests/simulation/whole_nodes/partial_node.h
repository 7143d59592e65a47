#pragma once
// A base for a world that runs single classes of cluster/lifecycle on a part of a node. The world
// of the members has the metadata's Raft group and no queues. It overrides the parts that it has,
// and the use of anything else ends the run.

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/lifecycle/host.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation {

class PartialNode : public lifecycle::Host,
                    public lifecycle::Member,
                    public Scheduler,
                    public membership::OperationsEnv {
 public:
  explicit PartialNode(const Clock& clock) : clock_(clock) {}

  void after(Millis delay, std::function<void()> work) override = 0;

 protected:
  using Completion = lifecycle::Completion;

  [[noreturn]] static void absent(const char* part) {
    throw Violation{"simulator", fmt::format("this world has no {}", part)};
  }

  // Scheduler
  Millis steady_ms() const override { return clock_.steady_ms(); }
  Millis wall_ms() const override { return clock_.wall_ms(); }
  const Clock& exact_clock() const override { return clock_; }
  void defer(std::function<void()> work) override { after(0, std::move(work)); }

  // lifecycle::Host
  membership::OperationsEnv& env() const override { return node_; }
  membership::Operations& operations() const override { absent(__func__); }
  Scheduler& scheduler() const override { return node_; }
  const lifecycle::Options& options() const override { return options_; }
  void put_state_soon(membership::LocalState state, Completion done) override {
    done(env().put_state(std::move(state)));
  }
  bool is_writing_state() const override { return false; }
  bool has_state_write_failed() const override { return false; }
  lifecycle::Member* member() const override { return &node_; }
  bool serves() const override { absent(__func__); }
  bool app_stops() const override { absent(__func__); }
  void start_app(Completion) override { absent(__func__); }
  void stop_app(std::function<void()>) override { absent(__func__); }
  void outrun(std::uint64_t) override { absent(__func__); }
  void form(membership::Done) override { absent(__func__); }
  std::vector<metadata::Command> introduction() const override { absent(__func__); }
  void set_peers(const std::vector<metadata::MemberDef>&) override { absent(__func__); }
  bool is_connected(raft::NodeId) const override { absent(__func__); }
  std::uint64_t ended_process(raft::NodeId) const override { absent(__func__); }
  void ask_members(const std::vector<std::string>&, const std::string&, const boost::json::object&,
                   Millis, std::function<void(const Answers&)>) override {
    absent(__func__);
  }
  membership::NodeBrief own_brief() const override { absent(__func__); }

  // lifecycle::Member
  raft::NodeId self() const override { return table().self(); }
  const metadata::Catalogue& catalogue() const override { return table().catalogue(); }
  replica::RollbackGuard& guard() const override { absent(__func__); }
  void apply(const metadata::Command& command, Completion done) override {
    apply_all({command}, std::move(done));
  }
  void apply_all(std::vector<metadata::Command>, Completion) override { absent(__func__); }
  Result<void> change_config(const raft::Config&) override { absent(__func__); }
  Millis without_majority_ms() const override { absent(__func__); }
  void rest() override { absent(__func__); }
  bool has_disc_alarm() const override { absent(__func__); }
  void members_changed() override { absent(__func__); }
  bool hand_leaders_over(const std::function<bool(raft::NodeId)>&) override { absent(__func__); }
  std::size_t copies_to_fill() const override { absent(__func__); }
  std::size_t queue_votes_to_give() const override { absent(__func__); }
  bool is_logging_backlogs() const override { absent(__func__); }
  raft::NodeId leader_of(metadata::QueueUid) const override { absent(__func__); }
  std::size_t dead_letters_under_way() const override { absent(__func__); }
  Millis syncs_ms(int) const override { absent(__func__); }
  bool may_have_lost_its_vote(const metadata::QueueDef&, bool) const override { absent(__func__); }
  std::uint64_t incarnation_of(raft::NodeId) const override { absent(__func__); }
  bool broker_answers(raft::NodeId) const override { absent(__func__); }
  void on_node_down(raft::NodeId, bool) override { absent(__func__); }

  // membership::OperationsEnv, for a world without state files
  const std::string& self_name() const override { absent(__func__); }
  const membership::LocalState& state() const override { return state_; }
  Result<void> put_state(membership::LocalState) override { absent(__func__); }
  Result<void> wipe_data() override { absent(__func__); }
  std::string new_id() override { absent(__func__); }
  void ask(const std::string&, std::string, boost::json::object, Millis, Answer) override {
    absent(__func__);
  }
  void start_quietly(Completion) override { absent(__func__); }
  void stop_quietly(std::function<void()>) override { absent(__func__); }
  std::vector<std::string> queues_with_messages() const override { absent(__func__); }
  void say(const std::string& text) override { log().info(LogArea::cluster, "{}", text); }
  void say_of_round(const std::string& text) override { say(text); }
  void warn(const std::string& text) override { say(text); }

  lifecycle::Options options_;

 private:
  PartialNode& node_{*this};
  const Clock& clock_;
  membership::LocalState state_;
};

}  // namespace warren::simulation
