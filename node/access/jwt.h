#pragma once
// JSON web tokens in compact form: taken apart, and their signature proven with public keys from PEM
// texts. What the claims mean is token_login.h. Pure; values and immutable keys.
// Source: RFC 7515 (JWS), 7518 (algorithms), 8037 (EdDSA).

#include "base/result.h"

#include <boost/json/object.hpp>

#include <memory>
#include <string>
#include <string_view>

struct evp_pkey_st;

namespace warren::access {

inline constexpr std::size_t kTokenBytesMax = 64 << 10;

/// A token taken apart; nothing is proven.
struct TokenParts {
  std::string algorithm;
  std::string key_id;           ///< "" = the token names none
  boost::json::object claims;
  std::string_view signed_text; ///< a part of the token's own bytes
  std::string signature;
};

/// Shape:  three parts of base64url without padding, the first two JSON objects.
/// Errors: invalid_argument; unsupported: a header of `crit`, which demands what is not known here.
Result<TokenParts> split_token(std::string_view token);

/// A public key or shared secret that tokens are signed for. Immutable.
class SigningKey {
 public:
  /// The public key or certificate of a PEM text.
  /// Errors: invalid_argument: none in it, or one that no algorithm here takes (RSA below 2048 bits).
  static Result<SigningKey> from_pem(const std::string& pem);
  /// Errors: invalid_argument for a key that no algorithm here takes.
  static Result<SigningKey> from_public_key(std::shared_ptr<evp_pkey_st> key);
  /// A secret for HS256, HS384 and HS512. Errors: invalid_argument if it is empty.
  static Result<SigningKey> from_secret(std::string secret);

  /// Whether the key is of the kind that `algorithm` needs.
  bool is_for(std::string_view algorithm) const;
  /// Whether the signature is right by `algorithm`: RS256/384/512, PS256/384/512, ES256/384/512, EdDSA.
  /// The key must be one of just that kind; `none` is never right, and the HS family needs a secret.
  bool verifies(std::string_view algorithm, std::string_view text, std::string_view signature) const;

 private:
  explicit SigningKey(std::shared_ptr<evp_pkey_st> key) : key_(std::move(key)) {}
  std::shared_ptr<evp_pkey_st> key_;  ///< null for a secret
  std::string secret_;
};

/// Whether some key can prove it.
bool is_known_algorithm(std::string_view algorithm);

}  // namespace warren::access
