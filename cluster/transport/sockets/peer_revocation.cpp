#include "cluster/transport/sockets/peer_revocation.h"

#include <openssl/ssl.h>

#include <utility>

#include "base/net/certificates_in_use.h"
#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {

PeerRevocation& PeerRevocation::of_process() {
  static auto* const revocation = new PeerRevocation;
  return *revocation;
}

Result<> PeerRevocation::use_lists(std::vector<std::string> paths) {
  const std::lock_guard guard(lock_);
  options_.ca_file = tls_in_use().ca;
  options_.verify_peer = true;
  options_.revocation = {net::RevocationCheck::best_effort, std::move(paths)};
  Result<> read = renew();
  if (read) return read;
  net::TlsOptions lenient = options_;
  lenient.revocation.skips_unusable = true;
  if (auto context = net::TlsContext::make(lenient)) context_ = std::move(*context);
  return read;
}

bool PeerRevocation::has_lists() {
  const std::lock_guard guard(lock_);
  return options_.verify_peer;
}

void PeerRevocation::log_to(Logger* log) {
  const std::lock_guard guard(lock_);
  log_ = log;
}

Result<> PeerRevocation::renew() {
  const std::string times =
      net::modification_times({options_.ca_file}) + net::revocation_times(options_.revocation);
  if (std::exchange(times_, times) == times) return {};
  auto context = net::TlsContext::make(options_);
  if (!context) return context.error();
  context_ = std::move(*context);
  verdicts_.clear();
  return {};
}

bool PeerRevocation::is_revoked(std::string_view pem_chain) {
  const std::lock_guard guard(lock_);
  if (!options_.verify_peer) return false;
  if (const Result<> renewed = renew(); !renewed && log_ != nullptr)
    log_->warning(LogArea::cluster, "the inter-node port keeps its previous revocation lists: {}",
                  renewed.error().text);
  if (!context_) return false;
  if (const auto known = verdicts_.find(pem_chain); known != verdicts_.end()) return known->second;
  constexpr std::size_t kVerdictsMax = 64;
  if (verdicts_.size() == kVerdictsMax) verdicts_.clear();
  return verdicts_[std::string(pem_chain)] =
             net::is_revoked(SSL_CTX_get_cert_store(context_->get()), pem_chain);
}

}  // namespace warren::transport
