#pragma once
// The data types of which MQTT packets are made, and its reason codes. Source: MQTT 5.0, 1.5
// and 2.4.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/varint.h"

namespace warren::mqtt {

enum class Version : std::uint8_t { v31 = 3, v311 = 4, v5 = 5 };

enum class Reason : std::uint8_t {
  success = 0,
  disconnect_with_will = 4,
  no_matching_subscribers = 16,
  no_subscription_existed = 17,
  unspecified_error = 128,
  malformed_packet = 129,
  protocol_error = 130,
  implementation_specific_error = 131,
  unsupported_protocol_version = 132,
  client_identifier_not_valid = 133,
  bad_user_name_or_password = 134,
  not_authorized = 135,
  server_unavailable = 136,
  server_shutting_down = 139,
  bad_authentication_method = 140,
  keep_alive_timeout = 141,
  session_taken_over = 142,
  topic_filter_invalid = 143,
  topic_name_invalid = 144,
  packet_identifier_not_found = 146,
  receive_maximum_exceeded = 147,
  topic_alias_invalid = 148,
  packet_too_large = 149,
  quota_exceeded = 151,
  administrative_action = 152,
  maximum_connect_time = 160,
};

/// Why a packet is refused. `text` is a constant.
struct Violation {
  Reason reason{Reason::malformed_packet};
  const char* text{""};
};
/// Empty if the packet is valid.
using Verdict = std::optional<Violation>;

inline constexpr std::size_t kStringMax = 65'535;
inline constexpr std::uint32_t kVarintMax = 268'435'455;

/// Whether the bytes are well-formed UTF-8 without U+0000.
bool valid_string(std::string_view text);

/// Reads fields in place. After the first failure every read gives an empty value.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view take(std::size_t count) {
    if (count > rest_.size()) return malformed("the packet is cut short"), std::string_view();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  std::uint8_t u8() { return static_cast<std::uint8_t>(number(1)); }
  std::uint16_t u16() { return static_cast<std::uint16_t>(number(2)); }
  std::uint32_t u32() { return number(4); }
  std::uint32_t varint();
  std::string_view binary() { return take(u16()); }
  std::string_view string();
  std::string_view rest() const { return rest_; }
  bool at_end() const { return rest_.empty(); }

  void malformed(const char* text) { fail({Reason::malformed_packet, text}); }
  void protocol_error(const char* text) { fail({Reason::protocol_error, text}); }
  void fail(Violation violation) {
    if (!verdict_) verdict_ = violation;
    rest_ = {};
  }
  const Verdict& verdict() const { return verdict_; }
  /// Returns the verdict for a packet that must end here.
  const Verdict& finish() {
    if (!at_end()) malformed("the packet has surplus bytes");
    return verdict_;
  }

 private:
  std::uint32_t number(std::size_t bytes) {
    std::uint32_t value = 0;
    for (const char byte : take(bytes)) value = value << 8 | static_cast<std::uint8_t>(byte);
    return value;
  }

  std::string_view rest_;
  Verdict verdict_;
};

constexpr std::size_t varint_size(std::size_t value) {
  return value < 128 ? 1 : value < 16'384 ? 2 : value < 2'097'152 ? 3 : 4;
}
/// Returns the place behind what it has written.
inline char* store_u16(char* at, std::size_t value) {
  at[0] = static_cast<char>(value >> 8);
  at[1] = static_cast<char>(value);
  return at + 2;
}

void put_number(std::string& out, std::uint32_t value, int bytes);
/// Requires: at most kStringMax bytes.
void put_string(std::string& out, std::string_view text);

}  // namespace warren::mqtt
