#include "node/access/json_web_key.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/x509.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <memory>
#include <string_view>
#include <utility>

#include "base/encoding.h"
#include "base/plumbing/json_reader.h"

namespace warren::access {

namespace {

using PublicKey = std::shared_ptr<EVP_PKEY>;
using KeyParameters = std::unique_ptr<OSSL_PARAM_BLD, decltype(&OSSL_PARAM_BLD_free)>;
using KeyNumber = std::unique_ptr<BIGNUM, decltype(&BN_free)>;

/// A larger modulus would hold up the event loop.
constexpr std::size_t kModulusBytesMax = 8192 / 8 + 1;

/// Some issuers use padding or the standard alphabet. The result is empty for any other text.
std::string decoded_member(const boost::json::object& key, const char* name) {
  std::string text = text_in(key, name);
  std::erase(text, '=');
  std::replace(text.begin(), text.end(), '+', '-');
  std::replace(text.begin(), text.end(), '/', '_');
  return from_base64url(text).value_or("");
}

const unsigned char* key_bytes(const std::string& bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

PublicKey key_of_parameters(const char* type, const KeyParameters& builder) {
  const std::unique_ptr<OSSL_PARAM, decltype(&OSSL_PARAM_free)> parameters(
      OSSL_PARAM_BLD_to_param(builder.get()), OSSL_PARAM_free);
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(
      EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr), EVP_PKEY_CTX_free);
  EVP_PKEY* key = nullptr;
  if (!parameters || !context || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) != 1)
    return nullptr;
  return {key, EVP_PKEY_free};
}

PublicKey rsa_web_key(const boost::json::object& key) {
  const auto number = [&key](const char* name) {
    const std::string bytes = decoded_member(key, name);
    return KeyNumber(bytes.empty() || bytes.size() > kModulusBytesMax
                         ? nullptr
                         : BN_bin2bn(key_bytes(bytes), static_cast<int>(bytes.size()), nullptr),
                     BN_free);
  };
  const KeyNumber modulus = number("n"), exponent = number("e");
  const KeyParameters builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  // With the exponent 1, anybody could sign.
  if (!modulus || !exponent || !builder || BN_num_bits(exponent.get()) < 2 ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get()) != 1 ||
      OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get()) != 1)
    return nullptr;
  return key_of_parameters("RSA", builder);
}

PublicKey elliptic_web_key(const boost::json::object& key) {
  const std::string curve = text_in(key, "crv");
  const std::size_t size = curve == "P-256" ? 32 : curve == "P-384" ? 48 : 66;
  std::string point = "\x04";  // the uncompressed form
  for (const char* name : {"x", "y"}) {
    // Some issuers leave leading zeros out, and others add one as a sign.
    std::string number = decoded_member(key, name);
    number.erase(0, number.find_first_not_of('\0'));
    if (number.empty() || number.size() > size) return nullptr;
    point.append(size - number.size(), '\0').append(number);
  }
  const KeyParameters builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  if (!builder ||
      OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, curve.c_str(),
                                      0) != 1 ||
      OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                       point.size()) != 1)
    return nullptr;
  return key_of_parameters("EC", builder);
}

PublicKey edwards_web_key(const boost::json::object& key) {
  const std::string curve = text_in(key, "crv"), point = decoded_member(key, "x");
  if (curve != "Ed25519" && curve != "Ed448") return nullptr;
  return {EVP_PKEY_new_raw_public_key(curve == "Ed448" ? EVP_PKEY_ED448 : EVP_PKEY_ED25519, nullptr,
                                      key_bytes(point), point.size()),
          EVP_PKEY_free};
}

/// The first certificate has the key. The chain is not checked, because the key's source is
/// trusted.
PublicKey certified_web_key(const boost::json::value& chain) {
  if (!chain.is_array() || chain.get_array().empty() || !chain.get_array()[0].is_string())
    return nullptr;
  const std::string der = from_base64(std::string(chain.get_array()[0].get_string())).value_or("");
  const unsigned char* bytes = key_bytes(der);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      d2i_X509(nullptr, &bytes, static_cast<long>(der.size())), X509_free);
  if (!certificate) return nullptr;
  return {X509_get_pubkey(certificate.get()), EVP_PKEY_free};
}

}  // namespace

Result<SigningKey> read_web_key(const boost::json::object& key) {
  const std::string type = text_in(key, "kty");
  if (type == "oct") return SigningKey::from_secret(decoded_member(key, "k"));
  if (type == "MAC") return SigningKey::from_secret(text_in(key, "value"));
  if (type != "RSA" && type != "EC" && type != "OKP")
    return make_error(Errc::invalid_argument, "its type (kty) is not RSA, EC, OKP, oct or MAC");
  PublicKey made;
  if (key.contains(type == "RSA" ? "n" : "x"))
    made = type == "RSA"  ? rsa_web_key(key)
           : type == "EC" ? elliptic_web_key(key)
                          : edwards_web_key(key);
  else if (const auto* chain = key.if_contains("x5c"))
    made = certified_web_key(*chain);
  else if (key.contains("value"))
    return SigningKey::from_pem(text_in(key, "value"));
  ERR_clear_error();
  if (!made) return make_error(Errc::invalid_argument, "it is not a valid key of the type " + type);
  return SigningKey::from_public_key(std::move(made));
}

Result<SigningKey> read_signing_key(const std::string& text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n\xEF\xBB\xBF");
  if (first == std::string::npos) return SigningKey::from_pem(text);
  if (text[first] != '{') return SigningKey::from_pem(text.substr(first));
  boost::system::error_code error;
  const auto value = boost::json::parse(std::string_view(text).substr(first), error);
  if (error) return make_error(Errc::invalid_argument, "it is not valid JSON");
  return read_web_key(value.get_object());
}

}  // namespace warren::access
