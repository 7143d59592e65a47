#include "node/runtime/certificate_expiry.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <map>
#include <memory>
#include <utility>

#include "base/regular_file.h"
#include "cluster/transport/sockets/tls_files.h"

namespace warren::server {

namespace {

std::string pem_in(const std::string& path) {
  auto text = read_regular_file(path);
  return text ? std::move(*text) : std::string();
}

/// A bundle of public authorities nearly always has an expiring one that no peer depends on.
bool is_public_bundle(const std::string& pem) {
  constexpr int kOwnCertificatesMax = 20;
  int count = 0;
  for (std::size_t at = 0; (at = pem.find("-----BEGIN", at)) != std::string::npos; ++at) ++count;
  return count > kOwnCertificatesMax;
}

/// Of several certificates of one authority, the latest counts, because it replaces the others.
std::map<std::pair<std::string, bool>, Millis> expiries_by_subject(const std::string& pem) {
  std::map<std::pair<std::string, bool>, Millis> ends;
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  const auto no_phrase = [](char*, int, int, void*) { return 0; };
  while (X509* one = in ? PEM_read_bio_X509_AUX(in.get(), nullptr, no_phrase, nullptr) : nullptr) {
    std::array<char, 256> subject{};
    X509_NAME_oneline(X509_get_subject_name(one), subject.data(), static_cast<int>(subject.size()));
    if (std::tm end{}; ASN1_TIME_to_tm(X509_get0_notAfter(one), &end) == 1) {
      Millis& latest = ends[{subject.data(), X509_check_ca(one) != 0}];
      latest = std::max(latest, Millis{timegm(&end)} * 1000);
    }
    X509_free(one);
  }
  ERR_clear_error();
  return ends;
}

}  // namespace

std::set<CertificateExpiry> ExpiryReader::read(std::set<net::CertificateFile> files) {
  if (const transport::TlsFiles& own = transport::tls_in_use(); !own.empty()) {
    std::set<net::CertificateFile> now;
    for (const std::string& path : {own.certificate, own.ca})
      now.insert(net::CertificateFile{path, pem_in(path)});
    if (inter_node_.empty() || (now != inter_node_ && transport::check_tls_files(own)))
      inter_node_ = now;
    files.merge(now);
    files.insert(inter_node_.begin(), inter_node_.end());
  }
  std::set<CertificateExpiry> all;
  for (const net::CertificateFile& file : files) {
    const std::string pem = file.pem.empty() ? pem_in(file.path) : file.pem;
    if (is_public_bundle(pem)) continue;
    for (const auto& [subject, end] : expiries_by_subject(pem))
      all.insert({file.path, subject.first, end});
  }
  return all;
}

}  // namespace warren::server
