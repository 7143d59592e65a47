#include "cluster/replica/reads/row_sweeper.h"

#include <algorithm>
#include <vector>

#include "cluster/replica/records.h"

namespace warren::replica {

void RowSweeper::mark(storage::GroupUid log_uid, storage::WriteBatch& batch) {
  batch.put(storage::Keyspace::hard_state, row_key(log_uid, {}), "retired");
}

void RowSweeper::sweep(storage::GroupUid log_uid) {
  store_.retire(log_uid);
  logs_.push_back(log_uid);
  advance();
}

void RowSweeper::advance() {
  constexpr std::ptrdiff_t kLogsPerJob = 256;
  while (!logs_.empty()) {
    if (!job_.is_started()) {
      const auto end = logs_.begin() + std::min(std::ssize(logs_), kLogsPerJob);
      auto work = [&store = store_, logs = std::vector(logs_.begin(), end)] {
        Erasures found;
        for (const storage::GroupUid uid : logs) {
          ++found.logs;
          if (erase_rows(store, uid, found.batch))
            found.batch.erase(storage::Keyspace::hard_state, row_key(uid, {}));
          if (!store.row_done(0)) break;
        }
        return found;
      };
      job_.start(store_.reader(), std::move(work), [this] { advance(); });
    }
    if (!job_.is_ready()) return;
    Erasures found = job_.take();
    logs_.erase(logs_.begin(), logs_.begin() + static_cast<std::ptrdiff_t>(found.logs));
    // The store records the retirement with this write. If it fails, so does every later write.
    committer_.submit(std::move(found.batch), storage::Durability::buffered,
                      [](const Result<void>&) {});
  }
}

}  // namespace warren::replica
