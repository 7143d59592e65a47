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

/// Several keys may have one id, and a key without an id has the empty one. A key is decoded when a
/// token first names it, so that a large set does not hold up the event loop. Owner: the broker's
/// thread.
class KeySet {
 public:
  static constexpr std::size_t kKeysMax = 256;
  /// Further keys with the same id are left out, because a forged token makes the node try all.
  static constexpr std::size_t kKeysPerIdMax = 16;

  /// Keys for encryption, and entries that are not keys, are left out. Errors: corruption.
  static Result<KeySet> parse(std::string_view text);

  /// The key with this id that has signed the token, or else one that will refuse it. The result is
  /// null for an unknown id. Errors: invalid_argument if only an unusable key could be the right
  /// one.
  Result<const access::SigningKey*> key_for(const std::string& id, const access::TokenParts& token);
  bool has_signer_of(const std::string& id, const access::TokenParts& token);
  std::size_t size() const { return keys_.size(); }
  bool has_same_ids(const KeySet& other) const;

 private:
  struct Published {
    boost::json::object members;
    std::optional<Result<access::SigningKey>> decoded;
  };
  std::multimap<std::string, Published> keys_;
};

}  // namespace warren::logins
