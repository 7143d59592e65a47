#include "cluster/transport/sockets/node_certificate.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/regular_file.h"
#include "cluster/transport/sockets/renewal_status.h"
#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {
namespace {

using OwnedBio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using OwnedCertificate = std::unique_ptr<X509, decltype(&X509_free)>;

/// A handshake that began before a renewal still names the earlier certificate.
constexpr std::size_t kDigestsKept = 4;

struct ShownCertificates {
  std::mutex lock;
  std::shared_ptr<const NodeCertificate> current;
  std::deque<std::string> digests;
  std::optional<NodeCertificate> rejected;  ///< the files whose rejection has been reported

  void replace(NodeCertificate next) {
    if (digests.size() == kDigestsKept) digests.pop_front();
    digests.push_back(certificate_digest(next.chain));
    current = std::make_shared<const NodeCertificate>(std::move(next));
  }
};

/// The object is never freed, because gRPC's threads may use it while the process exits.
ShownCertificates& shown_certificates() {
  static auto* const shown = new ShownCertificates;
  return *shown;
}

template <class Write>
std::string pem_text(const Write& write) {
  const OwnedBio out(BIO_new(BIO_s_mem()), &BIO_free);
  const bool written = out != nullptr && write(out.get()) == 1;
  WARREN_ASSERT(written);
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

NodeCertificate read_certificate_files(const TlsFiles& files) {
  const auto read = [](const std::string& path) {
    auto text = read_regular_file(path);
    return text ? std::move(*text) : std::string();
  };
  return {read(files.ca), read(files.certificate), read(files.key)};
}

OwnedCertificate first_certificate(std::string_view pem) {
  const OwnedBio in(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  return {in ? PEM_read_bio_X509_AUX(in.get(), nullptr, nullptr, nullptr) : nullptr, &X509_free};
}

std::string expiry_text(std::string_view pem) {
  const OwnedCertificate certificate = first_certificate(pem);
  const ASN1_TIME* const end = certificate ? X509_get0_notAfter(certificate.get()) : nullptr;
  if (end == nullptr || ASN1_TIME_check(end) != 1) return "at an unknown time";
  return pem_text([end](BIO* out) { return ASN1_TIME_print_ex(out, end, ASN1_DTFLGS_ISO8601); });
}

/// Rejected files are checked again each time, because a certificate may become valid later.
void renew_certificate(ShownCertificates& shown, const TlsFiles& files) {
  NodeCertificate read = read_certificate_files(files);
  if (read != *shown.current) {
    const Result<> usable = check_tls_files(files);
    // The second reading shows that the check has seen these very files.
    if (read != read_certificate_files(files)) return;
    if (!usable) {
      if (std::exchange(shown.rejected, read) == read) return;
      return RenewalStatus::of_process().reject(
          usable.error().text + "; the node keeps its previous certificate, which ends " +
          expiry_text(shown.current->chain));
    }
    shown.replace(std::move(read));
  }
  shown.rejected.reset();
  RenewalStatus::of_process().clear();
}

}  // namespace

NodeCertificate make_certificate() {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), &EVP_PKEY_free);
  const OwnedCertificate owned(X509_new(), &X509_free);
  WARREN_ASSERT(key != nullptr && owned != nullptr);
  X509* const certificate = owned.get();
  X509_NAME* const name = X509_get_subject_name(certificate);
  // The cookie vouches for this certificate, so its name and its dates carry no meaning.
  const bool made = X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
                                               reinterpret_cast<const unsigned char*>("warren"), -1,
                                               -1, 0) == 1 &&
                    X509_set_issuer_name(certificate, name) == 1 &&
                    ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1) == 1 &&
                    ASN1_TIME_set_string(X509_getm_notBefore(certificate), "700101000000Z") == 1 &&
                    ASN1_TIME_set_string(X509_getm_notAfter(certificate), "99991231235959Z") == 1 &&
                    X509_set_pubkey(certificate, key.get()) == 1 &&
                    X509_sign(certificate, key.get(), EVP_sha256()) > 0;
  WARREN_ASSERT(made);
  const std::string chain =
      pem_text([&](BIO* out) { return PEM_write_bio_X509(out, certificate); });
  const std::string secret = pem_text([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
  return {chain, chain, secret};
}

std::shared_ptr<const NodeCertificate> node_certificate() {
  ShownCertificates& shown = shown_certificates();
  const TlsFiles& files = tls_in_use();
  const std::lock_guard guard(shown.lock);
  if (!shown.current) {
    shown.replace(files.empty() ? make_certificate() : read_certificate_files(files));
  } else if (!files.empty()) {
    renew_certificate(shown, files);
  }
  return shown.current;
}

bool is_own_certificate(const std::string& digest) {
  ShownCertificates& shown = shown_certificates();
  const std::lock_guard guard(shown.lock);
  return !digest.empty() && std::ranges::count(shown.digests, digest) != 0;
}

std::string certificate_digest(std::string_view pem) {
  return certificate_digest(first_certificate(pem).get());
}

std::string certificate_digest(const x509_st* certificate) {
  std::string digest(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  if (certificate == nullptr ||
      X509_digest(certificate, EVP_sha256(), reinterpret_cast<unsigned char*>(digest.data()),
                  &size) != 1)
    return {};
  digest.resize(size);
  return digest;
}

}  // namespace warren::transport
