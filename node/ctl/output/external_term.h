#pragma once
// Erlang's external term format (ERTS User's Guide, chapter 12) to and from JSON: what `--format erlang`
// of definitions reads and writes. Pure.

#include "base/result.h"

#include <boost/json.hpp>

#include <string>
#include <string_view>

namespace warren::ctl {

/// Longer texts, packed or unpacked, are refused.
inline constexpr std::size_t kExternalBytesMax = std::size_t{256} << 20;
/// Nesting deeper than this is refused.
inline constexpr int kExternalDepthMax = 160;

/// Strings become binaries, as RabbitMQ keeps them; null, true and false atoms, and so the keys of the
/// outermost object, by which RabbitMQ knows its parts.
std::string to_external_term(const boost::json::value& value);

/// Atoms and binaries become strings, tuples arrays, and a list of bytes an array of numbers. Packed terms too.
/// Errors: invalid_argument, also for what JSON has no counterpart of (pids, functions ...).
Result<boost::json::value> from_external_term(std::string_view bytes);

}  // namespace warren::ctl
