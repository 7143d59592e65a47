#pragma once
// Which revocation lists are in force, and what they say about a certificate. The functions read no
// clock and no file. Owner: any thread.

#include "base/net/revocation_list.h"

namespace warren::net {

/// Whether a later list of the same authority among `all` takes the place of this one.
bool is_superseded(const RevocationList& list, const RevocationLists& all, std::time_t now);
/// Whether `all` has a full list of the same authority that the delta list extends.
bool has_base(const RevocationList& delta, const RevocationLists& all);

enum class Standing : std::uint8_t {
  good,
  revoked,   ///< a list names it, whatever the dates and the scope of that list
  outdated,  ///< the lists that cover it are past their next update, or not yet valid
  uncovered,
};

/// Requires: `issuer` has signed the certificate.
Standing standing_of(X509* certificate, X509* issuer, const RevocationLists& all, std::time_t now);

}  // namespace warren::net
