#include "base/net/peer_check.h"

#include <openssl/ssl.h>

#include <algorithm>
#include <cstring>
#include <limits>

#include "base/net/revocation_store.h"
#include "base/net/x509.h"

namespace warren::net {

namespace {

/// OpenSSL owns it together with the context, which connections keep alive.
struct PeerRules {
  RevocationCheck check;
  RevocationStore* lists;  ///< null if none are consulted

  std::uint64_t version(std::time_t now) const {
    return lists == nullptr ? 0 : lists->version(now);
  }
};

/// A session's tickets carry it. They are encrypted with a key that ends with the context.
struct Admission {
  std::uint64_t lists_version;
  std::time_t chain_end;
};

int peer_rules_slot() {
  static const int slot = SSL_CTX_get_ex_new_index(
      0, nullptr, nullptr, nullptr, [](void*, void* rules, CRYPTO_EX_DATA*, int, long, void*) {
        delete static_cast<PeerRules*>(rules);
      });
  return slot;
}

int verify_peer_chain(X509_STORE_CTX* context, void* argument) {
  if (X509_verify_cert(context) != 1) return 0;
  const PeerRules& rules = *static_cast<const PeerRules*>(argument);
  const std::time_t now = std::time(nullptr);
  const Certificates chain = verified_chain(context);
  // The version is taken first, so that a list that arrives meanwhile ends the admission.
  Admission admission{rules.version(now), std::numeric_limits<std::time_t>::max()};
  if (rules.lists != nullptr)
    if (const int verdict = rules.lists->judge(chain, rules.check, now); verdict != X509_V_OK) {
      X509_STORE_CTX_set_error(context, verdict);
      return 0;
    }
  for (const SharedCertificate& one : chain)
    admission.chain_end = std::min(admission.chain_end, seconds_of(X509_get0_notAfter(one.get())));
  const auto* connection = static_cast<const SSL*>(
      X509_STORE_CTX_get_ex_data(context, SSL_get_ex_data_X509_STORE_CTX_idx()));
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(connection), &admission, sizeof admission);
}

bool is_still_admitted(SSL_SESSION* session, const PeerRules& rules) {
  if (SSL_SESSION_get0_peer(session) == nullptr) return true;
  void* bytes = nullptr;
  std::size_t size = 0;
  Admission admission{};
  SSL_SESSION_get0_ticket_appdata(session, &bytes, &size);
  if (size != sizeof admission) return false;
  std::memcpy(&admission, bytes, size);
  const std::time_t now = std::time(nullptr);
  return now < admission.chain_end && admission.lists_version == rules.version(now);
}

SSL_TICKET_RETURN judge_ticket(SSL*, SSL_SESSION* session, const unsigned char*, std::size_t,
                               SSL_TICKET_STATUS status, void* rules) {
  if ((status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) ||
      !is_still_admitted(session, *static_cast<const PeerRules*>(rules)))
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

}  // namespace

void check_peers(ssl_ctx_st* context, const TlsOptions& options) {
  const bool has_lists = options.revocation != RevocationCheck::none;
  auto* rules = new PeerRules{options.revocation, has_lists ? options.revocation_lists : nullptr};
  SSL_CTX_set_ex_data(context, peer_rules_slot(), rules);
  SSL_CTX_set_cert_verify_callback(context, verify_peer_chain, rules);
  SSL_CTX_set_session_ticket_cb(context, nullptr, judge_ticket, rules);
  // OpenSSL resumes a session from its own cache without asking.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
}

}  // namespace warren::net
