#pragma once
// Three brokers in virtual time with MQTT's cluster state. Everything that is published reaches the
// queue "out" on node 1, which also leads.

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/broker/owners/local_owners.h"
#include "node/message/properties.h"
#include "node/protocols/mqtt/state/retained.h"
#include "node/protocols/mqtt/state/sessions.h"
#include "tests/node/queues/pipe/pipe_fixture.h"

namespace warren::broker::mqtt_state {

using test::MemberId;
using Bodies = std::vector<std::string>;

/// A connection as the protocol has it.
struct Device {
  MemberId node{0};
  SessionHandle handle;
  std::optional<Result<bool>> opened;
  std::optional<Displaced> displaced;
  bool is_open() const { return opened && opened->has_value() && !displaced; }
};

class StateCluster : public test::ClusterTest {
 protected:
  /// The time at which each dead node has died.
  using Deaths = std::shared_ptr<std::map<MemberId, Millis>>;

  class Env final : public test::ClusterEnv {
   public:
    Env(Group group, Disc disc, Deaths deaths)
        : ClusterEnv(std::move(group), std::move(disc)), deaths_(std::move(deaths)) {}
    void propose(std::vector<metadata::Command> commands,
                 std::function<void(std::vector<Result<void>>)> done,
                 const Requester& requester) override {
      if (!is_busy) return ClusterEnv::propose(std::move(commands), std::move(done), requester);
      backlog.emplace_back(std::move(commands), std::move(done));
    }
    void work_off_backlog() {
      is_busy = false;
      for (auto& [commands, done] : std::exchange(backlog, {}))
        propose(std::move(commands), std::move(done), {});
    }
    /// While this is set, the node's changes of the metadata wait in `backlog`.
    bool is_busy{false};
    std::vector<
        std::pair<std::vector<metadata::Command>, std::function<void(std::vector<Result<void>>)>>>
        backlog;

    Millis dead_for_ms(std::uint64_t member) const override {
      const auto death = deaths_->find(member);
      return death == deaths_->end() ? 0 : 1 + steady_ms() - death->second;
    }

   private:
    Deaths deaths_;
  };

  StateCluster() : StateCluster(std::make_shared<Deaths::element_type>()) {}
  explicit StateCluster(const Deaths& deaths)
      : ClusterTest(3,
                    [deaths](MemberId, Env::Group group, Env::Disc disc) {
                      return std::make_unique<Env>(std::move(group), std::move(disc), deaths);
                    }),
        deaths_(deaths) {
    everywhere(metadata::PutCluster{{std::string(16, 'c'), "test", {"lasting_transfers"}}});
    for (Node& each : nodes_) {
      everywhere(metadata::PutMember{{each.id, std::string(16, static_cast<char>(each.id)),
                                      "rabbit@n" + std::to_string(each.id)}});
      install(each.id);
    }
    queue_on(1, "out");
    everywhere(metadata::Bind{{"/", "amq.topic", "out", true, "#", {}}});
  }

  Env& env_of(MemberId id) { return dynamic_cast<Env&>(*node(id).env); }
  void install(MemberId id) {
    node(id).env->prng = Prng(++incarnation_);
    install_sessions(broker(id), [id] { return id == 1; });
  }
  /// The other nodes cannot tell this from a stall.
  void lose_power(MemberId id) {
    const ManualClock clock = node(id).env->clock;
    kill(id);
    node(id).env->clock = clock;
    (*deaths_)[id] = clock.steady_ms();
  }
  void crash(MemberId id) {
    lose_power(id);
    for (const Node& other : nodes_)
      if (other.alive) silent_members_of(other.id).on_process_ended(id);
  }
  void start(MemberId id) {
    restart(id);
    install(id);
    deaths_->erase(id);
    for (const Node& other : nodes_) {
      if (other.id == id || !other.alive) continue;
      silent_members_of(other.id).revoke_end(id);
      join(id, other.id);
    }
    settle();
  }
  void run(Millis ms) {
    for (; ms > 0; ms -= 500) {
      for (Node& each : nodes_)
        if (each.alive) each.broker->tick();
      pass(500);
    }
  }

  StoredMessage message(const std::string& topic, std::string_view body, bool retain = false,
                        std::optional<std::string> expiration = {}) {
    amqp::BasicProperties properties;
    properties.delivery_mode = 2;
    properties.expiration = std::move(expiration);
    const auto now = static_cast<std::uint64_t>(node(1).env->wall_ms());
    return {
        topic,
        make_record("amq.topic", "key", amqp::encode_properties(properties), body, nullptr, now),
        retain};
  }
  Connect persistent(std::string id, std::uint32_t expiry_s = 3'600) {
    return {"/", std::move(id), false, expiry_s};
  }
  Connect with_will(Connect connect, std::string_view body, std::uint32_t delay_s = 0) {
    connect.will = Will{message("will", body), delay_s};
    return connect;
  }
  /// Begins to connect, and does not wait for the answer.
  std::unique_ptr<Device> dial(MemberId id, Connect connect) {
    auto device = std::make_unique<Device>();
    device->node = id;
    device->handle.open(
        sessions_of(broker(id)), std::move(connect),
        [self = device.get()](const Result<bool>& present) { self->opened = present; },
        [self = device.get()](Displaced why) { self->displaced = why; });
    return device;
  }
  std::unique_ptr<Device> connect(MemberId id, Connect connect) {
    auto device = dial(id, std::move(connect));
    settle();
    EXPECT_TRUE(device->is_open());
    return device;
  }
  static bool present(const std::unique_ptr<Device>& device) { return device->opened->value(); }

  Bodies published() {
    settle();
    return drain(1, "out");
  }
  Bodies retained(MemberId id, std::string filter, std::size_t step = 2) {
    Bodies found;
    RetainedWalk walk("/", std::move(filter));
    const auto note = [&](std::string_view topic, MessageView kept) {
      found.push_back(std::string(topic) + "=" + std::string(kept.body()));
      return true;
    };
    while (walk.some(broker(id).catalogue(), broker(id).wall_ms(), step, note)) continue;
    return found;
  }
  std::ptrdiff_t entries() {
    const metadata::ClientState& state = *state_of(broker(1).catalogue(), "/");
    return std::distance(state.begin(), state.end());
  }

 private:
  SilentMembers& silent_members_of(MemberId id) {
    return broker(id).clients().owners().silent_members;
  }

  Deaths deaths_;
};

}  // namespace warren::broker::mqtt_state
