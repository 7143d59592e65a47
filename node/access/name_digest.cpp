#include "node/access/name_digest.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include <array>

#include "base/encoding.h"

namespace warren::access {

std::string name_digest(std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> sum{};
  if (EVP_Digest(bytes.data(), bytes.size(), sum.data(), nullptr, EVP_md5(), nullptr) != 1) {
    ERR_clear_error();
    EVP_Digest(bytes.data(), bytes.size(), sum.data(), nullptr, EVP_sha256(), nullptr);
  }
  return to_base64url({reinterpret_cast<const char*>(sum.data()), 16});
}

}  // namespace warren::access
