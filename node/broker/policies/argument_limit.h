#pragma once
// The limits on the number of arguments of a queue, an exchange, a binding or a consumer. Pure.

#include <cstddef>

#include "base/field_table.h"
#include "base/result.h"

namespace warren::broker {

inline constexpr std::size_t kArgumentCountMax = 1'024;
/// The values in all arrays and tables within the arguments.
inline constexpr std::size_t kNestedArgumentValuesMax = 8'192;

/// `stored` holds the arguments of the object if it exists already. Releases before 0.8.0 had no
/// limits, and a client may repeat the declaration of an object that they stored.
/// Errors: invalid_argument (406), naming the limit.
Result<void> check_argument_count(const FieldTable& arguments, const FieldTable* stored = nullptr);

}  // namespace warren::broker
