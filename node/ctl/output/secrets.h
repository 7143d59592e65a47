#pragma once
// Hides the passwords in the value of a parameter, for output that is meant to be passed on.

#include <boost/json/value.hpp>

namespace warren::ctl {

/// Replaces the passwords in all URIs of the value, both behind the user name and in the options,
/// and the value of each key that names a password or a secret.
void hide_secrets(boost::json::value& value);

}  // namespace warren::ctl
