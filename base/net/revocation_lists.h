#pragma once
// Certificate revocation lists from files. These functions wait for the disc. Owner: any thread.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct x509_store_st;

namespace warren::net {

enum class RevocationCheck : std::uint8_t {
  none,
  best_effort,  ///< only a certificate that a list names is refused, even if the list is outdated
  peer,         ///< the peer's own certificate needs a current list that does not name it
  chain,        ///< so does each authority between it and the root
};

struct RevocationOptions {
  RevocationCheck check{RevocationCheck::none};
  /// Each is a folder or a file, with lists in PEM or DER form.
  std::vector<std::string> paths;
  /// An unusable path or list then counts as a missing list instead of being an error.
  bool skips_unusable{false};
  bool operator==(const RevocationOptions&) const = default;
};

/// Makes the store check certificates as `options` say. Of a folder, it reads the files whose names
/// end in .crl, .der, .pem or .r and a number.
/// Errors: invalid_argument, naming a path that is missing or a list that cannot be read.
Result<void> load_revocation_lists(x509_store_st* store, const RevocationOptions& options);

/// Returns a text that changes when a list is added, written or removed, or gets other rights.
std::string revocation_times(const RevocationOptions& options);

/// Whether a list in the store names a certificate of the chain, which begins with the peer's own.
/// The store may trust an intermediate authority without its root.
bool is_revoked(x509_store_st* store, std::string_view pem_chain);

}  // namespace warren::net
