#pragma once
// The revocation lists of a node, which all its ports consult. Owner: any thread. Only is_on() and
// report() are quick enough for the loop.

#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/net/revocation_report.h"
#include "base/net/tls_context.h"

struct x509_st;

namespace warren::net {

struct RevocationSources {
  /// The check on the ports of `ssl_options`.
  RevocationCheck check{RevocationCheck::none};
  std::vector<std::string> paths;  ///< folders or files
  /// The authorities of those ports. Their lists are expected on every port.
  std::string client_ca_file{};
  std::vector<std::string> other_ca_files{};
};

class RevocationStore {
 public:
  using Chain = std::vector<std::shared_ptr<x509_st>>;

  RevocationStore();
  ~RevocationStore();
  RevocationStore(const RevocationStore&) = delete;
  RevocationStore& operator=(const RevocationStore&) = delete;
  /// The object is never freed, because other threads may use it while the process exits.
  static RevocationStore& of_process();

  /// Reads the files for the first time. A faulty file shows in report().
  /// Requires: no other thread uses the store yet.
  void open(RevocationSources sources, std::time_t now);
  bool is_on() const { return sources_.check != RevocationCheck::none; }
  /// Reads the files that have changed, and renews the report. Returns whether the lists have
  /// changed. Requires: one call at a time.
  bool refresh(std::time_t now);
  std::shared_ptr<const RevocationReport> report() const;

  /// Returns X509_V_OK, or OpenSSL's code for the refusal of a verified chain. A port with
  /// `best_effort` also refuses for a missing list if the store's own check is stricter, and that
  /// list is expected.
  int judge(const Chain& chain, RevocationCheck port, std::time_t now);
  /// The same for a node or tool whose certificates, its own first, gRPC has verified. Returns an
  /// empty text, or the end of a sentence about the certificate, such as "is revoked".
  std::string_view judge_node(const std::string& pem_chain, std::time_t now);
  /// No verdict changes while this number stays the same.
  std::uint64_t version(std::time_t now) const;

 private:
  struct InForce;
  struct State;

  std::shared_ptr<const InForce> in_force() const;
  int judge(const Chain& chain, RevocationCheck port, bool is_node, std::time_t now);
  bool read_authorities();
  Chain authorities() const;
  void learn(const std::shared_ptr<x509_st>& authority);

  RevocationSources sources_;
  const std::unique_ptr<State> state_;
};

}  // namespace warren::net
