#include "tests/simulation/combined/copy_comparer.h"

#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "node/queues/logs/content_comparison.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/state_comparison.h"
#include "tests/simulation/whole_nodes/app.h"

namespace warren::simulation::combined {
namespace {

using queue_logs::NumberLists;

class WholeNodeComparisonHost final : public queue_logs::ComparisonHost {
 public:
  explicit WholeNodeComparisonHost(const whole_nodes::Machine& machine)
      : machine_(machine), app_(*machine.app()), life_(app_.loop().life()) {}

  bool is_running() override { return !life_.expired() && !app_.core().is_stopping(); }

 private:
  raft::NodeId self() override { return app_.group().self(); }
  const replica::ReplicaNode& replica() override { return app_.group().replica(); }
  const metadata::QueueDef* queue(metadata::QueueUid uid) override {
    return app_.broker().catalogue().find_queue(uid);
  }
  queue_logs::CopyMachine* copy(metadata::QueueUid uid) override {
    return queue(uid) == nullptr ? nullptr : queue_logs::sound_copy(app_.group().replica(), uid);
  }
  metadata::QueueUid next_copy(metadata::QueueUid last) override {
    return app_.queue_groups().members().next_to_look_at({}, last);
  }
  const std::set<metadata::QueueUid>& uncompared() override {
    return app_.queue_groups().changes().uncompared;
  }
  /// No entry of this simulation is that large.
  std::uint64_t large_digest(metadata::QueueUid, raft::Index) override { return 0; }
  std::int64_t processor_us() override { return 0; }

  std::set<std::uint64_t> peers() override {
    std::set<std::uint64_t> answering;
    for (const whole_nodes::Machine* other : machine_.site.machines())
      if (other != &machine_ &&
          app_.broker().catalogue().find_member(other->id().value) != nullptr &&
          app_.group().answers(other->id()))
        answering.insert(other->id().value);
    return answering;
  }

  void after(Millis ms, std::function<void()> then) override {
    app_.loop().after(ms, [&app = app_, then = std::move(then)] {
      if (!app.core().is_stopping()) then();
    });
  }

  /// The answer is looked at after a fixed time, and is empty if it has not arrived by then.
  void ask(std::uint64_t peer, const queue_logs::DigestRequest& request, Answer done) override {
    constexpr Millis kAnswerMs = 50;
    const auto answer = std::make_shared<NumberLists>();
    after(kAnswerMs, [answer, done = std::move(done)] { done(*answer); });
    const whole_nodes::Machine* other = machine_.site.find(raft::NodeId(peer));
    if (other == nullptr || other->app() == nullptr || machine_.site.is_cut(machine_, *other))
      return;
    const auto there = std::make_shared<WholeNodeComparisonHost>(*other);
    there->after(1, [there, request, answer] {
      answer_digest_request(there, request,
                            [answer](NumberLists lists) { *answer = std::move(lists); });
    });
  }

  const whole_nodes::Machine& machine_;
  whole_nodes::App& app_;
  const std::weak_ptr<const void> life_;
};

struct NodeComparisons {
  static constexpr Millis kIntervalMs = 2'000;

  explicit NodeComparisons(const whole_nodes::Machine& machine)
      : host(std::make_shared<WholeNodeComparisonHost>(machine)),
        states(
            host, kIntervalMs,
            {[](std::size_t) {}, [&machine](const auto& def, auto) { fail(machine, "state", def); },
             [] { return false; }}),
        contents(host, kIntervalMs,
                 [&machine](const auto& def, auto, auto) { fail(machine, "messages", def); }) {}

  static void fail(const whole_nodes::Machine& machine, const char* part,
                   const metadata::QueueDef& def) {
    throw Violation{"copies-agree", fmt::format("the copy of '{}' on h{} differs in its {}",
                                                def.name, machine.slot, part)};
  }

  const std::shared_ptr<WholeNodeComparisonHost> host;
  queue_logs::StateComparison states;
  queue_logs::ContentComparison contents;
};

using ComparisonsByMachine = std::map<int, std::unique_ptr<NodeComparisons>>;

void start_comparisons(whole_nodes::Site& site, const std::shared_ptr<ComparisonsByMachine>& all) {
  site.world.after(1'000'000, [&site, all = all] { start_comparisons(site, all); });
  for (const whole_nodes::Machine* machine : site.machines()) {
    std::unique_ptr<NodeComparisons>& running = (*all)[machine->slot];
    if (machine->app() != nullptr && !machine->app()->core().is_stopping() &&
        (!running || !running->host->is_running()))
      running = std::make_unique<NodeComparisons>(*machine);
  }
}

}  // namespace

void compare_copies(whole_nodes::Site& site) {
  start_comparisons(site, std::make_shared<ComparisonsByMachine>());
}

}  // namespace warren::simulation::combined
