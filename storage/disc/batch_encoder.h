#pragma once
// Converts the operations of a batch into RocksDB operations. A tail that several log entries have
// in common is stored once, and long tails may be left to a LongBodyWrite. A named body is stored
// apart even for one entry, so that later writes can refer to it. Owner: DiscStore, for one write.

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/api/named_bodies.h"
#include "storage/api/store.h"

namespace warren::storage {

class BatchEncoder {
 public:
  /// A tail of this size always goes into a growing table, where it is stored in pieces.
  static constexpr std::size_t kLargeBodyBytes = 4U << 20;

  struct Body {
    std::string users;  ///< the keys of the entries that use the body
    std::string_view bytes;
    std::size_t count{0};     ///< of the users; 0 for a named body
    std::uint64_t number{0};  ///< 0 until its row is written
    std::uint32_t pieces{1};
    std::optional<BodyName> name;

    /// The bytes that precede the body in each of its rows. Requires: `number` is set.
    std::string row_prefix() const;
  };

  /// The entries of `vital_group` keep their
  /// bodies, because safety copies cover only that group's rows. Requires: `batch` outlives this
  /// object. `adopt` is called for each named body; see BodyAdoption::adopt.
  BatchEncoder(const WriteBatch& batch, std::optional<GroupUid> vital_group,
               const std::function<bool(Body&)>& adopt);

  /// Whether an entry has a tail that would go into the family of bodies.
  bool has_long_tail() const;
  /// The bodies of kLongTailBytes or more. write_to() adds those that have no number by then.
  const std::vector<Body*>& long_bodies() { return long_bodies_; }
  std::size_t long_body_bytes() const;
  bool has_large_body() const;
  /// The approximate size of all keys and values, including the long bodies.
  std::size_t bytes() const { return bytes_; }
  /// Numbers the bodies from `first_body` on, and adds more rows than it has bodies. If
  /// `arrivals` is not null, the bodies go into that family, and so does every other long tail.
  void write_to(rocksdb::WriteBatch& out, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                rocksdb::ColumnFamilyHandle* arrivals, std::uint64_t first_body);

 private:
  /// Tails are the same body when they are the same bytes in memory.
  using Identity = std::pair<std::uintptr_t, std::size_t>;

  static Identity identity_of(const WriteBatch::Op& op);
  bool may_share_tail(const WriteBatch::Op& op) const;
  Body* body_of(const WriteBatch::Op& op);
  void collect_named(const std::function<bool(Body&)>& adopt);
  void write_names(rocksdb::WriteBatch& out, rocksdb::ColumnFamilyHandle* own) const;

  const WriteBatch& batch_;
  const std::optional<GroupUid> vital_group_;
  std::map<Identity, Body> bodies_;
  std::map<BodyName, Body> named_;
  std::vector<Body*> long_bodies_;
  std::size_t bytes_;
};

}  // namespace warren::storage
