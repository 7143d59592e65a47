#pragma once
// Opens a store that open_disc_store refuses as damaged, so that its readable rows can be saved.
// No node may run on it, because it lacks writes that were acknowledged. Owner: `warren store`.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "storage/api/store.h"

namespace warren::storage {

/// The rows that a rescue has left out. Damage in table files shows only when they are read.
struct StoreDamage {
  std::vector<std::string> notes;  ///< one sentence for each damaged place
  /// The keys of rows that are missing. They come from damaged bytes, so each may be wrong.
  std::vector<std::pair<Keyspace, std::string>> keys;
  bool unidentified{false};  ///< further rows may be missing, in any keyspace
};

struct RescuedStore {
  /// Refuses writes. A row that cannot be read answers Errc::corruption, and affects no other row.
  std::unique_ptr<Store> store;
  StoreDamage damage;
};

/// The files in `path` stay as they are, except that safety copies repair their files. While the
/// store is open, a folder in `scratch` holds links to the table files, and memory holds the rows
/// of the write-ahead log. Errors: conflict (the store is in use), unsupported, corruption, io.
Result<RescuedStore> open_for_rescue(const std::string& path, const std::string& scratch);

}  // namespace warren::storage
