#pragma once
// The value that a queue obeys for each setting, and where that value comes from.

#include <boost/json/array.hpp>

#include "node/app/app.h"

namespace warren::server {

/// Shape: `effective_settings` in docs/operate/policies.md. Any node can answer, also without a
/// leader.
boost::json::array setting_sources(const App& app, const metadata::QueueDef& def);

}  // namespace warren::server
