#pragma once
// Turns the broker's errors into those of AMQP 1.0.

#include <string>
#include <string_view>

#include "base/result.h"
#include "node/wire/amqp10/performatives.h"

namespace warren::amqp10 {

/// The description is made valid UTF-8, and short enough for the smallest frame.
Fault make_fault(std::string_view condition, std::string_view description);
Fault fault_of(const Error& error);
/// Returns the fault as a text for the log.
std::string log_text(const Fault& fault);

}  // namespace warren::amqp10
