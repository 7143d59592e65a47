#pragma once
// Owners of OpenSSL's X.509 objects, and the reading of certificates. Private to base/net. Owner:
// any thread.

#include <openssl/x509v3.h>

#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace warren::net {

struct FreeX509 {
  void operator()(BIO* bytes) const { BIO_free(bytes); }
  void operator()(ASN1_INTEGER* number) const { ASN1_INTEGER_free(number); }
  void operator()(X509_CRL* list) const { X509_CRL_free(list); }
  void operator()(ISSUING_DIST_POINT* point) const { ISSUING_DIST_POINT_free(point); }
  void operator()(CRL_DIST_POINTS* points) const { CRL_DIST_POINTS_free(points); }
  void operator()(X509_STORE_CTX* context) const { X509_STORE_CTX_free(context); }
  void operator()(STACK_OF(X509) * borrowed) const { sk_X509_free(borrowed); }
};
template <class T>
using OwnedX509 = std::unique_ptr<T, FreeX509>;

using SharedCertificate = std::shared_ptr<X509>;
/// A chain begins with the peer's own certificate, and each one is signed by the next.
using Certificates = std::vector<SharedCertificate>;

/// `bytes` must outlive the result.
OwnedX509<BIO> reader_of(std::string_view bytes);
/// Without this callback, OpenSSL would ask on the terminal for the pass phrase of a PEM block.
int no_pass_phrase(char*, int, int, void*);

/// Reads the certificates in PEM form up to the first damaged one, or a single one in DER form.
Certificates parse_certificates(std::string_view bytes);
/// Requires: X509_verify_cert() has succeeded.
Certificates verified_chain(const X509_STORE_CTX* context);
/// Builds the chain of the first of `shown`, whatever the dates of its certificates. It ends at a
/// root if one is trusted. Returns nothing if no trusted certificate is above it.
Certificates build_chain(const Certificates& shown, const Certificates& trusted);

/// A digest of the subject's name and key, which stays the same when an authority is renewed.
std::string identity_of(const X509* certificate);
std::string text_of_name(const X509_NAME* name);
/// A time that cannot be read counts as 1970.
std::time_t seconds_of(const ASN1_TIME* time);
std::string sha256_of(std::string_view bytes);

}  // namespace warren::net
