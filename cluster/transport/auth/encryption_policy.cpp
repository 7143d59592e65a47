#include "cluster/transport/auth/encryption_policy.h"

#include <fmt/format.h>

namespace warren::transport {
namespace {

/// An earlier release does not bind the cookie to TLS, so only a CA can keep a relay out.
std::string needs_certificates(const std::string& earlier) {
  return earlier +
         " runs an earlier release, whose TLS needs verified certificates on both sides "
         "(RABBITMQ_CLUSTER_TLS_*)";
}

}  // namespace

bool EncryptionPolicy::calls_earlier_nodes() const {
  if (mode == EncryptionMode::off) return true;
  return mode != EncryptionMode::required && expects_earlier_nodes;
}

std::vector<Wire> EncryptionPolicy::wires(std::uint32_t own_version) const {
  if (verifies_certificates || !calls_earlier_nodes()) return {Wire::tls};
  if (own_version < kEncryptedVersion) return {Wire::clear};
  if (mode == EncryptionMode::off) return {Wire::clear, Wire::tls};
  return {Wire::tls, Wire::clear};
}

Result<> EncryptionPolicy::check_server(const PeerIdentity& server, SessionTerms terms) const {
  if (terms.is_bound() || (terms.wire == Wire::tls && verifies_certificates)) return {};
  if (terms.wire == Wire::tls)
    return make_error(Errc::unavailable, needs_certificates(server.node_name));
  if (terms.version < kEncryptedVersion ? calls_earlier_nodes() : mode == EncryptionMode::off)
    return {};
  return make_error(Errc::unavailable, server.node_name + " was reached only without TLS");
}

Result<> EncryptionPolicy::check_client(const std::string& self, const PeerIdentity& client,
                                        SessionTerms terms, bool is_local) const {
  if (terms.is_bound() || (terms.wire == Wire::tls && verifies_certificates)) return {};
  if (terms.wire == Wire::tls)
    return make_error(Errc::unsupported, needs_certificates(client.node_name));
  if (mode == EncryptionMode::off) return {};
  if (terms.version >= kEncryptedVersion) return make_error(Errc::unavailable, self + " wants TLS");

  const bool is_required = mode == EncryptionMode::required;
  if (client.role == "ctl" && !is_required && (is_local || mode == EncryptionMode::optional))
    return {};
  return make_error(
      Errc::unsupported,
      fmt::format("{} refuses clear text{}. {} runs an earlier release, which does not encrypt its "
                  "connection. Upgrade the tool, or set RABBITMQ_CLUSTER_ENCRYPTION=optional on "
                  "the node",
                  self, is_required ? ", because RABBITMQ_CLUSTER_ENCRYPTION is 'required'" : "",
                  client.node_name));
}

}  // namespace warren::transport
