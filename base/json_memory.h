#pragma once
// Estimates the memory of parsed JSON, which is several times the size of its text.

#include <boost/json/fwd.hpp>
#include <cstddef>

namespace warren {

std::size_t memory_of(const boost::json::value& value);
std::size_t memory_of(const boost::json::object& object);

}  // namespace warren
