#pragma once
// Reads the times that operators type after options such as --since.

#include <initializer_list>
#include <optional>
#include <string>

#include "base/clock.h"
#include "node/ctl/invocation/context.h"

namespace warren::ctl {

/// Returns Unix milliseconds. The text is an age such as `90s`, `15m`, `2h` or `7d`; a date such as
/// `2026-03-01`, which `15:04[:05[.123]]` and a zone such as `Z` or `+01:00` may follow, and which
/// is local without a zone; or Unix milliseconds.
std::optional<Millis> parse_time_argument(const std::string& text, Millis now_ms);

/// Replaces these arguments, if they are given, with their times. Returns kExitOk, or prints the
/// error and returns the exit code.
int convert_time_arguments(Context& context, const Invocation& invocation, json::object& args,
                           std::initializer_list<const char*> keys);

}  // namespace warren::ctl
