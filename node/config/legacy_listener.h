#pragma once
// `management.listener.*`, the older form of `management.tcp.*` and `management.ssl.*`. Pure.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/config/protection.h"

namespace warren::config {

inline constexpr std::string_view kLegacyTlsPrefix = "management.listener.ssl_opts.";

/// The settings of the current form that the older keys stand for. `tls_options` are the keys that
/// begin with kLegacyTlsPrefix.
/// Errors: invalid_argument if both forms describe the same listener differently, or if there are
///         options of TLS for a listener without TLS.
Result<std::vector<UnreadSetting>> legacy_listener_settings(
    const Config& config, const std::vector<UnreadSetting>& tls_options);

}  // namespace warren::config
