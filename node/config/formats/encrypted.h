#pragma once
// Encrypted settings: what `rabbitmqctl encode` writes and advanced.config holds as {encrypted, <<"...">>}.
// Shape: base64 of salt (16 bytes), initial vector (16), and the term in Erlang's external format, padded (PKCS #7)
// and encrypted with AES-CBC under the PBKDF2 key of the passphrase. Source: asked RabbitMQ 3.10.8.

#include "base/result.h"
#include "node/config/formats/erlang_terms.h"

#include <string>
#include <string_view>
#include <vector>

namespace warren::config {

/// The defaults are those of 3.10.8.
struct Encryption {
  std::string passphrase;
  std::string cipher{"aes_128_cbc"}, hash{"sha256"};
  int iterations{1};
};

const std::vector<std::string>& encryption_ciphers();
const std::vector<std::string>& encryption_hashes();

/// Errors: unsupported (cipher or hash), invalid_argument (iterations).
Result<std::string> encrypt_term(const Term& term, const Encryption& how);
/// Errors: as encrypt_term; corruption when the passphrase or anything else does not fit.
Result<Term> decrypt_term(std::string_view base64, const Encryption& how);

}  // namespace warren::config
