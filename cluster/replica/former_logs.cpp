#include "cluster/replica/former_logs.h"

#include <string>
#include <utility>

#include "base/bytes.h"

namespace warren::replica {
namespace {

constexpr char kFormerLogPrefix = 'f';
constexpr std::uint8_t kFormerLogVersion = 1;

std::string former_log_key(storage::GroupUid group) {
  std::string key(1, kFormerLogPrefix);
  ByteWriter(key).u64(group);
  return key;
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

bool FormerLogs::keep(storage::GroupUid group, const ReadableLog& log, storage::WriteBatch& batch) {
  if (!logs_.emplace(group, log).second) return false;
  std::string value;
  ByteWriter out(value);
  out.u8(kFormerLogVersion);
  for (const std::uint64_t field : {log.log_uid, log.bare_to, log.committed, log.last})
    out.u64(field);
  batch.put(storage::Keyspace::hard_state, former_log_key(group), std::move(value));
  return true;
}

storage::GroupUid FormerLogs::release(storage::GroupUid group, storage::WriteBatch& batch) {
  const auto log = logs_.extract(group);
  if (!log) return 0;
  batch.erase(storage::Keyspace::hard_state, former_log_key(group));
  return log.mapped().log_uid;
}

}  // namespace warren::replica
