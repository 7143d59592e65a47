#include "cluster/replica/former_logs.h"

#include <limits>
#include <string>
#include <utility>

#include "base/bytes.h"

namespace warren::replica {
namespace {

constexpr char kFormerLogPrefix = 'f';
constexpr char kFormerRecordPrefix = 'F';
constexpr std::uint8_t kFormerLogVersion = 1;

std::string former_key(char prefix, storage::GroupUid group) {
  std::string key(1, prefix);
  ByteWriter(key).u64(group);
  return key;
}

void put_former_log(storage::GroupUid group, const ReadableLog& log, storage::WriteBatch& batch) {
  std::string value;
  ByteWriter out(value);
  out.u8(kFormerLogVersion);
  for (const std::uint64_t field : {log.log_uid, log.bare_to, log.committed, log.last})
    out.u64(field);
  batch.put(storage::Keyspace::hard_state, former_key(kFormerLogPrefix, group), std::move(value));
}

}  // namespace

Result<void> FormerLogs::load(const storage::Store& store) {
  auto rows = store.scan(storage::Keyspace::hard_state, std::string(1, kFormerLogPrefix),
                         std::string(1, kFormerLogPrefix + 1));
  if (!rows) return rows.error();
  for (; (*rows)->valid(); (*rows)->next()) {
    if ((*rows)->key().size() != 1 + sizeof(storage::GroupUid)) continue;
    ByteReader in((*rows)->value());
    if (in.u8() != kFormerLogVersion)
      return make_error(Errc::unsupported, "former log: foreign version");
    const ReadableLog log{in.u64(), in.u64(), in.u64(), in.u64()};
    if (!in.ok() || !in.at_end()) return make_error(Errc::corruption, "former log: malformed");
    logs_[load_be<storage::GroupUid>((*rows)->key().data() + 1)] = log;
  }
  return (*rows)->status();
}

bool FormerLogs::keep(storage::GroupUid group, const ReadableLog& log, GroupRecord record,
                      storage::WriteBatch& batch) {
  if (!logs_.emplace(group, log).second) return false;
  put_former_log(group, log, batch);
  record.staging_uid = 0;
  record.staged.reset();
  batch.put(storage::Keyspace::hard_state, former_key(kFormerRecordPrefix, group),
            encode_record(record));
  return true;
}

void FormerLogs::preserve(storage::GroupUid group, storage::WriteBatch& batch) {
  const auto found = logs_.find(group);
  if (found == logs_.end()) return;
  found->second.committed = std::numeric_limits<raft::Index>::max();  // no copy gets that far
  found->second.last = 0;
  put_former_log(group, found->second, batch);
  batch.erase(storage::Keyspace::hard_state, former_key(kFormerRecordPrefix, group));
}

std::optional<GroupRecord> FormerLogs::record_of(const storage::Store& store,
                                                 storage::GroupUid group) {
  const auto row = store.get(storage::Keyspace::hard_state, former_key(kFormerRecordPrefix, group));
  if (!row || !*row) return std::nullopt;
  auto record = decode_record(**row);
  return record ? std::optional(std::move(*record)) : std::nullopt;
}

storage::GroupUid FormerLogs::release(storage::GroupUid group, storage::WriteBatch& batch) {
  const auto log = logs_.extract(group);
  if (!log) return 0;
  for (const char prefix : {kFormerLogPrefix, kFormerRecordPrefix})
    batch.erase(storage::Keyspace::hard_state, former_key(prefix, group));
  return log.mapped().log_uid;
}

}  // namespace warren::replica
