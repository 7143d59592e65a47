#include "storage/journal/group_write.h"

#include <algorithm>
#include <utility>

namespace warren::storage {
namespace {

/// Whether `next` goes on with the fan-out that `part` ends with. The store keeps a body once only
/// if all of its entries are in one write.
bool continues_fan_out(const WriteBatch& part, const WriteBatch& next) {
  const auto last = std::find_if(part.ops().rbegin(), part.ops().rend(),
                                 [](const WriteBatch::Op& op) { return !op.tail.empty(); });
  return last != part.ops().rend() &&
         std::ranges::any_of(next.ops(), [&](const WriteBatch::Op& op) {
           return op.tail.data() == last->tail.data();
         });
}

}  // namespace

void GroupWrite::add(WriteBatch&& batch) {
  // A write of its own would cost a small batch more than it saves.
  constexpr std::size_t kSmallBytes = 16U << 10;
  bytes_ += batch.bytes();
  for (const WriteBatch::Op& op : batch.ops())
    if (op.tail.size() >= kLongTailBytes) long_tail_bytes_ += op.tail.size();
  if (last_part_.empty()) {
    last_part_ = std::move(batch);
  } else if (last_part_.bytes() + batch.bytes() <= kPartBytes ||
             std::min(last_part_.bytes(), batch.bytes()) < kSmallBytes ||
             continues_fan_out(last_part_, batch)) {
    last_part_.append(std::move(batch));
  } else {
    full_parts_.push_back(std::exchange(last_part_, std::move(batch)));
  }
}

Result<void> GroupWrite::write_to(Store& store, Durability durability) {
  if (!full_parts_.empty() && store.prefers_one_write(long_tail_bytes_)) {
    WriteBatch whole;
    for (WriteBatch& part : std::exchange(full_parts_, {})) whole.append(std::move(part));
    whole.append(std::move(last_part_));
    last_part_ = std::move(whole);
  }
  for (const WriteBatch& part : full_parts_)
    if (auto written = store.write(part, Durability::buffered); !written) return written;
  return store.write(last_part_, durability);
}

void GroupWrite::clear() {
  full_parts_.clear();
  last_part_.clear();
  bytes_ = long_tail_bytes_ = 0;
}

}  // namespace warren::storage
