#include "cluster/replica/reads/read_ahead_store.h"

#include <utility>

#include "base/bound.h"

namespace warren::replica {

namespace {

/// Passing more rows than this costs more than a new iterator.
constexpr Bound<int> kRowsToPass{"passed rows", 16, 0};
constexpr auto kCheckpoints = storage::Keyspace::queue_state;

}  // namespace

/// The rows of one scan. An error of the cursor may lie beyond the range, so the rest of the range
/// is then read with an iterator of its own.
class ReadAheadStore::Range final : public storage::Iterator {
 public:
  Range(const storage::Store& store, Cursor& cursor, std::string_view to)
      : store_(store), cursor_(cursor), to_(to) {
    leave_failed_cursor();
  }

  bool valid() const override { return own_ && rows().valid() && rows().key() < to_; }
  void next() override {
    if (*own_) return (*own_)->next();
    cursor_.passed.assign(key()).push_back('\0');
    cursor_.rows->next();
    leave_failed_cursor();
  }
  std::string_view key() const override { return rows().key(); }
  std::string_view value() const override { return rows().value(); }
  Result<void> status() const override { return own_ ? rows().status() : own_.error(); }

 private:
  const storage::Iterator& rows() const { return *own_ ? **own_ : *cursor_.rows; }
  void leave_failed_cursor() {
    if (cursor_.rows->valid() || cursor_.rows->status()) return;
    own_ = store_.scan(kCheckpoints, cursor_.passed, to_);
    cursor_.rows.reset();
  }

  const storage::Store& store_;
  Cursor& cursor_;
  const std::string to_;
  Result<std::unique_ptr<storage::Iterator>> own_{nullptr};
};

/// Returns false if the cursor cannot reach the key cheaply.
bool ReadAheadStore::moves_to(std::string_view from) const {
  if (!cursor_.rows || from < cursor_.passed) return false;
  storage::Iterator& rows = *cursor_.rows;
  for (int n = 0; rows.valid(); ++n, rows.next()) {
    if (rows.key() >= from) return true;
    if (n == kRowsToPass) return false;
  }
  return rows.status().has_value();
}

Result<std::unique_ptr<storage::Iterator>> ReadAheadStore::scan(storage::Keyspace space,
                                                                std::string_view from,
                                                                std::string_view to) const {
  if (space != kCheckpoints || to.empty()) return store_.scan(space, from, to);
  if (!moves_to(from)) {
    cursor_.rows.reset();
    auto rows = store_.scan(space, from, {});
    if (!rows && rows.error().code != Errc::corruption) return rows.error();
    if (!rows) return store_.scan(space, from, to);  // The damage may lie beyond the range.
    cursor_.rows = std::move(*rows);
  }
  cursor_.passed = from;
  return std::unique_ptr<storage::Iterator>(std::make_unique<Range>(store_, cursor_, to));
}

}  // namespace warren::replica
