#pragma once
// Checks a client's certificate in each handshake of a port, resumed or not. Private to base/net.

#include "base/net/tls_context.h"

namespace warren::net {

/// Makes a verifying server consult the revocation lists of `options`. A session is resumed only
/// while no certificate of its chain has expired and the lists say the same. Otherwise the client
/// gets a full handshake.
void check_peers(ssl_ctx_st* context, const TlsOptions& options);

}  // namespace warren::net
