#include "storage/api/store.h"

#include "base/bytes.h"
#include "storage/api/log_cursor.h"
#include "storage/api/reader.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace warren::storage {
namespace {

class LookUpCursor final : public LogCursor {
 public:
  explicit LookUpCursor(const Store& store) : store_(store) {}

  Result<SplitBytes> read(std::string_view key) override {
    const auto row = store_.get(Keyspace::log, key);
    if (!row) return row.error();
    return *row ? SplitBytes::copy_of(**row, {}) : SplitBytes();
  }

 private:
  const Store& store_;
};

}  // namespace

std::string log_key(GroupUid uid, std::uint64_t index) {
  std::string key(16, '\0');
  store_be(key.data(), uid);
  store_be(key.data() + 8, index);
  return key;
}

void WriteBatch::put(Keyspace space, std::string key, std::string value) {
  bytes_ += key.size() + value.size();
  ops_.push_back(Op{space, false, std::move(key), std::move(value), {}, nullptr});
}

void WriteBatch::put_shared(Keyspace space, std::string key, std::string head,
                            std::string_view tail, std::shared_ptr<const void> owner) {
  bytes_ += key.size() + head.size() + tail.size();
  ops_.push_back(Op{space, false, std::move(key), std::move(head), tail, std::move(owner)});
}

void WriteBatch::erase(Keyspace space, std::string key) {
  bytes_ += key.size();
  ops_.push_back(Op{space, true, std::move(key), {}, {}, nullptr});
}

void WriteBatch::append(WriteBatch&& other) {
  bytes_ += other.bytes_;
  ops_.insert(ops_.end(), std::make_move_iterator(other.ops_.begin()),
              std::make_move_iterator(other.ops_.end()));
  other.clear();
}

void WriteBatch::clear() {
  ops_.clear();
  bytes_ = 0;
}

std::unique_ptr<LogCursor> Store::log_cursor(std::size_t /*rows*/) const {
  return std::make_unique<LookUpCursor>(*this);
}

std::uint64_t Floor::next_live(std::uint64_t index) const {
  if (index > checkpoint) return index;
  std::uint64_t next = checkpoint == UINT64_MAX ? checkpoint : checkpoint + 1;
  if (live)
    if (const auto at = std::ranges::lower_bound(*live, index); at != live->end()) next = std::min(next, *at);
  const std::uint64_t in_set = live_set ? live_set->next(index) : 0;
  return in_set == 0 ? next : std::min(next, in_set);
}

std::uint64_t Floor::count_live(std::uint64_t first, std::uint64_t last) const {
  if (first > checkpoint) return last - first + 1;
  const std::uint64_t covered = std::min(last, checkpoint);
  std::uint64_t count = last - covered + (live_set ? live_set->count(first, covered) : 0);
  if (live) count += static_cast<std::uint64_t>(std::ranges::upper_bound(*live, covered) - std::ranges::lower_bound(*live, first));
  return count;
}

std::int64_t Store::read_ms() const { return reader_ == nullptr ? 0 : reader_->read_ms(); }

bool Store::row_done(std::size_t bytes) const { return reader_ == nullptr || reader_->row_done(bytes); }

}  // namespace warren::storage
