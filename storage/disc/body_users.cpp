#include "storage/disc/body_users.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "storage/disc/lost_ranges.h"

namespace warren::storage {
namespace {

/// A table is rewritten whenever the keepers of its bodies (see keeper()) are dead. With keepers in
/// a scrambled order, emptying 100 queues one after the other causes about five rewrites instead of
/// 100.
std::uint64_t keeper_rank(GroupUid uid) { return uid * 0x9e37'79b9'7f4a'7c15U; }

}  // namespace

bool is_body_range(const LostRows& rows) {
  return rows.space == Keyspace::log && rows.from < log_key(kBodyGroup + 1, 0);
}

void BodyUsers::attach(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& log) {
  log_ = &log;
  db_ = &db;
}

/// A group without a floor is either new, or was retired and then forgotten after its last row was
/// deleted.
bool BodyUsers::is_live(BodyUser user, const FloorSnapshot& floors) const {
  if (const auto* group = floors.find(user.uid)) return !judge(group, user.uid, user.index).dead;
  rocksdb::DB* const db = db_;
  rocksdb::PinnableSlice row;
  return db == nullptr ||
         !db->Get(rocksdb::ReadOptions(), log_, log_key(user.uid, user.index), &row).IsNotFound();
}

std::optional<BodyUser> BodyUsers::keeper(const SharedBody& body,
                                          const FloorSnapshot& floors) const {
  if (body.number >= writing_from_) return body.user(0);
  std::optional<BodyUser> best;
  for (std::size_t n = 0; n < body.user_count(); ++n) {
    const BodyUser user = body.user(n);
    if ((!best || keeper_rank(user.uid) < keeper_rank(best->uid)) && is_live(user, floors))
      best = user;
  }
  return best;
}

rocksdb::Status BodyUsers::find_users(const std::vector<LostRows>& lost,
                                      const std::function<bool()>& go_on,
                                      std::vector<LostRows>& users) const {
  rocksdb::ReadOptions read;
  read.total_order_seek = true;
  read.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> rows(db_.load()->NewIterator(read, log_));
  for (rows->Seek(log_key(kBodyGroup + 1, 0)); rows->Valid(); rows->Next()) {
    if (!go_on()) return rocksdb::Status::Aborted();
    const auto reference = decode_reference(rows->value().ToStringView());
    if (!reference) continue;
    const std::string first = log_key(kBodyGroup, reference->body);
    const std::string last = log_key(kBodyGroup, reference->body + reference->pieces - 1);
    const auto holds = [&](const LostRows& range) {
      return range.from <= last && first < range.to;
    };
    if (std::ranges::none_of(lost, holds)) continue;
    std::string key = rows->key().ToString();
    std::string behind = key_behind(Keyspace::log, key);
    if (!users.empty() && users.back().to == key) {
      users.back().to = std::move(behind);
    } else {
      users.push_back({Keyspace::log, std::move(key), std::move(behind)});
    }
  }
  return rows->status();
}

}  // namespace warren::storage
