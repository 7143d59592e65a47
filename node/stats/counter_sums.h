#pragma once
// Adds up the counters of several nodes in their JSON form. Pure. Counters of other nodes are
// input: a value of an unexpected type is left out.

#include <boost/json/fwd.hpp>

namespace warren::server {

/// Adds the values in `more` to the counters of the same name: numbers, and details with rates and
/// samples.
void add_counters(boost::json::object& sums, const boost::json::object& more);

/// Makes all samples unknown in counters that were added up without some member.
void blank_samples(boost::json::object& counters);

}  // namespace warren::server
