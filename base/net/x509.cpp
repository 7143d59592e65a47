#include "base/net/x509.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>

namespace warren::net {

namespace {

OwnedX509<STACK_OF(X509)> borrowed_stack(const Certificates& certificates) {
  OwnedX509<STACK_OF(X509)> stack(sk_X509_new_null());
  for (const SharedCertificate& one : certificates) sk_X509_push(stack.get(), one.get());
  return stack;
}

}  // namespace

OwnedX509<BIO> reader_of(std::string_view bytes) {
  return OwnedX509<BIO>(
      BIO_new_mem_buf(bytes.empty() ? "" : bytes.data(), static_cast<int>(bytes.size())));
}

int no_pass_phrase(char*, int, int, void*) { return 0; }

Certificates parse_certificates(std::string_view bytes) {
  Certificates all;
  const OwnedX509<BIO> in = reader_of(bytes);
  if (bytes.find("CERTIFICATE-----") != std::string_view::npos) {
    while (X509* one = PEM_read_bio_X509_AUX(in.get(), nullptr, no_pass_phrase, nullptr))
      all.emplace_back(one, X509_free);
  } else if (X509* one = d2i_X509_bio(in.get(), nullptr)) {
    all.emplace_back(one, X509_free);
  }
  ERR_clear_error();
  return all;
}

Certificates verified_chain(const X509_STORE_CTX* context) {
  Certificates chain;
  const STACK_OF(X509)* stack = X509_STORE_CTX_get0_chain(context);
  for (int at = 0; at < sk_X509_num(stack); ++at) {
    X509_up_ref(sk_X509_value(stack, at));
    chain.emplace_back(sk_X509_value(stack, at), X509_free);
  }
  return chain;
}

Certificates build_chain(const Certificates& shown, const Certificates& trusted) {
  if (shown.empty()) return {};
  const auto helpers = borrowed_stack(shown), anchors = borrowed_stack(trusted);
  Certificates chain;
  for (const unsigned long partial : {0, X509_V_FLAG_PARTIAL_CHAIN}) {
    const OwnedX509<X509_STORE_CTX> context(X509_STORE_CTX_new());
    if (X509_STORE_CTX_init(context.get(), nullptr, shown.front().get(), helpers.get()) != 1) break;
    X509_STORE_CTX_set0_trusted_stack(context.get(), anchors.get());
    X509_STORE_CTX_set_flags(context.get(), partial | X509_V_FLAG_NO_CHECK_TIME);
    if (X509_verify_cert(context.get()) != 1) continue;
    chain = verified_chain(context.get());
    break;
  }
  ERR_clear_error();
  return chain;
}

std::string identity_of(const X509* certificate) {
  const ASN1_BIT_STRING* key = X509_get0_pubkey_bitstr(certificate);
  return sha256_of({reinterpret_cast<const char*>(ASN1_STRING_get0_data(key)),
                    static_cast<std::size_t>(ASN1_STRING_length(key))}) +
         std::to_string(
             X509_NAME_hash_ex(X509_get_subject_name(certificate), nullptr, nullptr, nullptr));
}

std::string text_of_name(const X509_NAME* name) {
  const OwnedX509<BIO> out(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(out.get(), name, 0, XN_FLAG_RFC2253);
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return {data, data + size};
}

std::time_t seconds_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

std::string sha256_of(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

}  // namespace warren::net
