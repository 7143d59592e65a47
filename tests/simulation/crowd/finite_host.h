#pragma once
// A simulated machine whose processor and disc take time. Work that arrives while the processor is
// busy waits, so a node can be overloaded and its timers can be late.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "storage/api/committer.h"
#include "storage/memory/memory_store.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation {

/// Processor time in nanoseconds, in the order of magnitude of a profile of real nodes.
struct Costs {
  static constexpr std::int64_t kTurn = 10'000;
  static constexpr std::int64_t kConsensusByte = 50;  ///< sent or received
  static constexpr std::int64_t kPipeByte = 200;      ///< the same
  static constexpr std::int64_t kRow = 4'000;         ///< handed to the disc
  static constexpr std::int64_t kRouting = 500;       ///< for each queue of a publish
  static constexpr std::int64_t kCommand = 10'000;    ///< applied to the catalogue
};

class FiniteHost final : public storage::Committer {
 public:
  using Work = std::function<void()>;

  /// `turn` ends each round of the event loop, and returns whether another round is wanted.
  FiniteHost(World& world, std::int64_t slowdown, std::function<bool()> turn)
      : world_(world), slowdown_(slowdown), turn_(std::move(turn)) {}

  storage::MemoryStore store;

  /// Runs `work` in the next round.
  void post(Work work);
  /// Runs `work` when the loop has read the `bytes` from `peer`. A round reads a bounded amount
  /// from each peer. Work that goes `ahead` passes all but the bytes in the socket's buffer.
  void receive(std::uint64_t peer, std::size_t bytes, bool ahead, Work work);
  /// The bytes from `peer` that do not fit into the socket's buffer.
  std::size_t unsent_from(std::uint64_t peer) const;
  void wake();

  /// Adds to the time of the current round.
  void charge(std::int64_t nanoseconds) { round_ns_ += nanoseconds; }
  /// Runs `effect` at the end of the current round.
  void emit(Work effect) { effects_.push_back(std::move(effect)); }
  /// All charges so far, at full speed.
  Micros work_us() const { return work_ns_ / 1'000; }

  void freeze(Micros length) { busy_until_ = world_.now() + length; }
  /// Ends the process. Writes that were not synced are lost.
  void crash();

  // storage::Committer
  void submit(storage::WriteBatch batch, storage::Durability durability, Done done) override;
  std::int64_t stalled_ms() const override;
  void stop() override {}

 private:
  static constexpr std::size_t kSocketBytes = 1 << 20, kReadBytes = 256 << 10;

  struct Socket {
    std::deque<std::pair<std::size_t, Work>> frames;
    std::size_t bytes{0};
  };
  struct Write {
    storage::WriteBatch batch;
    Done done;
  };

  void run_round();
  void start_sync();

  World& world_;
  const std::int64_t slowdown_;
  std::function<bool()> turn_;
  std::uint64_t life_{0};
  std::vector<Work> posted_, effects_;
  std::map<std::uint64_t, Socket> sockets_;
  bool is_woken_{false};
  Micros busy_until_{0};
  std::int64_t round_ns_{0}, work_ns_{0};
  std::vector<Write> queued_, syncing_;
  Micros sync_since_{0};
};

}  // namespace warren::simulation
