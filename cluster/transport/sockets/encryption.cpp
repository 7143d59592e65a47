#include "cluster/transport/sockets/encryption.h"

#include <algorithm>
#include <array>
#include <mutex>

#include "cluster/transport/sockets/certificate_failure.h"
#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {
namespace {

struct SharedPolicy {
  std::mutex lock;
  EncryptionPolicy policy;
  std::optional<Error> certificate_failure;
};

SharedPolicy& shared_policy() {
  static SharedPolicy shared;
  return shared;
}

Result<EncryptionMode> parse_mode(const std::string& text) {
  if (text.empty() || text == "on") return EncryptionMode::on;
  if (text == "off") return EncryptionMode::off;
  if (text == "optional") return EncryptionMode::optional;
  if (text == "required") return EncryptionMode::required;
  return make_error(
      Errc::invalid_argument,
      "RABBITMQ_CLUSTER_ENCRYPTION must be on, off, optional or required, not '" + text + "'");
}

Result<EncryptionPolicy> read_policy(
    const std::function<std::string(const std::string&)>& value_of) {
  const TlsFiles files = tls_files(value_of);
  if (auto used = use_tls(files); !used) return used.error();
  const auto mode = parse_mode(value_of("RABBITMQ_CLUSTER_ENCRYPTION"));
  if (!mode) return mode.error();
  if (*mode == EncryptionMode::off && !files.empty())
    return make_error(Errc::invalid_argument,
                      "RABBITMQ_CLUSTER_ENCRYPTION is off, but RABBITMQ_CLUSTER_TLS_* names "
                      "certificates; remove one of the two");
  const std::string verify = value_of("RABBITMQ_CLUSTER_TLS_VERIFY");
  if (!verify.empty() && verify != "true" && verify != "false")
    return make_error(Errc::invalid_argument,
                      "RABBITMQ_CLUSTER_TLS_VERIFY must be true or false, not '" + verify + "'");
  if (verify == "true" && files.empty())
    return make_error(
        Errc::invalid_argument,
        "RABBITMQ_CLUSTER_TLS_VERIFY is true, but RABBITMQ_CLUSTER_TLS_CACERTFILE is not set");
  return EncryptionPolicy{.mode = *mode,
                          .verifies_certificates = !files.empty() && verify != "false"};
}

bool wants_verification(const std::function<std::string(const std::string&)>& value_of) {
  const std::string verify = value_of("RABBITMQ_CLUSTER_TLS_VERIFY");
  return verify.empty() ? !tls_files(value_of).empty() : verify != "false";
}

}  // namespace

Result<> configure_encryption(const std::function<std::string(const std::string&)>& value_of) {
  const Result<EncryptionPolicy> policy = read_policy(value_of);
  const EncryptionPolicy strictest{.mode = EncryptionMode::required,
                                   .verifies_certificates = !tls_in_use().empty()};
  const std::lock_guard guard(shared_policy().lock);
  shared_policy().policy = policy ? *policy : strictest;
  shared_policy().certificate_failure.reset();
  if (policy) return {};
  if (tls_in_use().empty() && wants_verification(value_of)) {
    shared_policy().certificate_failure = policy.error();
    // Only this host is called now, and its node may be of an earlier release.
    if (const auto mode = parse_mode(value_of("RABBITMQ_CLUSTER_ENCRYPTION")))
      shared_policy().policy.mode = *mode;
  }
  return policy.error();
}

std::optional<Error> certificate_failure() {
  const std::lock_guard guard(shared_policy().lock);
  return shared_policy().certificate_failure;
}

void expect_earlier_nodes(bool are_expected) {
  const std::lock_guard guard(shared_policy().lock);
  shared_policy().policy.expects_earlier_nodes = are_expected;
}

EncryptionPolicy encryption_policy() {
  const std::lock_guard guard(shared_policy().lock);
  return shared_policy().policy;
}

// gRPC reports the system's error only as text.
bool may_have_connected(std::string_view why) {
  constexpr std::array kNotConnected{"Connection refused", "No route to host", "is unreachable",
                                     "timed out",          "Cannot assign",    "not permitted"};
  return std::ranges::none_of(kNotConnected, [why](const char* words) {
    return why.find(words) != std::string_view::npos;
  });
}

std::string tls_remedy(std::string_view why) {
  if (!may_have_connected(why)) return "";
  if (encryption_policy().verifies_certificates)
    return "; this side uses TLS between nodes: the other must too, with a certificate of the same "
           "CA that has not expired (RABBITMQ_CLUSTER_TLS_*, on both hosts)";
  return "; TLS fails if the other side demands a certificate (RABBITMQ_CLUSTER_TLS_*), runs an "
         "earlier release that does not encrypt, or is behind something that blocks TLS";
}

}  // namespace warren::transport
