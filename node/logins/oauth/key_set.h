#pragma once
// The signing keys that an issuer publishes (RFC 7517, section 5). Pure.

#include <boost/json/object.hpp>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/access/jwt.h"

namespace warren::logins {

/// A key is decoded when a token first names it, so that a large set does not hold up the event
/// loop. Owner: the broker's thread.
class KeySet {
 public:
  static constexpr std::size_t kKeysMax = 256;

  /// Keys for encryption, and entries that are not keys, are left out. Errors: corruption.
  static Result<KeySet> parse(std::string_view text);

  /// A key without an id has the empty one.
  bool contains(const std::string& id) const { return keys_.contains(id); }
  /// Requires: contains(id). Errors: invalid_argument for a key that cannot be used.
  const Result<access::SigningKey>& key(const std::string& id);
  std::size_t size() const { return keys_.size(); }
  bool has_same_ids(const KeySet& other) const;

 private:
  struct Published {
    boost::json::object members;
    std::optional<Result<access::SigningKey>> decoded;
  };
  std::map<std::string, Published> keys_;
};

}  // namespace warren::logins
