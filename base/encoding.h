#pragma once
// Bytes as hexadecimal or base64 text (RFC 4648), and back. No state.

#include <optional>
#include <string>
#include <string_view>

namespace warren {

/// Two lower-case digits for each byte.
std::string to_hex(std::string_view bytes);
/// Accepts digits of either case. Returns nothing for any other character, or an odd length.
std::optional<std::string> from_hex(std::string_view text);

/// The standard alphabet, with padding.
std::string to_base64(std::string_view bytes);
/// Requires the padding. Returns nothing for any other character, white space included.
std::optional<std::string> from_base64(std::string_view text);

/// The alphabet for URLs, without padding.
std::string to_base64url(std::string_view bytes);
/// Accepts only the texts that to_base64url makes, so that a signed value has one spelling.
std::optional<std::string> from_base64url(std::string_view text);

}  // namespace warren
