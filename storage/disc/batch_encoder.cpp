#include "storage/disc/batch_encoder.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/bytes.h"
#include "storage/api/scrub.h"
#include "storage/disc/bodies/named_body_rows.h"
#include "storage/disc/bodies/shared_body.h"

namespace warren::storage {
namespace {

/// Reading a shared body takes a second look-up, so a body is shared only if that saves enough
/// bytes.
constexpr std::size_t kSavedBytesMin = 8U << 10;
constexpr std::size_t kBytesPerBodyUser = 48;  // its key in the body's row, and its reference
constexpr std::size_t kBytesPerNamedUser = 2 * kBytesPerBodyUser;  // and a row of its own

void put_parts(rocksdb::WriteBatch& out, rocksdb::ColumnFamilyHandle* family, std::string_view key,
               const std::array<rocksdb::Slice, 3>& value) {
  const rocksdb::Slice whole_key(key);
  out.Put(family, rocksdb::SliceParts(&whole_key, 1), rocksdb::SliceParts(value.data(), 3));
}

}  // namespace

std::string BatchEncoder::Body::row_prefix() const {
  return body_prefix(name ? users + log_key(kBodyGroup, number) : users);
}

BatchEncoder::BatchEncoder(const WriteBatch& batch, std::optional<GroupUid> vital_group,
                           const std::function<bool(Body&)>& adopt)
    : batch_(batch), vital_group_(vital_group), bytes_(batch.bytes()) {
  if (bytes_ < kSharedBodyBytesMin) return;
  collect_named(adopt);
  if (bytes_ < kSavedBytesMin) return;
  for (const WriteBatch::Op& op : batch.ops())
    if (may_share_tail(op) && named_end(op.owner, op.tail) == nullptr)
      ++bodies_[identity_of(op)].count;
  std::erase_if(bodies_, [](const auto& body) {
    const std::size_t size = body.first.second;
    return size < kLongTailBytes && (body.second.count - 1) * size < kSavedBytesMin;
  });
  for (const WriteBatch::Op& op : batch.ops()) {
    Body* body = body_of(op);
    if (body == nullptr || body->name) continue;
    bytes_ += kBytesPerBodyUser;
    if (!body->users.empty())
      bytes_ -= op.tail.size();
    else if (op.tail.size() >= kLongTailBytes)
      long_bodies_.push_back(body);
    body->bytes = op.tail;
    body->users += op.key;
  }
}

void BatchEncoder::collect_named(const std::function<bool(Body&)>& adopt) {
  for (const WriteBatch::Op& op : batch_.ops()) {
    const NamedBody* named = may_share_tail(op) ? named_end(op.owner, op.tail) : nullptr;
    if (named == nullptr) continue;
    Body& body = named_[named->name];
    body.name = named->name;
    body.bytes = named->bytes;
    body.users += op.key;
    bytes_ = bytes_ + kBytesPerNamedUser - named->bytes.size();
  }
  for (auto& [name, body] : named_) {
    if (adopt(body)) continue;
    if (body.bytes.size() >= kLongTailBytes) long_bodies_.push_back(&body);
    bytes_ += body.bytes.size();
  }
}

bool BatchEncoder::may_share_tail(const WriteBatch::Op& op) const {
  if (op.tail.size() < kSharedBodyBytesMin || op.space != Keyspace::log || op.key.size() != 16)
    return false;
  const auto uid = load_be<GroupUid>(op.key.data());
  return uid != vital_group_ && uid < kFirstVitalLog;
}

bool BatchEncoder::has_long_tail() const {
  return std::ranges::any_of(batch_.ops(), [this](const auto& op) { return may_share_tail(op); });
}

std::size_t BatchEncoder::long_body_bytes() const {
  std::size_t bytes = 0;
  for (const Body* body : long_bodies_) bytes += body->bytes.size();
  return bytes;
}

bool BatchEncoder::has_large_body() const {
  return std::ranges::any_of(
      long_bodies_, [](const Body* body) { return body->bytes.size() >= kLargeBodyBytes; });
}

BatchEncoder::Identity BatchEncoder::identity_of(const WriteBatch::Op& op) {
  return {reinterpret_cast<std::uintptr_t>(op.tail.data()), op.tail.size()};
}

BatchEncoder::Body* BatchEncoder::body_of(const WriteBatch::Op& op) {
  if ((bodies_.empty() && named_.empty()) || !may_share_tail(op)) return nullptr;
  if (const NamedBody* named = named_end(op.owner, op.tail)) return &named_.at(named->name);
  const auto at = bodies_.find(identity_of(op));
  return at == bodies_.end() ? nullptr : &at->second;
}

void BatchEncoder::write_to(rocksdb::WriteBatch& out,
                            const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                            rocksdb::ColumnFamilyHandle* arrivals, std::uint64_t first_body) {
  for (const WriteBatch::Op& op : batch_.ops()) {
    auto* family = families[static_cast<std::size_t>(op.space)];
    Body* const body = body_of(op);
    if (op.erase) {
      out.Delete(family, op.key);
    } else if (body != nullptr && (body->count != 1 || body->pieces != 1)) {
      if (body->number == 0) {
        body->number = first_body++;
        put_parts(out, arrivals != nullptr ? arrivals : family, log_key(kBodyGroup, body->number),
                  {body->row_prefix(), body->bytes, {}});
      }
      const std::string_view before_body = op.tail.substr(0, op.tail.size() - body->bytes.size());
      put_parts(out, family, op.key,
                {reference_prefix(body->number, body->pieces), op.head, before_body});
    } else if (body != nullptr && body->number != 0) {
      put_parts(out, family, op.key, {sole_reference_prefix(body->number), op.head, {}});
    } else if (arrivals != nullptr && may_share_tail(op)) {
      put_parts(out, arrivals, log_key(kBodyGroup, first_body), {body_prefix(op.key), op.tail, {}});
      put_parts(out, family, op.key, {sole_reference_prefix(first_body++), op.head, {}});
    } else if (op.space == Keyspace::log && needs_escape(op.head, op.tail)) {
      put_parts(out, family, op.key, {reference_prefix(0), op.head, op.tail});
    } else {
      put_parts(out, family, op.key, {op.head, op.tail, {}});
    }
  }
  write_names(out, families.back());
}

void BatchEncoder::write_names(rocksdb::WriteBatch& out, rocksdb::ColumnFamilyHandle* own) const {
  for (const auto& [name, body] : named_) {
    out.Put(own, body_name_key(name), encode_body_place(body.number, body.pieces));
    const SharedBody list{body.users, {}, body.number};
    for (std::size_t n = 0; n < list.user_count(); ++n)
      out.Put(own, body_user_key(body.number, list.user(n)), rocksdb::Slice());
  }
}

}  // namespace warren::storage
