// What a client's certificate says of its user (CON-35).

#include "node/net/tls.h"

#include <gtest/gtest.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>

namespace warren::server {
namespace {

using From = CertLogin::From;

/// A certificate of this common name with these alternative names, as in openssl.cnf.
TlsFacts facts_of(std::string_view common_name, const char* alternative_names) {
  const std::unique_ptr<X509, decltype(&X509_free)> cert(X509_new(), X509_free);
  X509_NAME* name = X509_get_subject_name(cert.get());
  X509_NAME_add_entry_by_txt(name, "O", MBSTRING_UTF8, reinterpret_cast<const unsigned char*>("Test"), -1, -1, 0);
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8, reinterpret_cast<const unsigned char*>(common_name.data()),
                             static_cast<int>(common_name.size()), -1, 0);
  X509_gmtime_adj(X509_getm_notBefore(cert.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(cert.get()), 60);
  if (alternative_names != nullptr) {
    X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, alternative_names);
    EXPECT_NE(extension, nullptr);
    X509_add_ext(cert.get(), extension, -1);
    X509_EXTENSION_free(extension);
  }
  TlsFacts facts = certificate_facts(cert.get());
  facts.verified = true;
  return facts;
}

TEST(CertLoginTest, CON35_DistinguishedOrCommonName) {
  const TlsFacts facts = facts_of("client", nullptr);
  EXPECT_EQ(login_of(facts, {}), "CN=client,O=Test");
  EXPECT_EQ(login_of(facts, {From::common_name, "", 0}), "client");
  EXPECT_EQ(login_of(facts, {From::alternative_name, "dns", 0}), "");
}

TEST(CertLoginTest, CON35_AlternativeNames) {
  const TlsFacts facts = facts_of(
      "client", "DNS:one.example,email:who@example,DNS:two.example,URI:urn:x,IP:10.1.2.3,IP:2001:db8::1,otherName:1.2.3;UTF8:other");
  const auto named = [&](const char* kind, std::size_t index) {
    return login_of(facts, {From::alternative_name, kind, index});
  };
  EXPECT_EQ(named("dns", 0), "one.example");
  EXPECT_EQ(named("dns", 1), "two.example");
  EXPECT_EQ(named("dns", 2), "");
  EXPECT_EQ(named("email", 0), "who@example");
  EXPECT_EQ(named("uri", 0), "urn:x");
  EXPECT_EQ(named("ip", 0), "10.1.2.3");
  EXPECT_EQ(named("ip", 1), "2001:db8::1");
  EXPECT_EQ(named("other_name", 0), "other");
}

TEST(CertLoginTest, CON35_UnverifiedOnesNameNobody) {
  TlsFacts facts = facts_of("client", "DNS:one.example");
  facts.verified = false;
  for (const From from : {From::distinguished_name, From::common_name, From::alternative_name})
    EXPECT_EQ(login_of(facts, {from, "dns", 0}), "");
  EXPECT_EQ(login_of(certificate_facts(nullptr), {}), "");
}

/// "admin" with a tail behind a NUL, which somebody was given by a careless authority, is not admin.
TEST(CertLoginTest, CON35_ANulInANameMakesNoOtherName) {
  const TlsFacts facts = facts_of(std::string_view("admin\0.example", 14), nullptr);
  EXPECT_EQ(login_of(facts, {From::common_name, "", 0}), "");
}

/// A PEM file with one signed certificate that ends in `days`.
std::string pem_file(int days) {
  const std::unique_ptr<X509, decltype(&X509_free)> cert(X509_new(), X509_free);
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(EVP_EC_gen("P-256"), EVP_PKEY_free);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(cert.get()), "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>("server"), -1, -1, 0);
  X509_gmtime_adj(X509_getm_notBefore(cert.get()), 0);
  X509_time_adj_ex(X509_getm_notAfter(cert.get()), days, 60, nullptr);
  X509_set_pubkey(cert.get(), key.get());
  EXPECT_GT(X509_sign(cert.get(), key.get(), EVP_sha256()), 0);
  std::string path = (std::filesystem::temp_directory_path() / "warren-tls-XXXXXX").string();
  FILE* out = ::fdopen(::mkstemp(path.data()), "w");
  PEM_write_X509(out, cert.get());
  std::fclose(out);
  return path;
}

TEST(CertificateEndTest, OBS06_NamesThoseThatEndWithinTheTime) {
  const std::string file = pem_file(10);
  EXPECT_TRUE(ending_certificates(file, 10).value().empty());
  const auto ending = ending_certificates(file, 11);
  ASSERT_EQ(ending.value().size(), 1u);
  EXPECT_TRUE(ending.value()[0].starts_with("CN=server ends "));
  std::filesystem::remove(file);
  EXPECT_FALSE(ending_certificates(file, 11)) << "an unreadable file is no good news";
  const std::string over = pem_file(-1);
  EXPECT_EQ(ending_certificates(over, 0).value().size(), 1u);
  std::filesystem::remove(over);
}

}  // namespace
}  // namespace warren::server
