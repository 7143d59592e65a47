#pragma once
// One node of the world of shared bodies: a replica with its repairs, over the shipped store.

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "cluster/replica/body_exchange.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/logs/queue_repair.h"
#include "storage/disc/disc_store_impl.h"
#include "tests/simulation/world/lossy_files.h"
#include "tests/simulation/world/world.h"
#include "tests/storage/store_support.h"

namespace warren::shared_copies {

using simulation::Violation;

/// Stands in for SHA-256. The bodies of this world are random.
inline std::string quick_digest(std::string_view bytes) {
  Prng prng(std::hash<std::string_view>()(bytes));
  std::string digest(sizeof(storage::BodyName), '\0');
  for (char& byte : digest) byte = static_cast<char>(prng.next());
  return digest;
}

class StoreHost final : public replica::Transport,
                        storage::Committer,
                        storage::Reader,
                        broker::CopyOwner {
 public:
  using Send = std::function<void(raft::NodeId to, std::string frame)>;

  StoreHost(const Clock& clock, Send send) : clock_(clock), send_(std::move(send)) {}
  ~StoreHost() override { lose_power(0); }
  StoreHost(const StoreHost&) = delete;
  StoreHost& operator=(const StoreHost&) = delete;

  void start(const replica::ReplicaOptions& options) {
    files_ = std::make_shared<simulation::LossyFiles>();
    env_ = rocksdb::NewCompositeEnv(files_);
    storage::DiscOptions disc;
    disc.path = folder_.store();
    disc.log_write_buffer_bytes = 8U << 20;
    disc.reclaim_interval = {};
    disc.growing_write_bytes = storage::kLongTailBytes;
    auto opened = storage::open_disc_store_on(env_.get(), disc, logger_);
    if (!opened) throw Violation{"no-silent-shrink", opened.error().text};
    store_ = std::move(*opened);
    // Hosts and their starts take turns, so that a run has bodies of both kinds.
    if ((options.incarnation + options.self.value) % 2 == 0) storage::allow_growing_tables(*store_);
    node = std::make_unique<replica::ReplicaNode>(
        options, *store_, static_cast<Committer&>(*this), *this, clock_, logger_,
        [](const std::function<void()>& work) { work(); }, [] {},
        [this](const Error& why) { on_unreadable(why); });
    bodies_ =
        std::make_unique<replica::BodyExchange>(*node, replica::BodyExchange::Links{quick_digest});
    copies = std::make_unique<replica::CopyRepair>(
        *node, replica::CopyRepair::Links{storage::scrub_of(*store_), [](auto) { return true; },
                                          [](auto) { return std::vector<raft::NodeId>(); },
                                          [](auto uid) { return "q" + std::to_string(uid); }});
    repair = std::make_unique<queue_logs::QueueRepair>(
        queue_logs::QueueRepair::Links{*node, *copies, clock_, logger_, [] {}});
    require(node->load([this](storage::GroupUid uid) { return machine(uid); }));
    store_->set_reader(this);
  }

  /// `random` decides how much is left of the writes that were not synced.
  void lose_power(std::uint64_t random) {
    if (!node) return;
    repair.reset();
    copies.reset();
    bodies_.reset();
    node.reset();
    unwritten_.clear();
    reads_.clear();
    files_->die();
    store_.reset();
    env_.reset();
    files_->lose(random, true);
  }

  std::unique_ptr<replica::StateMachine> machine(storage::GroupUid uid) {
    return std::make_unique<queue_logs::CopyMachine>(uid, queue_options_, budget_,
                                                     static_cast<CopyOwner&>(*this));
  }

  /// Writes what the last turn has submitted as one batch, and runs the next turn.
  void turn() {
    storage::WriteBatch group;
    auto pending = std::exchange(unwritten_, {});
    for (auto& [batch, done] : pending) group.append(std::move(batch));
    if (!pending.empty()) require(store_->write(group, storage::Durability::synced));
    for (auto& [batch, done] : pending) done({});
    while (!reads_.empty())
      for (const auto& step : std::exchange(reads_, {})) step();
    node->turn();
    replica::LogBudget::of(*node).enforce();
    bodies_->tick();
    copies->tick();
    repair->step();
  }

  /// Moves all rows into table files, and drops the dead ones.
  void compact() {
    auto& disc = dynamic_cast<storage::DiscStore&>(*store_);
    require(disc.flush_all());
    require(disc.compact_log());
  }
  void scrub() {
    storage::Scrub& scrub = *storage::scrub_of(*store_);
    for (const std::uint64_t pass = scrub.start(); scrub.state().passes < pass;)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  std::uint64_t bytes_written() const { return store_->stats().bytes_written; }

  /// Requires, here and below: the node is down, and was compacted before.
  std::uint64_t table_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& table : tables()) bytes += std::filesystem::file_size(table);
    return bytes;
  }
  /// Flips a bit in every place where the tables have these bytes.
  void flip(std::string_view mark) {
    for (const auto& table : tables()) {
      std::string bytes(std::filesystem::file_size(table), '\0');
      std::fstream file(table, std::ios::binary | std::ios::in | std::ios::out);
      file.read(bytes.data(), std::ssize(bytes));
      for (auto at = bytes.find(mark); at != std::string::npos; at = bytes.find(mark, at))
        bytes[at] ^= 1;
      file.seekp(0).write(bytes.data(), std::ssize(bytes));
    }
  }

  void send(raft::NodeId to, std::string frame) override { send_(to, std::move(frame)); }
  std::size_t unsent_bytes(raft::NodeId /*to*/) const override { return 0; }

  std::unique_ptr<replica::ReplicaNode> node;  ///< null while it is down
  std::unique_ptr<replica::CopyRepair> copies;
  std::unique_ptr<queue_logs::QueueRepair> repair;

 private:
  void submit(std::function<void()> work, std::function<void()> done) override {
    reads_.push_back(std::move(work));
    reads_.push_back(std::move(done));
  }
  bool row_done(std::size_t) override { return true; }
  std::int64_t read_ms() const override { return 0; }
  static void require(const Result<void>& result) {
    if (!result) throw Violation{"store-works", result.error().text};
  }
  std::vector<std::filesystem::path> tables() const {
    std::vector<std::filesystem::path> found;
    for (const auto& entry : std::filesystem::directory_iterator(folder_.store()))
      if (entry.path().extension() == ".sst") found.push_back(entry.path());
    return found;
  }

  void submit(storage::WriteBatch batch, storage::Durability /*how*/, Done done) override {
    unwritten_.emplace_back(std::move(batch), std::move(done));
  }
  std::int64_t stalled_ms() const override { return 0; }
  void stop() override {}

  void on_leadership(metadata::QueueUid /*uid*/, const replica::Leadership& /*now*/) override {}
  void on_unreadable(const Error& why) override { throw Violation{"damage-stays-small", why.text}; }
  void on_overruled(metadata::QueueUid /*uid*/) override {}

  const Clock& clock_;
  const Send send_;
  NullLogger logger_;
  storage::TempDir folder_;
  broker::QueueOptions queue_options_;
  broker::MemoryBudget budget_;
  std::shared_ptr<simulation::LossyFiles> files_;
  std::unique_ptr<rocksdb::Env> env_;
  std::unique_ptr<storage::Store> store_;
  std::unique_ptr<replica::BodyExchange> bodies_;
  std::vector<std::pair<storage::WriteBatch, Done>> unwritten_;  ///< a loss of power loses them
  std::vector<std::function<void()>> reads_;                     ///< run in the next turn
};

}  // namespace warren::shared_copies
