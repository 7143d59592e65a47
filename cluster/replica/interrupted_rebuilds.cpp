#include "cluster/replica/interrupted_rebuilds.h"

#include <optional>
#include <string>
#include <vector>

#include "cluster/replica/former_logs.h"
#include "cluster/replica/log_survey.h"
#include "cluster/replica/records.h"

namespace warren::replica {
namespace {

template <class Decoded>
std::optional<Decoded> read_hard_state(const storage::Store& store, const std::string& key,
                                       Result<Decoded> (*decode)(std::string_view)) {
  const auto row = store.get(storage::Keyspace::hard_state, key);
  if (!row || !*row) return std::nullopt;
  const Result<Decoded> decoded = decode(**row);
  return decoded ? std::optional(*decoded) : std::nullopt;
}

/// Whether the node can start with the former log, and has more of the group with it than with a
/// log that ends at `instead`.
bool is_worth_reinstating(const storage::Store& store, const GroupRecord& former,
                          raft::Index instead) {
  const auto survey = survey_log(store, former);
  if (!survey || survey->end.index < former.hard.commit || survey->end.index <= instead)
    return false;
  // A copy without its checkpoint stays out of service, which shows the loss. An empty queue would
  // hide it.
  const auto skip = [](std::string_view, std::string_view) { return Result<void>(); };
  return instead == 0 || StoredRows(store, former.log_uid).each(skip).has_value();
}

}  // namespace

Result<void> undo_interrupted_rebuilds(storage::Store& store) {
  FormerLogs logs;
  if (auto loaded = logs.load(store); !loaded) return loaded;
  std::vector<storage::GroupUid> groups, discarded;
  for (const auto& [uid, log] : logs.all()) groups.push_back(uid);
  storage::WriteBatch batch;
  for (const storage::GroupUid uid : groups) {
    const auto record = read_hard_state(store, group_key(uid), decode_record);
    const auto promise = read_hard_state(store, promise_key(uid), decode_promise);
    if (!record || !promise) continue;
    const auto survey = survey_log(store, *record);
    if (survey && survey->end >= promise->end) continue;  // the rebuild is complete
    auto former = FormerLogs::record_of(store, uid);
    if (!survey || !former || !is_worth_reinstating(store, *former, survey->end.index)) {
      logs.preserve(uid, batch);
      continue;
    }
    former->hard.term = record->hard.term;
    former->hard.vote = record->hard.vote;
    batch.put(storage::Keyspace::hard_state, group_key(uid), encode_record(*former));
    logs.release(uid, batch);
    discarded.push_back(record->log_uid);  // its rows are swept when the groups are loaded
  }
  if (batch.empty()) return {};
  if (auto written = store.write(batch, storage::Durability::synced); !written) return written;
  for (const storage::GroupUid log : discarded) store.retire(log);
  return {};
}

}  // namespace warren::replica
