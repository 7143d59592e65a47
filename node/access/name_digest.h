#pragma once
// Shortens a text of any length to a part of a name, as RabbitMQ does. The digest is not secure.

#include <string>
#include <string_view>

namespace warren::access {

/// 22 characters of URL-safe base64: the MD5 sum of `bytes`, or the beginning of their SHA-256 sum
/// where the system forbids MD5.
std::string name_digest(std::string_view bytes);

}  // namespace warren::access
