#include "node/runtime/check/tls_check.h"

#include <fmt/chrono.h>
#include <openssl/ssl.h>

#include <ctime>

#include "base/net/revocation_store.h"
#include "base/regular_file.h"
#include "node/config/listener_tls.h"
#include "node/net/tls.h"
#include "node/runtime/certificate_expiry.h"
#include "node/runtime/check/placed_text.h"
#include "node/runtime/link_encryption.h"
#include "node/runtime/revocation_watch.h"

namespace warren::server {

TlsCheck::TlsCheck(const config::Config& config, CheckFindings& findings)
    : config_(config), findings_(findings) {
  findings_.note(set_up_link_encryption(config.env(), findings_));
  NullLogger unheard;
  open_revocation_lists(config, unheard);
  const auto report = net::RevocationStore::of_process().report();
  for (const net::ListReport& list : report->lists) {
    using enum net::ListState;
    const std::string text =
        placed_text(config, fmt::format("revocation list {}: {}", list.file, list.reason));
    if (list.state == unreadable) findings_.add_fault(text);
    if (list.state == outdated || list.state == not_yet_valid || list.state == unused)
      findings_.add_warning(text);
  }
}

void TlsCheck::add_port(const std::string& prefix) {
  net::TlsOptions options = listener_tls_options(config::listener_tls(config_, prefix));
  if (config_.has_value(prefix + "certfile")) options.setting_prefix = prefix;
  load(options);
}

void TlsCheck::add_client(const std::string& prefix, const config::ClientTls& tls) {
  load({.setting_prefix = prefix,
        .ca_file = tls.ca_file,
        .cert_file = tls.cert_file,
        .key_file = tls.key_file,
        .key_password = tls.key_password,
        .verify_peer = tls.verify_peer,
        .ciphers = tls.ciphers});
}

/// A context reports only its first fault, so each part is tried alone before the whole.
void TlsCheck::load(const net::TlsOptions& options) {
  const std::string& prefix = options.setting_prefix;
  bool is_whole = true;
  if (!options.key_file.empty() && !options.cert_file.empty())
    if (const auto key = check_regular_file(options.key_file); !key)
      findings_.add_fault(
          placed_text(config_, fmt::format("{}keyfile '{}' cannot be used: {}", prefix,
                                           options.key_file, key.error().text)));
  for (const net::TlsOptions& part : std::initializer_list<net::TlsOptions>{
           {.setting_prefix = prefix,
         .cert_file = options.cert_file,
         .key_file = options.key_file,
         .key_password = options.key_password},
           {.setting_prefix = prefix,
           .ca_file = options.ca_file,
           .verify_peer = options.verify_peer},
           {.setting_prefix = prefix, .versions = options.versions, .ciphers = options.ciphers}})
    is_whole = can_make(part) && is_whole;
  if (is_whole && (options.role == net::TlsRole::client || !options.cert_file.empty()))
    can_make(options);
  for (const std::string& path : {options.cert_file, options.ca_file})
    if (!path.empty()) files_.insert({path});
}

bool TlsCheck::can_make(const net::TlsOptions& options) {
  const auto context = net::TlsContext::make(options);
  std::string fault = context ? "" : context.error().text;
  // OpenSSL loads a key of another kind than the certificate's, and then fails each handshake.
  if (context && !options.cert_file.empty() && SSL_check_private_key((*context)->open().get()) != 1)
    fault = fmt::format("{}keyfile '{}' does not belong to the certificate", options.setting_prefix,
                        options.key_file);
  if (!fault.empty()) findings_.add_fault(placed_text(config_, fault));
  return fault.empty();
}

void TlsCheck::check_expiry() {
  const Millis now_ms = Millis{std::time(nullptr)} * 1000;
  for (const CertificateExpiry& one : ExpiryReader().read(files_, 0))
    if (now_ms >= one.warn_from_ms)
      findings_.add_warning(placed_text(
          config_, fmt::format("the certificate {} in {} {} at {:%F %T} UTC", one.subject, one.path,
                               now_ms >= one.wall_ms ? "expired" : "expires",
                               fmt::gmtime(static_cast<std::time_t>(one.wall_ms / 1000)))));
}

}  // namespace warren::server
