#pragma once
// Translates the node's settings into the options of the broker and of its connections.

#include <memory>
#include <vector>

#include "node/app/app_identity.h"
#include "node/broker/broker.h"
#include "node/config/memory_sizes.h"
#include "node/config/settings.h"

namespace warren::server {

struct CertLogin;

broker::BrokerOptions broker_options(const config::Settings& settings, const AppIdentity& identity,
                                     const config::MemorySizes& sizes);
CertLogin cert_login(const config::Settings& settings);
/// The commands that make the default virtual host and user.
Result<std::vector<metadata::Command>> default_objects(const config::Settings& settings,
                                                       broker::BrokerEnv& env,
                                                       const metadata::Catalogue& catalogue);

}  // namespace warren::server
