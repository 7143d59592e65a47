#pragma once
// The certificate authorities that outgoing TLS connections trust. Parsing the system's costs as
// much as dozens of handshakes, so all contexts of the process share one copy of each file.
// Owner: any thread.

#include <string>

#include "base/result.h"

struct ssl_ctx_st;

namespace warren::net {

/// Lets a client's context verify its peers with the authorities in `ca_file`, or with the
/// system's if the name is empty. The file is read, but parsed only if it has changed. The
/// context's own certificate store is no longer consulted.
/// Errors: io, only for a named file, with a reason that does not contain the path.
Result<void> trust_authorities(ssl_ctx_st* context, const std::string& ca_file);

}  // namespace warren::net
