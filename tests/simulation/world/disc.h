#pragma once
// A simulated disc: a store and its committer, in virtual time, over a medium that keeps the rows.
// Writes become visible and durable when their sync ends; a crash decides the one in flight by chance and
// forgets what was queued behind it.

#include "storage/api/committer.h"
#include "storage/api/reader.h"
#include "tests/simulation/world/medium.h"
#include "tests/simulation/world/world.h"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace warren::simulation {

class Disc final : public storage::Store, public storage::Committer, public storage::Scrub, private storage::Reader {
 public:
  /// While this object lives, the node's event loop runs, and must read no entry or checkpoint.
  class OnLoop {
   public:
    explicit OnLoop(Disc& disc, bool is_on = true) : disc_(disc), was_(std::exchange(disc.is_on_loop_, is_on)) {}
    ~OnLoop() { disc_.is_on_loop_ = was_; }
    OnLoop(const OnLoop&) = delete;
    OnLoop& operator=(const OnLoop&) = delete;

   private:
    Disc& disc_;
    const bool was_;
  };

  Disc(World& world, StoreKind kind);

  bool has_read_stalls{true};  ///< One read in a hundred takes up to 50 ms longer.
  Micros sync_time{0};         ///< Each sync takes about this much longer, which is no fault.

  // Store
  Result<void> write(const storage::WriteBatch& batch, storage::Durability durability) override {
    return medium_->apply(batch, durability);
  }
  Result<std::optional<std::string>> get(storage::Keyspace space, std::string_view key) const override {
    check_read(space);
    auto got = medium_->get(space, key);
    if (!got && got.error().code == Errc::corruption && on_broken) on_broken(got.error());
    return got;
  }
  Result<std::unique_ptr<storage::Iterator>> scan(storage::Keyspace space, std::string_view from,
                                                  std::string_view to) const override {
    check_read(space);
    return medium_->scan(space, from, to);
  }
  bool is_lost(storage::Keyspace space, std::string_view key) const override { return !medium_->get(space, key); }
  std::int64_t read_ms() const override { return world_.now() < slow_.until ? slow_.each / 1000 : 0; }
  void set_floor(storage::GroupUid uid, storage::Floor floor) override {
    if (floor.checkpoint >= floors_[uid].checkpoint) floors_[uid] = floor;
    medium_->set_floor(uid, std::move(floor));
  }
  /// The medium may still have rows below it.
  storage::Floor floor_of(storage::GroupUid uid) { return floors_[uid]; }
  void retire(storage::GroupUid uid) override { medium_->retire(uid); }
  void floors_loaded() override { medium_->floors_loaded(); }
  bool is_behind() const override { return world_.now() < slow_.until; }
  storage::StoreStats stats() const override { return stats_; }
  void close() override {}

  // Committer
  void submit(storage::WriteBatch batch, storage::Durability durability, Done done) override;
  std::int64_t stalled_ms() const override;
  void stop() override {}

  // Scrub: a pass takes no time.
  std::uint64_t start() override { return ++scrubs_; }
  storage::ScrubState state() const override { return {}; }
  std::vector<storage::LostRows> lost() const override { return medium_->flipped(); }
  std::uint64_t losses() const override { return scrubs_; }

  /// As storage::DiscOptions: damage was met, and the process must end.
  std::function<void(const Error&)> on_broken;

  /// Before the first use and after every crash.
  Result<void> open() {
    set_reader(nullptr);
    return medium_->open();
  }
  /// From now on reads take time, and their results come through `post`.
  void begin_serving(std::function<void(std::function<void()>)> post);

  // Faults
  /// The process died: the sync in flight may or may not have reached the disc.
  void crash();
  /// No room for `length`: writes fail, also after a restart.
  void fill(Micros length) { full_until_ = world_.now() + length; }
  void stall(Micros extra) { stall_until_ = std::max(stall_until_, world_.now() + extra); }
  /// Each sync and each read takes about `each`, for `length`.
  void slow_down(Micros each, Micros length = 10'000'000) { slow_ = {each, world_.now() + length}; }
  void fail_next() { fail_next_ = true; }
  /// The next write gets there whole, but its sync says that it failed.
  void fail_sync() { fail_sync_ = true; }
  void heal() {
    fail_next_ = fail_sync_ = false;
    stall_until_ = 0;
    slow_ = {};
    full_until_ = 0;
    if (!inflight_.empty()) finish_at(world_.now() + 1'000);
  }
  // Of the medium.
  bool tidy() { return broken_ || medium_->tidy(); }
  bool rot() { return medium_->rot(); }
  bool flip(const std::string& log_key) { return medium_->flip(log_key); }
  bool rotten() const { return medium_->rotten(); }
  void age(storage::GroupUid group) { medium_->age(group); }
  bool damage(storage::GroupUid group) { return medium_->damage(group); }
  bool take_snapshot() { return medium_->take_snapshot(); }
  void restore_snapshot() { medium_->restore_snapshot(); }
  void wipe() { medium_->wipe(); }
  bool holds(storage::GroupUid group, std::uint64_t index) const { return medium_->holds(group, index); }

 private:
  struct Pending {
    storage::WriteBatch batch;
    storage::Durability durability;
    Done done;
  };
  /// All of them as one, as group commit writes them.
  static storage::WriteBatch grouped(std::vector<Pending>& all);
  void submit(std::function<void()> work, std::function<void()> done) override;
  bool row_done(std::size_t) override { return !read_chance_.chance(1, 32); }
  void check_read(storage::Keyspace space) const;
  void kick();
  void finish_at(Micros when);
  void finish();

  World& world_;
  std::unique_ptr<Medium> medium_;
  std::map<storage::GroupUid, storage::Floor> floors_;
  std::deque<Pending> queue_;
  std::vector<Pending> inflight_;
  Micros inflight_since_{0};
  Micros stall_until_{0};
  Micros full_until_{0};
  struct {
    Micros each{0}, until{0};
  } slow_;
  bool fail_next_{false};
  bool fail_sync_{false};
  bool broken_{false};
  std::uint64_t sync_{0};  ///< the one in flight; an event of another is out of date
  std::uint64_t scrubs_{0};
  storage::StoreStats stats_;
  Prng read_chance_{world_.prng};
  std::function<void(std::function<void()>)> post_;
  bool is_on_loop_{false};
};

}  // namespace warren::simulation
