#include "storage/disc/log_filter.h"

#include "base/bytes.h"

namespace warren::storage {

rocksdb::CompactionFilter::Decision LogFilter::FilterV2(int, const rocksdb::Slice& key, ValueType,
                                                        const rocksdb::Slice& value, std::string*,
                                                        std::string* skip_until) const {
  if (key.size() != 16) return Decision::kKeep;
  const auto uid = load_be<std::uint64_t>(key.data());
  const auto index = load_be<std::uint64_t>(key.data() + 8);
  if (const auto body = decode_body(key.ToStringView(), value.ToStringView())) {
    if (users_.keeper(*body, floors_)) return Decision::kKeep;
    *skip_until = log_key(uid, index + 1);
    return Decision::kRemoveAndSkipUntil;
  }
  if (group_uid_ != uid) {
    group_ = floors_.find(uid);
    group_uid_ = uid;
  }
  const Verdict verdict = judge(group_, uid, index);
  if (!verdict.dead) return Decision::kKeep;
  *skip_until = log_key(verdict.next_uid, verdict.next_index);
  return Decision::kRemoveAndSkipUntil;
}

bool LogFilterFactory::ShouldFilterTableFileCreation(rocksdb::TableFileCreationReason reason) const {
  using Reason = rocksdb::TableFileCreationReason;
  return floors_->is_loaded() && (reason == Reason::kFlush || reason == Reason::kCompaction);
}

std::unique_ptr<rocksdb::CompactionFilter> LogFilterFactory::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& context) {
  // Asked again, because a filter may be made without asking first.
  if (!floors_->is_loaded()) return std::make_unique<LogFilter>(FloorSnapshot({}), *users_);
  if (context.reason == rocksdb::TableFileCreationReason::kFlush) floors_->ask_and_wait(wait_, writer_is_stalled_);
  return std::make_unique<LogFilter>(floors_->snapshot(), *users_);
}

}  // namespace warren::storage
