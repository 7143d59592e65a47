#pragma once
// A store that no node has open, with its catalogue and with what is known about its damage.

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "node/offline/stored_data.h"
#include "storage/disc/rescue_store.h"

namespace warren::server {

class ClosedStore {
 public:
  /// With `rescue`, damage is no error: the readable parts are used, and warnings() names the rest.
  /// Errors: those of open_disc_store and of read_stored_metadata.
  static Result<std::unique_ptr<ClosedStore>> open(const std::string& path, bool rescue);

  const storage::Store& store() const { return *store_; }
  const metadata::Catalogue& catalogue() const { return metadata_.catalogue; }
  const membership::MetadataCopy& metadata_copy() const { return metadata_.copy; }

  const std::vector<std::string>& warnings() const { return warnings_; }
  /// Fails if the queue may have lost writes. A replay cannot notice that the last ones are
  /// missing.
  Result<void> check_writes(const metadata::QueueDef& queue) const;

 private:
  Result<void> open_store(const std::string& path, bool rescue);
  void find_affected_groups();
  void declare_nameless_queues();

  NullLogger log_;
  std::unique_ptr<storage::Store> store_;
  bool rescued_{false};
  storage::StoreDamage damage_;
  std::set<storage::GroupUid> affected_;
  StoredMetadata metadata_;
  std::vector<std::string> warnings_;
};

}  // namespace warren::server
