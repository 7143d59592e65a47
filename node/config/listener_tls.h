#pragma once
// The certificate and the TLS options of every listener for clients. Pure functions.

#include <optional>
#include <string>
#include <string_view>

#include "node/config/settings.h"

namespace warren::config {

/// Reads the keys that begin with `prefix`, such as `ssl_options.` or `prometheus.ssl.`. A listener
/// without a certificate of its own takes the missing values from `ssl_options`. The management and
/// metrics ports take only its files, versions and ciphers, because browsers and scrapers rarely
/// have the certificates that are demanded of applications.
TlsSettings listener_tls(const Config& config, const std::string& prefix);

/// The same for a protocol as `rabbitmq-diagnostics listeners` names it; nothing if it has no TLS.
std::optional<TlsSettings> tls_of_protocol(const Config& config, std::string_view protocol);

/// Errors: unsupported if `ssl_options.crl_check` asks for lists that have no source in files.
Result<void> check_revocation_settings(const Config& config);

}  // namespace warren::config
