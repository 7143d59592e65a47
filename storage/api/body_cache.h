#pragma once
// Reads and names the shared bodies of a store, and keeps the newest ones in memory. Many groups
// that send the same body therefore cause one read and one hash. Any thread may call.

#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "storage/api/body_memory.h"
#include "storage/api/named_bodies.h"

namespace warren::storage {

/// The lock is never held during a read from the disc.
class BodyCache {
 public:
  using Bytes = RecentBodies::Bytes;
  using Sha256 = std::function<std::string(std::string_view)>;
  struct Named {
    BodyName name{};
    Bytes bytes;  ///< null if the body cannot be read, or is not shared
  };

  /// `source` is null if the store shares nothing.
  BodyCache(const BodySource* source, Sha256 sha256)
      : source_(source), sha256_(std::move(sha256)) {}

  const BodySource* source() const { return source_; }
  /// Returns the body of an entry, and may wait for the disc. Requires: source().
  Named read(const StoredParts& parts);
  /// As find(), but also looks in the store, and may wait for the disc.
  Bytes read(const BodyName& name);
  /// Returns null if the body is not in memory.
  Bytes find(const BodyName& name);
  /// Returns the bytes that are already in memory under this name, if there are any.
  Bytes add(const BodyName& name, std::string body);
  /// As RecentBodies::rest.
  void rest(std::size_t count);
  /// Forgets the names of the `count` stored bodies that were named first.
  void forget_names(std::size_t count);

 private:
  static constexpr std::size_t kNamesMax = 16'384;

  const BodySource* const source_;
  const Sha256 sha256_;
  std::mutex mutex_;
  FifoMap<std::uint64_t, BodyName> names_{kNamesMax};  ///< by the store's body number
  RecentBodies recent_;
};

}  // namespace warren::storage
