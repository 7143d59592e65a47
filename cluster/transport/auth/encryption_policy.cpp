#include "cluster/transport/auth/encryption_policy.h"

#include <fmt/format.h>

#include "base/feature_list.h"

namespace warren::transport {
namespace {

/// An earlier release does not bind the cookie to TLS, so only a CA can keep a relay out.
std::string needs_certificates(const std::string& earlier) {
  return earlier +
         " runs an earlier release, whose TLS needs verified certificates on both sides "
         "(RABBITMQ_CLUSTER_TLS_*)";
}

}  // namespace

bool EncryptionPolicy::admits_earlier_nodes() const {
  if (mode == EncryptionMode::off) return true;
  return mode != EncryptionMode::required && !(flag_enabled && has_other_members);
}

std::vector<Wire> EncryptionPolicy::wires(std::uint32_t own_version) const {
  if (verifies_certificates || !admits_earlier_nodes()) return {Wire::tls};
  if (own_version < kEncryptedVersion) return {Wire::clear};
  if (mode == EncryptionMode::off) return {Wire::clear, Wire::tls};
  return {Wire::tls, Wire::clear};
}

Result<> EncryptionPolicy::check_server(const PeerIdentity& server, SessionTerms terms) const {
  if (terms.is_bound() || (terms.wire == Wire::tls && verifies_certificates)) return {};
  if (terms.wire == Wire::tls)
    return make_error(Errc::unavailable, needs_certificates(server.node_name));
  if (terms.version < kEncryptedVersion ? admits_earlier_nodes() : mode == EncryptionMode::off)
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

  const bool is_tool = client.role == "ctl";
  const bool is_required = mode == EncryptionMode::required;
  const bool admits_tool =
      !is_required && (!flag_enabled || is_local || mode == EncryptionMode::optional);
  if (is_tool ? admits_tool : admits_earlier_nodes()) return {};
  return make_error(
      Errc::unsupported,
      fmt::format("{} refuses clear text, because {}. {} runs an earlier release, which does not "
                  "encrypt its connection. {}",
                  self,
                  is_required ? std::string("RABBITMQ_CLUSTER_ENCRYPTION is 'required'")
                              : fmt::format("the feature flag {} is enabled",
                                            feature_name(Feature::encrypted_links)),
                  client.node_name,
                  is_tool
                      ? "Upgrade the tool, or set RABBITMQ_CLUSTER_ENCRYPTION=optional on the node"
                  : flag_enabled ? "Upgrade that node (incompatible_feature_flags)"
                                 : "Upgrade that node"));
}

}  // namespace warren::transport
