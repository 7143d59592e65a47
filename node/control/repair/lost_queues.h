#pragma once
// The question and the answer of `force_boot --dry-run`, for a running node and for a closed store.

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::server {

/// The row that names a queue, or the delayed exchange whose messages it holds.
boost::json::object queue_name_row(const metadata::QueueDef& queue);
/// Member numbers in hexadecimal; anything else is left out.
std::vector<std::uint64_t> member_numbers(const std::vector<std::string>& words);

}  // namespace warren::server
