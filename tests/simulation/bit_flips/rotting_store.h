#pragma once
// A store in memory whose rows can be made unreadable. It answers as storage/disc does when a block
// is damaged.

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "storage/api/scrub.h"
#include "storage/memory/memory_store.h"

namespace warren::bit_flips {

using storage::Keyspace;

class RottingStore final : public storage::Store, public storage::Scrub {
 public:
  /// Answers false when there is no such row. Nobody knows of it until it is read or scrubbed.
  bool rot(Keyspace space, const std::string& key) {
    return rows_.get(space, key).value() && rotten_.emplace(space, key).second;
  }

  Result<void> write(const storage::WriteBatch& batch, storage::Durability durability) override {
    for (const auto& op : batch.ops())
      if (op.space == Keyspace::log) rotten_.erase({op.space, op.key});
    return rows_.write(batch, durability);
  }
  Result<std::optional<std::string>> get(Keyspace space, std::string_view key) const override {
    if (rotten_.contains({space, std::string(key)})) return make_error(Errc::corruption, "rotten");
    return rows_.get(space, key);
  }
  Result<std::unique_ptr<storage::Iterator>> scan(Keyspace space, std::string_view from,
                                                  std::string_view to) const override {
    const auto bad = rotten_.lower_bound({space, std::string(from)});
    if (bad == rotten_.end() || bad->first != space || (!to.empty() && bad->second >= to))
      return rows_.scan(space, from, to);
    return std::unique_ptr<storage::Iterator>(
        std::make_unique<EndsInError>(rows_.scan(space, from, bad->second).value()));
  }
  void set_floor(storage::GroupUid uid, storage::Floor floor) override {
    rows_.set_floor(uid, std::move(floor));
  }
  void retire(storage::GroupUid uid) override { rows_.retire(uid); }
  void floors_loaded() override { rows_.floors_loaded(); }
  storage::StoreStats stats() const override { return rows_.stats(); }
  void close() override {}

  std::uint64_t start() override { return ++passes_; }
  storage::ScrubState state() const override { return {}; }
  std::uint64_t losses() const override { return passes_; }
  std::vector<storage::LostRows> lost() const override {
    std::vector<storage::LostRows> all;
    for (const auto& [space, key] : rotten_)
      all.push_back({space, key,
                     space != Keyspace::log
                         ? key + '\0'
                         : storage::log_key(load_be<std::uint64_t>(key.data()),
                                            load_be<std::uint64_t>(key.data() + 8) + 1)});
    return all;
  }

 private:
  class EndsInError final : public storage::Iterator {
   public:
    explicit EndsInError(std::unique_ptr<storage::Iterator> good) : good_(std::move(good)) {}
    bool valid() const override { return good_->valid(); }
    void next() override { good_->next(); }
    std::string_view key() const override { return good_->key(); }
    std::string_view value() const override { return good_->value(); }
    Result<void> status() const override {
      return valid() ? Result<void>() : make_error(Errc::corruption, "rotten");
    }

   private:
    std::unique_ptr<storage::Iterator> good_;
  };

  storage::MemoryStore rows_;
  std::set<std::pair<Keyspace, std::string>> rotten_;
  std::uint64_t passes_{0};
};

}  // namespace warren::bit_flips
