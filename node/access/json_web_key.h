#pragma once
// Signing keys in the form of JSON web keys. Pure.
// Source: RFC 7517, RFC 7518 (section 6), RFC 8037, and the key type `MAC` of Cloud Foundry's UAA.

#include <boost/json/object.hpp>
#include <string>

#include "base/result.h"
#include "node/access/jwt.h"

namespace warren::access {

/// Reads a key of the type RSA, EC, OKP, oct or MAC. A public key without its numbers is taken from
/// its certificate (`x5c`) or its PEM text (`value`).
/// Errors: invalid_argument. The text contains nothing of the key.
Result<SigningKey> read_web_key(const boost::json::object& key);

/// Reads a JSON web key or a PEM text. Errors: as above.
Result<SigningKey> read_signing_key(const std::string& text);

}  // namespace warren::access
