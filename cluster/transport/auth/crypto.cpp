#include "cluster/transport/auth/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include <limits>
#include <memory>

#include "base/assert.h"

namespace warren::transport {
namespace {

constexpr std::size_t kKeyBytes = 32;
constexpr std::size_t kGcmNonceBytes = 12;
constexpr std::size_t kTagBytes = 16;

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* bytes_of(std::string_view view) {
  return reinterpret_cast<const unsigned char*>(view.data());
}

unsigned char* writable(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

/// OpenSSL takes lengths as int. Messages are limited to far less than that.
int length_of(std::string_view text) {
  WARREN_ASSERT(text.size() <= static_cast<std::size_t>(std::numeric_limits<int>::max()));
  return static_cast<int>(text.size());
}

std::string digest(const EVP_MD* kind, std::string_view data) {
  std::string out(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  const int ok = EVP_Digest(data.data(), data.size(), reinterpret_cast<unsigned char*>(out.data()),
                            &size, kind, nullptr);
  WARREN_ASSERT(ok == 1);
  out.resize(size);
  return out;
}

}  // namespace

std::string hmac_sha256(std::string_view key, std::string_view data) {
  std::string out(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  const auto* made = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), bytes_of(data),
                          data.size(), reinterpret_cast<unsigned char*>(out.data()), &size);
  WARREN_ASSERT(made != nullptr);
  out.resize(size);
  return out;
}

std::string hkdf_sha256(std::string_view key, std::string_view salt, std::string_view purpose) {
  std::string out(kKeyBytes, '\0');
  std::size_t size = out.size();
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
      EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), &EVP_PKEY_CTX_free);
  const bool made =
      context != nullptr && EVP_PKEY_derive_init(context.get()) == 1 &&
      EVP_PKEY_CTX_set_hkdf_md(context.get(), EVP_sha256()) == 1 &&
      EVP_PKEY_CTX_set1_hkdf_salt(context.get(), bytes_of(salt), length_of(salt)) == 1 &&
      EVP_PKEY_CTX_set1_hkdf_key(context.get(), bytes_of(key), length_of(key)) == 1 &&
      EVP_PKEY_CTX_add1_hkdf_info(context.get(), bytes_of(purpose), length_of(purpose)) == 1 &&
      EVP_PKEY_derive(context.get(), writable(out), &size) == 1;
  WARREN_ASSERT(made && size == kKeyBytes);
  return out;
}

std::string encrypt(std::string_view key, std::string_view nonce, std::string_view text) {
  WARREN_ASSERT(key.size() == kKeyBytes && nonce.size() == kGcmNonceBytes);
  std::string out(text.size() + kTagBytes, '\0');
  const CipherContext context(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free);
  int size = 0, rest = 0;
  const bool made = context != nullptr &&
                    EVP_EncryptInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, bytes_of(key),
                                       bytes_of(nonce)) == 1 &&
                    EVP_EncryptUpdate(context.get(), writable(out), &size, bytes_of(text),
                                      length_of(text)) == 1 &&
                    EVP_EncryptFinal_ex(context.get(), writable(out) + size, &rest) == 1 &&
                    EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes,
                                        writable(out) + text.size()) == 1;
  WARREN_ASSERT(made);
  return out;
}

std::optional<std::string> decrypt(std::string_view key, std::string_view nonce,
                                   std::string_view sealed) {
  WARREN_ASSERT(key.size() == kKeyBytes && nonce.size() == kGcmNonceBytes);
  if (sealed.size() < kTagBytes) return std::nullopt;
  std::string tag(sealed.substr(sealed.size() - kTagBytes));
  sealed.remove_suffix(kTagBytes);
  std::string out(sealed.size() + 1, '\0');  // never empty: OpenSSL wants somewhere to write
  const CipherContext context(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free);
  int size = 0, rest = 0;
  const bool opened =
      context != nullptr &&
      EVP_DecryptInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, bytes_of(key),
                         bytes_of(nonce)) == 1 &&
      EVP_DecryptUpdate(context.get(), writable(out), &size, bytes_of(sealed), length_of(sealed)) ==
          1 &&
      EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) == 1 &&
      EVP_DecryptFinal_ex(context.get(), writable(out) + size, &rest) == 1;
  if (!opened) return std::nullopt;
  out.resize(sealed.size());
  return out;
}

std::string sha256(std::string_view data) { return digest(EVP_sha256(), data); }

std::string md5(std::string_view data) { return digest(EVP_md5(), data); }

std::string random_bytes(std::size_t count) {
  std::string out(count, '\0');
  const int ok = RAND_bytes(reinterpret_cast<unsigned char*>(out.data()), static_cast<int>(count));
  WARREN_ASSERT(ok == 1);
  return out;
}

bool equal_secret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

void wipe(std::string& secret) {
  OPENSSL_cleanse(secret.data(), secret.size());
  secret.clear();
}

}  // namespace warren::transport
