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
#include "node/net/tls.h"

namespace warren::server {

namespace {

std::string pem_in(const std::string& path) {
  auto text = read_regular_file(path);
  return text ? std::move(*text) : std::string();
}

std::string distinguished_name(const X509_NAME* name) {
  std::array<char, 256> text{};
  X509_NAME_oneline(name, text.data(), static_cast<int>(text.size()));
  return text.data();
}

Millis start_of_warning(Millis start_ms, Millis end_ms) {
  constexpr Millis kNoticeMaxMs = Millis{30} * 86'400'000;
  return end_ms - std::clamp<Millis>((end_ms - start_ms) / 4, 0, kNoticeMaxMs);
}

}  // namespace

/// Of several certificates of one authority, the latest counts, because it replaces the others.
std::vector<ExpiryReader::Certificate> ExpiryReader::parse(const std::string& pem) {
  std::vector<Certificate> all;
  const std::unique_ptr<BIO, decltype(&BIO_free)> in(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  const auto no_phrase = [](char*, int, int, void*) { return 0; };
  while (X509* one = in ? PEM_read_bio_X509_AUX(in.get(), nullptr, no_phrase, nullptr) : nullptr) {
    const std::unique_ptr<X509, decltype(&X509_free)> owned(one, &X509_free);
    std::tm start{}, end{};
    if (ASN1_TIME_to_tm(X509_get0_notBefore(one), &start) != 1) continue;
    if (ASN1_TIME_to_tm(X509_get0_notAfter(one), &end) != 1) continue;
    Certificate next{distinguished_name(X509_get_subject_name(one)),
                     distinguished_name(X509_get_issuer_name(one)),
                     X509_check_ca(one) != 0,
                     Millis{timegm(&start)} * 1000,
                     Millis{timegm(&end)} * 1000,
                     certificate_facts(one).subject};
    const auto same = std::ranges::find_if(all, [&](const Certificate& other) {
      return next.is_authority && other.is_authority && other.subject == next.subject;
    });
    if (same == all.end())
      all.push_back(std::move(next));
    else if (next.end_ms > same->end_ms)
      *same = std::move(next);
  }
  ERR_clear_error();
  return all;
}

void ExpiryReader::add_remembered(std::set<net::CertificateFile>& files, Millis steady_ms) {
  for (const net::CertificateFile& file : files)
    if (file.pem.empty()) named_at_[file.path] = steady_ms;
  std::erase_if(named_at_, [&](const auto& one) { return steady_ms - one.second > kRememberMs; });
  for (const auto& [path, at] : named_at_) files.insert(net::CertificateFile{path, pem_in(path)});
}

void ExpiryReader::add_inter_node(std::set<net::CertificateFile>& files) {
  const transport::TlsFiles& own = transport::tls_in_use();
  if (own.empty()) return;
  std::set<net::CertificateFile> now;
  for (const std::string& path : {own.certificate, own.ca})
    now.insert(net::CertificateFile{path, pem_in(path)});
  if (inter_node_.empty() || (now != inter_node_ && transport::check_tls_files(own)))
    inter_node_ = now;
  files.merge(now);
  files.insert(inter_node_.begin(), inter_node_.end());
}

/// A bundle of public authorities nearly always has an expiring one that no peer depends on. Its
/// authorities therefore count only if they have issued another certificate that counts.
std::set<CertificateExpiry> ExpiryReader::read(std::set<net::CertificateFile> files,
                                               Millis steady_ms) {
  constexpr std::size_t kOwnCertificatesMax = 20;
  add_remembered(files, steady_ms);
  add_inter_node(files);
  std::erase_if(parsed_, [&](const auto& one) { return !files.contains(one.first); });
  for (const net::CertificateFile& file : files)
    if (!file.pem.empty() && !parsed_.contains(file)) parsed_[file] = parse(file.pem);
  std::set<CertificateExpiry> all;
  std::set<std::string> issuers;
  for (bool has_new_issuer = true; std::exchange(has_new_issuer, false);)
    for (const auto& [file, certificates] : parsed_)
      for (const Certificate& one : certificates) {
        const bool is_public = one.is_authority && certificates.size() > kOwnCertificatesMax;
        if (is_public && !issuers.contains(one.subject)) continue;
        all.insert({file.path, one.subject, one.end_ms, start_of_warning(one.start_ms, one.end_ms),
                    one.ldap_name});
        if (issuers.insert(one.issuer).second) has_new_issuer = true;
      }
  return all;
}

}  // namespace warren::server
