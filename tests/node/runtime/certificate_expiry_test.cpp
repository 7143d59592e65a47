// The certificates of a file whose expiry concerns the node.

#include "node/runtime/certificate_expiry.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace warren::server {
namespace {

using EndsBySubject = std::multimap<std::string, Millis>;

void set_common_name(X509_NAME* name, const std::string& text) {
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
                             reinterpret_cast<const unsigned char*>(text.c_str()), -1, -1, 0);
}

/// A certificate of version 1 that is its own issuer is an authority.
std::string certificate(const std::string& subject, const std::string& issuer, std::time_t end) {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), &EVP_PKEY_free);
  const std::unique_ptr<X509, decltype(&X509_free)> made(X509_new(), &X509_free);
  set_common_name(X509_get_subject_name(made.get()), subject);
  set_common_name(X509_get_issuer_name(made.get()), issuer);
  ASN1_TIME_set(X509_getm_notBefore(made.get()), 0);
  ASN1_TIME_set(X509_getm_notAfter(made.get()), end);
  X509_set_pubkey(made.get(), key.get());
  X509_sign(made.get(), key.get(), nullptr);
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), &BIO_free);
  PEM_write_bio_X509(out.get(), made.get());
  char* text = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(out.get(), &text));
  return {text, size};
}

EndsBySubject ends_in(const std::string& pem) {
  EndsBySubject ends;
  for (const CertificateExpiry& one : ExpiryReader().read({net::CertificateFile{"file", pem}}, 0))
    ends.emplace(one.subject, one.wall_ms);
  return ends;
}

TEST(CertificateExpiryTest, ARenewedAuthorityReplacesItsPredecessor) {
  EXPECT_EQ(ends_in(certificate("host", "ca", 5) + certificate("ca", "ca", 1) +
                    certificate("ca", "ca", 9)),
            (EndsBySubject{{"/CN=host", 5000}, {"/CN=ca", 9000}}));
}

TEST(CertificateExpiryTest, OnlyTheOwnChainCountsInALargeBundle) {
  std::string bundle;
  for (int i = 0; i < 21; ++i) bundle += certificate(std::to_string(i), std::to_string(i), 1);
  EXPECT_TRUE(ends_in(bundle).empty());
  EXPECT_EQ(ends_in(bundle + certificate("host", "7", 5)),
            (EndsBySubject{{"/CN=host", 5000}, {"/CN=7", 1000}}));
}

TEST(CertificateExpiryTest, ADamagedFileGivesNoResult) {
  EXPECT_TRUE(ends_in(certificate("host", "ca", 5).substr(0, 100)).empty());
}

TEST(CertificateExpiryTest, TheFileOfAnEndedConnectionCountsForAWhile) {
  const std::string path = testing::TempDir() + "expiry-" + std::to_string(getpid());
  std::ofstream(path) << certificate("host", "ca", 5);
  net::CertificatesInUse in_use;
  in_use.add(std::make_shared<int>(), {path});
  ExpiryReader reader;
  EXPECT_EQ(reader.read(in_use.collect(), 0).size(), 1u);
  EXPECT_EQ(reader.read(in_use.collect(), ExpiryReader::kRememberMs).size(), 1u);
  EXPECT_TRUE(reader.read(in_use.collect(), ExpiryReader::kRememberMs + 1).empty());
  std::filesystem::remove(path);
}

TEST(CertificateExpiryTest, TheWarningCoversTheLastQuarterOfTheValidityAndAtMostThirtyDays) {
  constexpr std::time_t kDayS = 86'400;
  for (const auto& [days, quiet_days] : {std::pair{8, 6}, {120, 90}, {365, 335}}) {
    const auto found = ExpiryReader().read(
        {net::CertificateFile{"file", certificate("host", "ca", days * kDayS)}}, 0);
    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found.begin()->warn_from_ms, quiet_days * kDayS * 1000);
  }
}

}  // namespace
}  // namespace warren::server
