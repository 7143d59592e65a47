#pragma once
// Hides passwords, tokens and keys in output that is meant to be passed on. Pure.

#include <boost/json/value.hpp>
#include <string>
#include <string_view>

namespace warren::ctl {

/// Replaces the credentials in all URIs of the value, both behind the user name and in the options,
/// and the value of each key that names a secret. `key` is the name of the value itself.
void hide_secrets(boost::json::value& value, std::string_view key = {});

/// The same for a line of free text. It also hides JSON web tokens and the fingerprints of cookies.
std::string without_secrets(std::string_view line);

}  // namespace warren::ctl
