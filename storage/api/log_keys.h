#pragma once
// Walks the keys of the log without reading the bodies that a store keeps apart.

#include <memory>
#include <string_view>

#include "storage/api/store.h"

namespace warren::storage {

/// A Store that keeps bodies apart also has this interface.
class LogKeys {
 public:
  virtual ~LogKeys() = default;
  virtual Result<std::unique_ptr<Iterator>> scan_keys(std::string_view from,
                                                      std::string_view to) const = 0;
};

/// As Store::scan of the log, but the values mean nothing, and a dead entry whose body has gone is
/// not passed over.
inline Result<std::unique_ptr<Iterator>> scan_log_keys(const Store& store, std::string_view from,
                                                       std::string_view to) {
  const auto* keys = dynamic_cast<const LogKeys*>(&store);
  return keys != nullptr ? keys->scan_keys(from, to) : store.scan(Keyspace::log, from, to);
}

}  // namespace warren::storage
