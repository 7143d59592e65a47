#pragma once
// A node's copy of a durable queue, without the group around it: the real machine, fed from a log
// in memory.

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "node/queues/queue/queue_machine.h"
#include "tests/node/queues/queue/copy_owner.h"

namespace warren::broker::test {

class FakeCopy {
 public:
  using Records = std::map<LogIndex, std::string>;
  using StoredRows = std::map<std::string, std::string>;

  /// Restores the checkpoint that covers the log up to `covers`, and applies the records behind it.
  FakeCopy(const StoredRows& rows, LogIndex covers, const Records& records) : applied_(covers) {
    EXPECT_TRUE(machine_.restore(Source(rows), covers));
    apply(records, ~LogIndex{0});
  }
  std::shared_ptr<Ledger> lead(LogIndex last) { return machine_.lead(kTerm, last); }
  void apply(const Records& records, LogIndex up_to) {
    for (auto at = records.upper_bound(applied_); at != records.end() && at->first <= up_to; ++at) {
      const raft::Slice body = raft::Slice::of(at->second);
      do machine_.apply({at->first, kTerm, body});
      while (machine_.unfinished());
      applied_ = at->first;
    }
  }
  /// Updates `rows`, and erases the records that the checkpoint replaces.
  void checkpoint(StoredRows& rows, Records& records) {
    Sink sink(rows);
    machine_.checkpoint(sink);
    const auto live = machine_.live();
    const std::set<LogIndex> keep(live.begin(), live.end());
    std::erase_if(records, [&](const auto& record) {
      return record.first <= applied_ && !keep.contains(record.first);
    });
  }

 private:
  class Source final : public replica::RowSource {
   public:
    explicit Source(const StoredRows& rows) : rows_(rows) {}
    Result<void> each(const Visit& visit) const override {
      for (const auto& [key, value] : rows_)
        if (auto done = visit(key, value); !done) return done;
      return {};
    }
    Result<raft::Slice> entry(raft::Index) const override {
      return make_error(Errc::not_found, "this log has no large records");
    }

   private:
    const StoredRows& rows_;
  };
  class Sink final : public replica::RowSink {
   public:
    explicit Sink(StoredRows& rows) : rows_(rows) {}
    void put(std::string_view key, std::string value) override {
      rows_[std::string(key)] = std::move(value);
    }
    void erase(std::string_view key) override { rows_.erase(std::string(key)); }

   private:
    StoredRows& rows_;
  };

  static constexpr raft::Term kTerm = 1;
  // A channel may keep the queue, and with it the ledger, for longer than its copy lives.
  static inline const QueueOptions options_{};
  static inline MemoryBudget budget_{};
  ReadingOwner owner_;
  QueueMachine machine_{7, options_, budget_, owner_};
  LogIndex applied_;
};

}  // namespace warren::broker::test
