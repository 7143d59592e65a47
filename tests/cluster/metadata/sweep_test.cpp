// A member that sweeps at any pace agrees with one that deletes everything at once.

#include "cluster/metadata/sweep.h"

#include <random>

#include "cluster/metadata/own.h"
#include "tests/cluster/metadata/support.h"

namespace warren::metadata {
namespace {

struct SweepingNode : Node {
  void store(const Applied& applied) {
    for (const RowChange& row : applied.rows) {
      rows.erase(row.key);
      if (row.value) rows[row.key] = *row.value;
    }
  }
  void step(Obstacle first = {}) { store(Sweep::step(catalogue, 1, first).applied); }
  void clear_way(const Command& command) {
    for (; const auto obstacle = find_obstacle(catalogue, command); ++obstacles) step(*obstacle);
  }
  Result<Applied> apply_lazily(const Command& command) {
    Sweep::anticipate(catalogue, command, {});
    clear_way(command);
    auto applied = catalogue.apply(command, {0});
    if (applied) store(*applied);
    return applied;
  }
  int obstacles{0};
};

/// Uses few names, so that commands often meet the remains of earlier ones.
class CollidingCommands {
 public:
  explicit CollidingCommands(unsigned seed) : random_(seed) {}
  std::uint64_t below(std::uint64_t bound) { return random_() % bound; }

  Command logged() {
    const auto kind = below(100);
    if (kind < 42) return Bind{some_binding()};
    if (kind < 58) return DeclareQueue{some_queue()};
    if (kind < 70) return DeclareExchange{exchange(name('x'), true, below(2) == 0)};
    if (kind < 74) return Unbind{some_binding()};
    if (kind < 77) return DeleteQueue{"/", name('q')};
    if (kind < 80) return DeleteExchange{"/", name('x'), below(2) == 0};
    if (kind < 84) return DropTransient{member()};
    if (kind < 86) return DeleteQueues{{some_uid(), some_uid()}};
    if (kind < 89) return PauseQueue{some_uid()};
    if (kind < 91) return ChangeReplica{some_uid(), member()};
    if (kind < 95) return PutVhost{{.name = "/", .limits = {{"max-queues", 3 + below(4)}}}};
    const std::uint64_t id = member();
    if (kind < 99) return PutMember{{id, std::string(16, 'm'), std::to_string(id)}};
    return below(2) == 0 ? Command(DeleteVhost{"/"}) : Command(RemoveMember{id});
  }

  Command node_local() {
    QueueDef def = queue(name('q'), false);
    def.exclusive = true;
    def.uid = kOwnUids + ++own_uid_;
    const auto kind = below(8);
    if (kind == 0) return DeclareQueue{def};
    if (kind == 1) return DeleteQueue{"/", def.name};
    return Bind{some_binding()};
  }

 private:
  std::string name(char kind) { return kind + std::to_string(below(5)); }
  std::uint64_t member() { return 1 + below(3); }
  QueueUid some_uid() { return uid_ - below(12); }
  BindingDef some_binding() {
    const bool to_queue = below(5) != 0;
    return {"/", name('x'), name(to_queue ? 'q' : 'x'), to_queue, name('k'), {}};
  }
  QueueDef some_queue() {
    const bool delays = below(10) == 0, durable = below(3) == 0;
    QueueDef def = queue(name(delays ? 'x' : 'q'), durable);
    def.delays = delays;
    def.uid = ++uid_;
    def.home = member();
    if (durable) def.replicas = {def.home, def.home % 3 + 1};
    return def;
  }

  std::mt19937 random_;
  QueueUid uid_{100}, own_uid_{0};
};

/// The text may differ: a node-local queue decides which missing end of a binding is named.
std::optional<Errc> failure_code(const Result<Applied>& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

TEST(SweepTest, ResultsAndRowsDoNotDependOnThePace) {
  int obstacles = 0;
  for (unsigned seed = 1; seed <= 40; ++seed) {
    CollidingCommands commands(seed);
    Node eager;
    SweepingNode lazy;
    for (int n = 0; n < 1'500; ++n) {
      const Command command = commands.logged();
      ASSERT_EQ(failure_code(lazy.apply_lazily(command)), failure_code(eager.apply(command)))
          << "seed " << seed << ", command " << n;
      if (seed % 2 == 0) {
        const Command own = commands.node_local();
        lazy.clear_way(own);
        (void)NodeLocalQueues(lazy.catalogue).apply(own, {0});
      }
      if (lazy.catalogue.is_sweeping() && commands.below(8) == 0) lazy.step();
      if (lazy.catalogue.is_sweeping()) continue;
      ASSERT_EQ(lazy.rows, eager.rows) << "seed " << seed << ", command " << n;
      ASSERT_EQ(lazy.catalogue.check_invariants(), std::nullopt) << "seed " << seed;
    }
    obstacles += lazy.obstacles;
  }
  EXPECT_GT(obstacles, 1'000);
}

}  // namespace
}  // namespace warren::metadata
