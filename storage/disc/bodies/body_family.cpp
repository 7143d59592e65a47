#include "storage/disc/bodies/body_family.h"

#include <algorithm>

namespace warren::storage {

/// A manifest that cannot be read is reported by the opening that follows.
bool BodyFamily::exists(const rocksdb::DBOptions& database, const std::string& path) {
  std::vector<std::string> names;
  (void)rocksdb::DB::ListColumnFamilies(database, path, &names);
  return std::ranges::find(names, kName) != names.end();
}

rocksdb::Status BodyFamily::create(rocksdb::DB& db) {
  rocksdb::ColumnFamilyHandle* created = nullptr;
  auto status = db.CreateColumnFamily(options_, kName, &created);
  handle_ = created;
  return status;
}

BodyFamily::Handles BodyFamily::with(Handles others) const {
  if (auto* family = handle()) others.push_back(family);
  return others;
}

}  // namespace warren::storage
