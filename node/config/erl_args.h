#pragma once
// RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: arguments for Erlang, among them settings as `-rabbit key
// value`. Pure.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/config/advanced.h"

namespace warren::config {

struct ErlangArguments {
  AdvancedText settings;             ///< application settings, as lines of rabbitmq.conf
  std::vector<std::string> ignored;  ///< arguments for the Erlang runtime itself
  bool tls_between_nodes{false};     ///< `-proto_dist inet_tls`
};

/// Reads arguments whose values are Erlang terms: `-rabbit channel_max 64 heartbeat 30`. A value
/// may also be quoted for a shell. `origin` is named in error messages.
/// Errors: invalid_argument for a setting without value or with one that is no term; unsupported
///         for an argument that names a file of further settings; those of parse_advanced.
Result<ErlangArguments> parse_erlang_arguments(std::string_view text, const std::string& origin);

/// The value of `-setcookie`, if the arguments have one.
std::optional<std::string> cookie_of_arguments(std::string_view text);

}  // namespace warren::config
