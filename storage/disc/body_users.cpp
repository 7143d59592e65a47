#include "storage/disc/body_users.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "storage/disc/bodies/named_body_rows.h"
#include "storage/disc/lost_ranges.h"

namespace warren::storage {

bool is_body_range(const LostRows& rows) {
  return rows.space == Keyspace::log && rows.from < log_key(kBodyGroup + 1, 0);
}

void BodyUsers::attach(rocksdb::DB& db, rocksdb::ColumnFamilyHandle& log,
                       rocksdb::ColumnFamilyHandle& own) {
  log_ = &log;
  own_ = &own;
  db_ = &db;
}

void BodyUsers::pin(std::uint64_t body) {
  const std::lock_guard lock(pins_mutex_);
  pins_.insert(body);
}

void BodyUsers::unpin_all() {
  const std::lock_guard lock(pins_mutex_);
  pins_.clear();
}

Result<std::optional<BodyUser>> BodyUsers::first_recorded_user(
    std::uint64_t body, const std::function<bool(BodyUser)>& accepts) const {
  rocksdb::DB* const db = db_;
  if (db == nullptr) return make_error(Errc::io, "the store is not open yet");
  const std::string end = body_user_prefix(body + 1);
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions read;
  read.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> rows(db->NewIterator(read, own_));
  for (rows->Seek(body_user_prefix(body)); rows->Valid(); rows->Next())
    if (const auto user = decode_body_user_key(rows->key().ToStringView()); user && accepts(*user))
      return user;
  if (!rows->status().ok()) return make_error(Errc::io, rows->status().ToString());
  return std::optional<BodyUser>();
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
  if (is_being_written(body.number)) return body.user(0);
  const BodyUser last = body.user(body.user_count() - 1);
  const bool is_named = last.uid == kBodyGroup;
  std::optional<BodyUser> best;
  for (std::size_t n = 0; n < body.user_count() - (is_named ? 1 : 0); ++n) {
    const BodyUser user = body.user(n);
    if ((!best || keeper_rank(user.uid) < keeper_rank(best->uid)) && is_live(user, floors))
      best = user;
  }
  if (best || !is_named) return best;
  // The lock puts this search either before an adoption begins or after its user is recorded.
  const std::lock_guard lock(pins_mutex_);
  if (pins_.contains(last.index)) return body.user(0);
  const auto later =
      first_recorded_user(last.index, [&](BodyUser user) { return is_live(user, floors); });
  return later ? *later : body.user(0);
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
