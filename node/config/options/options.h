#pragma once
// The groups of the option table; used by option_table.cpp only.

#include "node/config/options/option_table.h"

namespace warren::config {

const std::vector<OptionSpec>& network_options();
const std::vector<OptionSpec>& limit_options();
const std::vector<OptionSpec>& access_options();
const std::vector<OptionSpec>& oauth2_options();
const std::vector<OptionSpec>& page_login_options();
const std::vector<OptionSpec>& http_auth_options();
const std::vector<OptionSpec>& ldap_options();
const std::vector<OptionSpec>& cluster_options();
const std::vector<OptionSpec>& log_options();
const std::vector<OptionSpec>& plugin_options();
const std::vector<OptionSpec>& shovel_options();
const std::vector<OptionSpec>& mqtt_options();
const std::vector<OptionSpec>& stomp_options();
const std::vector<OptionSpec>& stream_options();
const std::vector<OptionSpec>& websocket_options();
const std::vector<OptionSpec>& warren_options();

}  // namespace warren::config
