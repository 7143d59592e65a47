#pragma once
// The shipped NodeCore on a store that the test may crash. Its committer writes when it is told to,
// and its clients are fed frames.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/placement/copy_places.h"
#include "node/app/app_options.h"
#include "node/app/core/node_core.h"
#include "node/net/loop.h"
#include "storage/faulty/faulty_store.h"
#include "storage/journal/inline_committer.h"
#include "storage/memory/memory_store.h"
#include "tests/node/broker/broker_fixture.h"

namespace warren::server::test {

using broker::test::TestClient;

/// One life of a node, from start-up to a crash or a stop. Its clock stands still, so that only the
/// test causes writes.
/// Owner: the test; `store` outlives it.
class StoreNode final : private NodeShell, private Scheduler {
 public:
  explicit StoreNode(storage::FaultyStore& store)
      : committer_(store, storage::InlineCommitter::Mode::manual) {
    constexpr std::uint64_t kMemoryBytes = std::uint64_t{16} << 30;
    const config::MemoryLimits memory{kMemoryBytes,
                                      config::memory_watermark(settings_.alarms, kMemoryBytes)};
    identity_.incarnation = ++incarnations()[&store];
    // The pipes need a network to learn the incarnation, by which the queues tell the publishes of
    // this life from repetitions.
    identity_.queues = &network_;
    identity_.protection = config::make_protection_settings(config::Config());
    identity_.introduction = {metadata::PutCluster{{std::string(16, 'c'), "test", {}}}};
    core_ = std::make_unique<NodeCore>(
        NodeCore::Links{*this, *this, log_, settings_, identity_, store, committer_, nullptr},
        memory, broker_options(settings_, identity_, config::memory_sizes(settings_, memory)),
        [this](const std::function<void()>& work, std::function<void()> done) {
          work();
          defer(std::move(done));
        });
    loop_.on_turn([this] { core_->turn(); });
  }
  ~StoreNode() override {
    clients.clear();
    core_->links().store.on_floors_wanted(nullptr);
    core_->group().stop();
    committer_.drop_pending();
  }

  Result<void> start() {
    core_->start([this](const Result<void>& result) { started_ = result; });
    settle();
    if (started_ && broker().vhost("/") == nullptr) seed();
    return started_;
  }
  void seed() {
    metadata::PutVhost vhost;
    vhost.def.name = "/";
    metadata::PutUser user;
    user.def.name = "guest";
    user.def.hashing_algorithm = access::kDefaultHashing;
    user.def.password_hash =
        *access::hash_password(access::kDefaultHashing, "secret", [](auto salt) { salt[0] = 7; });
    broker().apply_all({vhost, user, metadata::PutPermission{{"guest", "/", ".*", ".*", ".*"}}},
                       [](const Result<void>& r) { ASSERT_TRUE(r); });
    settle();
  }
  TestClient& connect(std::initializer_list<std::uint16_t> channels = {1}) {
    auto& client = *clients.emplace_back(std::make_unique<TestClient>(broker()));
    for (const auto number : channels) client.send(number, amqp::ChannelOpen{});
    run();
    (void)client.receive();
    return client;
  }

  /// Whatever the loop has ready; nothing reaches the store.
  void run() {
    loop_.io().restart();
    loop_.io().poll();
  }
  /// One group commit, and what its completions bring about. Gives how many submissions it held.
  std::size_t commit() {
    const std::size_t n = committer_.pump();
    run();
    return n;
  }
  /// Until nothing is left to write; lazy records too.
  void settle() {
    for (int i = 0; i < 50; ++i) {
      run();
      if (committer_.pending() == 0) core_->stack().flush_lazy();
      run();  // A Raft group writes in the next turn.
      if (committer_.pending() == 0) return;
      commit();
    }
  }
  void checkpoint_all() { 
    journal().write_checkpoints();
    core_->group().replica().write_checkpoints([] {});
    want_turn();
  }

  broker::Broker& broker() { return core_->broker(); }
  queue_logs::Journal& journal() { return core_->stack().journal(); }
  Loop& loop() { return loop_; }
  storage::InlineCommitter& committer() { return committer_; }

  std::optional<Error> failure;
  std::vector<std::unique_ptr<TestClient>> clients;

 private:
  // Scheduler
  Millis wall_ms() const override { return clock_.wall_ms(); }
  Millis steady_ms() const override { return clock_.steady_ms(); }
  const Clock& exact_clock() const override { return clock_; }
  void defer(std::function<void()> work) override { loop_.defer(std::move(work)); }
  void after(Millis delay, std::function<void()> work) override {
    if (delay <= 0) defer(std::move(work));
  }
  void want_turn() override { loop_.want_turn(); }

  // NodeShell
  void random(std::span<char> into) override {
    for (char& c : into) c = static_cast<char>(prng_.next());
  }
  std::int64_t steady_us() const override { return steady_ms() * 1000; }
  Millis running_ms() const override { return steady_ms(); }
  Millis processor_ms() const override { return 0; }
  placement::DiscSpace disc_space() const override { return {}; }
  bool has_disc_alarm() const override { return false; }
  bool is_disc_full() const override { return false; }
  void set_timer(Millis delay, std::function<void()> work) override {
    after(delay, std::move(work));
  }
  void run_in_slices(std::string_view, std::function<bool()> step) override {
    defer([this, step = std::move(step)]() mutable {
      if (step()) run_in_slices({}, std::move(step));
    });
  }
  void run_measured(std::string_view, const std::function<void()>& work) override { work(); }
  void on_tick() override {}
  void prepare_for_clients(lifecycle::Completion done) override { done({}); }
  Result<void> open_ports() override { return {}; }
  void close_ports() override {}
  std::size_t client_count() const override { return clients.size(); }
  void send_clients_away(const char*, std::size_t) override { drop_clients(); }
  void stop_serving() override { drop_clients(); }
  void drop_clients() override { clients.clear(); }
  void begin_background_reads() override {}
  void stop_writing() override {}
  void on_store_failed(const Error& why) override { failure = why; }

  /// How often a node was started on a store.
  static std::map<const void*, std::uint64_t>& incarnations() {
    static std::map<const void*, std::uint64_t> all;
    return all;
  }

  struct NoPeers final : replica::Transport {
    void send(raft::NodeId, std::string) override {}
    std::size_t unsent_bytes(raft::NodeId) const override { return 0; }
  } network_;
  Loop loop_;
  ManualClock clock_;
  Prng prng_{1};
  NullLogger log_;
  const config::Settings settings_{config::make_settings(config::Config())};
  AppIdentity identity_;
  storage::InlineCommitter committer_;
  Result<void> started_{make_error(Errc::timeout, "the node has not started")};
  std::unique_ptr<NodeCore> core_;
};

}  // namespace warren::server::test
