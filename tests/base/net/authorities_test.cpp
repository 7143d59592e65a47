#include "base/net/authorities.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "base/net/tls_context.h"

namespace warren::net {
namespace {

class AuthoritiesTest : public testing::Test {
 protected:
  using Context = std::shared_ptr<TlsContext>;

  void TearDown() override { std::filesystem::remove(path_); }

  void write_new_authority() const {
    const std::shared_ptr<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"),
                                        EVP_PKEY_free);
    const std::shared_ptr<X509> certificate(X509_new(), X509_free);
    X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 0);
    X509_set_pubkey(certificate.get(), key.get());
    X509_sign(certificate.get(), key.get(), nullptr);
    const std::shared_ptr<BIO> file(BIO_new_file(path_.c_str(), "w"), BIO_free);
    ASSERT_EQ(PEM_write_bio_X509(file.get(), certificate.get()), 1);
  }

  static Result<Context> client_of(const std::string& ca_file) {
    return TlsContext::make({.ca_file = ca_file, .verify_peer = true});
  }

  static X509_STORE* store_of(const Result<Context>& context) {
    X509_STORE* store = nullptr;
    SSL_CTX_get0_verify_cert_store(context.value()->get(), &store);
    EXPECT_NE(store, nullptr);
    return store;
  }

  const std::string path_{testing::TempDir() + "authority-" + std::to_string(::getpid())};
};

TEST_F(AuthoritiesTest, ClientsShareTheAuthoritiesOfEachSource) {
  write_new_authority();
  const auto of_file = client_of(path_), of_system = client_of("");
  EXPECT_NE(store_of(of_file), store_of(of_system));
  EXPECT_EQ(store_of(client_of(path_)), store_of(of_file));
  EXPECT_EQ(store_of(client_of("")), store_of(of_system));
}

TEST_F(AuthoritiesTest, ARenewedFileOfTheSameSizeCountsAtOnce) {
  write_new_authority();
  const auto before = client_of(path_);
  write_new_authority();
  EXPECT_NE(store_of(client_of(path_)), store_of(before));
}

TEST_F(AuthoritiesTest, AFileThatIsSpoiledOrGoneIsNoLongerTrusted) {
  write_new_authority();
  EXPECT_TRUE(client_of(path_));
  std::ofstream(path_) << "no certificate";
  EXPECT_FALSE(client_of(path_));
  write_new_authority();
  EXPECT_TRUE(client_of(path_));
  std::filesystem::remove(path_);
  EXPECT_FALSE(client_of(path_));
}

}  // namespace
}  // namespace warren::net
