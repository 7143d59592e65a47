#pragma once
// A tool keeps running when its certificate files are unusable. Private to cluster/transport.

#include <optional>

#include "base/result.h"

namespace warren::transport {

/// Returns the reason if configure_encryption() was asked to verify nodes and cannot do so. The
/// process must then send no proof of the cookie to another host.
std::optional<Error> certificate_failure();

}  // namespace warren::transport
