#include "base/net/authorities.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <cstdlib>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "base/net/certificates_in_use.h"
#include "base/net/tls_context.h"
#include "base/plumbing/strings.h"
#include "base/regular_file.h"

namespace warren::net {

namespace {

using AuthorityStore = std::shared_ptr<X509_STORE>;

/// The URIs of shovels may name any number of files.
constexpr std::size_t kAuthorityFilesMax = 32;

std::string variable_or(const char* name, const std::string& otherwise) {
  const char* value = std::getenv(name);
  return value != nullptr && *value != 0 ? value : otherwise;
}

/// OpenSSL's own paths are links to /etc/ssl/certs, which a small image may lack.
std::string system_bundle() {
  const char* own = X509_get_default_cert_file();
  return variable_or("SSL_CERT_FILE",
                     check_regular_file(own) ? own : "/etc/ssl/certs/ca-certificates.crt");
}

std::string system_folders() {
  return variable_or("SSL_CERT_DIR", std::string(X509_get_default_cert_dir()) + ":/etc/ssl/certs");
}

/// The parsed contents of one file, or of the system's bundle and folders.
class AuthorityFile {
 public:
  static std::shared_ptr<AuthorityFile> of_process(const std::string& ca_file) {
    static std::mutex lock;
    // It is never destroyed, because detached threads may connect while the process exits.
    static auto& files = *new std::map<std::string, std::shared_ptr<AuthorityFile>>();
    const std::lock_guard held(lock);
    if (files.size() >= kAuthorityFilesMax && !files.contains(ca_file))
      files.erase(std::prev(files.end()));
    std::shared_ptr<AuthorityFile>& file = files[ca_file];
    if (!file) file = std::make_shared<AuthorityFile>();
    return file;
  }

  Result<AuthorityStore> read(const std::string& path) {
    auto pem = read_regular_file(path);
    if (!pem) return pem.error();
    return parsed(std::move(*pem), [&](X509_STORE* store) {
      return X509_STORE_load_file(store, path.c_str()) == 1;
    });
  }

  /// A system without a bundle may still have the folders. OpenSSL reads a certificate from them
  /// when a chain needs it, and keeps it.
  Result<AuthorityStore> read_system() {
    const std::string bundle = system_bundle(), folders = system_folders();
    const auto pem = read_regular_file(bundle);
    std::string version = folders + (pem ? *pem : "");
    for (const std::string& folder : split_words(folders, ":"))
      version += modification_times({folder});
    return parsed(std::move(version), [&](X509_STORE* store) {
      if (pem) X509_STORE_load_file(store, bundle.c_str());
      ERR_clear_error();
      return X509_STORE_load_path(store, folders.c_str()) == 1;
    });
  }

 private:
  /// Callers that come while the file is parsed wait for that result.
  template <class Load>
  Result<AuthorityStore> parsed(std::string version, const Load& load) {
    const std::lock_guard held(lock_);
    if (store_ && version == version_) return store_;
    ERR_clear_error();
    AuthorityStore store(X509_STORE_new(), X509_STORE_free);
    if (!store || !load(store.get())) return make_error(Errc::io, tls_failure_reason());
    version_ = std::move(version);
    store_ = std::move(store);
    return store_;
  }

  std::mutex lock_;
  std::string version_;  ///< has the file's bytes, because its times may not show a quick change
  AuthorityStore store_;
};

}  // namespace

Result<void> trust_authorities(SSL_CTX* context, const std::string& ca_file) {
  const auto file = AuthorityFile::of_process(ca_file);
  const auto store = ca_file.empty() ? file->read_system() : file->read(ca_file);
  if (!store) return store.error();
  SSL_CTX_set1_verify_cert_store(context, store->get());
  SSL_CTX_set1_chain_cert_store(context, store->get());  // completes the client's own chain
  return {};
}

}  // namespace warren::net
