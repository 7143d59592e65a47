#pragma once
// The few primitives the handshake needs, over OpenSSL. No state.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/encoding.h"

namespace warren::transport {

/// HMAC-SHA-256: 32 bytes.
std::string hmac_sha256(std::string_view key, std::string_view data);
/// A key for one purpose, made of another key (RFC 5869): 32 bytes.
std::string hkdf_sha256(std::string_view key, std::string_view salt, std::string_view purpose);
/// AES-256-GCM with its tag behind the text. Requires: a key of 32 bytes, a nonce of 12 that is used once with it.
std::string encrypt(std::string_view key, std::string_view nonce, std::string_view text);
/// The text; nothing when any bit of key, nonce or `sealed` is another.
std::optional<std::string> decrypt(std::string_view key, std::string_view nonce, std::string_view sealed);
/// SHA-256: 32 bytes.
std::string sha256(std::string_view data);
/// MD5: 16 bytes. For the cookie hash that RabbitMQ prints, for nothing else.
std::string md5(std::string_view data);
/// Bytes of the operating system's generator. Aborts when there are none: nothing may go on
/// without.
std::string random_bytes(std::size_t count);
/// Compares in a time that depends on the lengths only.
bool equal_secret(std::string_view a, std::string_view b);
/// Overwrites the bytes before the memory is given back.
void wipe(std::string& secret);

using warren::to_base64;
using warren::to_hex;

}  // namespace warren::transport
