#pragma once
// The certificate files of this process's ports and outgoing connections. Owner: any thread.

#include <initializer_list>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/net/tls_context.h"

namespace warren::net {

struct CertificateFile {
  std::string path;
  /// The contents that are in use. It is empty if each connection reads the file again.
  std::string pem{};
  // NOLINTNEXTLINE(modernize-use-nullptr): the generated comparison uses a literal 0.
  auto operator<=>(const CertificateFile&) const = default;
};

class CertificatesInUse {
 public:
  static CertificatesInUse& of_process();

  /// The file is listed for as long as `user` exists. An empty path is ignored.
  void add(std::weak_ptr<const void> user, CertificateFile file);
  /// A file that each connection reads again is returned once more after its last user has gone,
  /// because a connection with an expired certificate ends at once.
  std::set<CertificateFile> collect();

 private:
  std::mutex lock_;
  std::map<CertificateFile, std::vector<std::weak_ptr<const void>>> users_;
};

/// Makes a context for long use. The contents of its files are listed, because it keeps them when
/// the files change. Errors: as TlsContext::make.
Result<std::shared_ptr<TlsContext>> make_listed_context(const TlsOptions& options);

/// Returns a text that changes when one of the files is written, replaced or given other rights.
std::string modification_times(std::initializer_list<std::string> paths);

}  // namespace warren::net
