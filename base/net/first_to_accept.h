#pragma once
// Chooses among the addresses of a host, for a thread that may block.

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "base/net/endpoint.h"

namespace warren::net {

/// Connects to the endpoints side by side, with a head start for the earlier ones, and closes the
/// connections again. Returns the index of the first one that accepts before the deadline.
std::optional<std::size_t> first_to_accept(const std::vector<Endpoint>& endpoints,
                                           std::chrono::steady_clock::time_point deadline);

}  // namespace warren::net
