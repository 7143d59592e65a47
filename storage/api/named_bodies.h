#pragma once
// Names for the message bodies that several log entries share. A store that is given a named body
// which it already holds refers to that body, however long ago the body was written. Implemented
// by storage/disc. Other stores ignore the names.

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::storage {

/// The SHA-256 of a body.
using BodyName = std::array<char, 32>;

/// A shorter body is never shared.
inline constexpr std::size_t kSharedBodyBytesMin = 2U << 10;

struct NamedBody {
  BodyName name{};
  std::string_view bytes;
};

/// Returns an owner that keeps `owner` alive and also carries the names of bodies among its bytes.
/// The names therefore pass through every layer that passes the bytes on, up to a WriteBatch.
/// Requires: the bodies ascend by address.
std::shared_ptr<const void> with_names(std::shared_ptr<const void> owner,
                                       std::vector<NamedBody> bodies);
/// Empty unless with_names() has made the owner.
std::span<const NamedBody> names_of(const std::shared_ptr<const void>& owner);
/// The named body with which `bytes` end, or null.
const NamedBody* named_end(const std::shared_ptr<const void>& owner, std::string_view bytes);

/// The value of a log entry as the store keeps it.
struct StoredParts {
  std::string head;       ///< the whole value if `body` is 0
  std::uint64_t body{0};  ///< stands for the same bytes as long as the store is open
  std::uint32_t pieces{1};
};

/// A Store that shares bodies also has this interface. Any thread may call.
class BodySource {
 public:
  virtual ~BodySource() = default;

  /// As Store::get for a key of the log, but does not read a body that is stored apart.
  virtual Result<std::optional<StoredParts>> get_parts(std::string_view key) const = 0;
  /// Returns nullopt if the body cannot be read, or belongs to a single entry.
  virtual std::optional<std::string> shared_body(const StoredParts& parts) const = 0;
  /// Returns nullopt unless a body that was written under this name can be read.
  virtual std::optional<std::string> find_body(const BodyName& name) const = 0;
};

}  // namespace warren::storage
