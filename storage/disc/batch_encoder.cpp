#include "storage/disc/batch_encoder.h"

#include <array>
#include <string_view>

#include "base/bytes.h"
#include "storage/disc/shared_body.h"

namespace warren::storage {
namespace {

/// Reading a shared body takes a second look-up, so a body is shared only if that saves enough
/// bytes.
constexpr std::size_t kSharedTailBytesMin = 2U << 10;
constexpr std::size_t kSavedBytesMin = 8U << 10;
constexpr std::size_t kBytesPerBodyUser = 48;  // its key in the body's row, and its reference

void put_parts(rocksdb::WriteBatch& out, rocksdb::ColumnFamilyHandle* family, std::string_view key,
               const std::array<rocksdb::Slice, 3>& value) {
  const rocksdb::Slice whole_key(key);
  out.Put(family, rocksdb::SliceParts(&whole_key, 1), rocksdb::SliceParts(value.data(), 3));
}

}  // namespace

BatchEncoder::BatchEncoder(const WriteBatch& batch, bool share, std::optional<GroupUid> vital_group)
    : batch_(batch), vital_group_(vital_group), bytes_(batch.bytes()) {
  if (!share || bytes_ < kSavedBytesMin) return;
  for (const WriteBatch::Op& op : batch.ops())
    if (may_share_tail(op)) ++bodies_[identity_of(op)].count;
  std::erase_if(bodies_, [](const auto& body) {
    const std::size_t size = body.first.second;
    return size < kLargeBodyBytes && (body.second.count - 1) * size < kSavedBytesMin;
  });
  for (const WriteBatch::Op& op : batch.ops()) {
    Body* body = body_of(op);
    if (body == nullptr) continue;
    bytes_ += kBytesPerBodyUser;
    const bool is_large = op.tail.size() >= kLargeBodyBytes;
    if (is_large || !body->users.empty()) bytes_ -= op.tail.size();
    if (is_large && body->users.empty()) large_bodies_.push_back(body);
    body->bytes = op.tail;
    body->users += op.key;
  }
}

bool BatchEncoder::may_share_tail(const WriteBatch::Op& op) const {
  return op.tail.size() >= kSharedTailBytesMin && op.space == Keyspace::log &&
         op.key.size() == 16 && load_be<GroupUid>(op.key.data()) != vital_group_;
}

BatchEncoder::Identity BatchEncoder::identity_of(const WriteBatch::Op& op) {
  return {reinterpret_cast<std::uintptr_t>(op.tail.data()), op.tail.size()};
}

BatchEncoder::Body* BatchEncoder::body_of(const WriteBatch::Op& op) {
  if (bodies_.empty() || !may_share_tail(op)) return nullptr;
  const auto at = bodies_.find(identity_of(op));
  return at == bodies_.end() ? nullptr : &at->second;
}

void BatchEncoder::write_to(rocksdb::WriteBatch& out,
                            const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                            std::uint64_t first_body) {
  for (const WriteBatch::Op& op : batch_.ops()) {
    auto* family = families[static_cast<std::size_t>(op.space)];
    if (op.erase) {
      out.Delete(family, op.key);
    } else if (Body* body = body_of(op)) {
      if (body->number == 0) {
        body->number = first_body++;
        put_parts(out, family, log_key(kBodyGroup, body->number),
                  {body_prefix(body->users), op.tail, {}});
      }
      put_parts(out, family, op.key, {reference_prefix(body->number, body->pieces), op.head, {}});
    } else if (op.space == Keyspace::log && needs_escape(op.head, op.tail)) {
      put_parts(out, family, op.key, {reference_prefix(0), op.head, op.tail});
    } else {
      put_parts(out, family, op.key, {op.head, op.tail, {}});
    }
  }
}

}  // namespace warren::storage
