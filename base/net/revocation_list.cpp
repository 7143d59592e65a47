#include "base/net/revocation_list.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <utility>

namespace warren::net {

namespace {

template <class T>
OwnedX509<T> list_extension(const X509_CRL* list, int kind) {
  return OwnedX509<T>(static_cast<T*>(X509_CRL_get_ext_d2i(list, kind, nullptr, nullptr)));
}

template <class T>
std::string der_of(const T* object, int (*encode)(const T*, unsigned char**)) {
  std::string bytes(static_cast<std::size_t>(std::max(0, encode(object, nullptr))), '\0');
  auto* into = reinterpret_cast<unsigned char*>(bytes.data());
  if (!bytes.empty()) encode(object, &into);
  return bytes;
}

/// Returns the names of a distribution point in a form that can be compared.
std::set<std::string> addresses_of(DIST_POINT_NAME* point, const X509_NAME* issuer) {
  std::set<std::string> all;
  if (point == nullptr) return all;
  if (point->type != 0)
    return {DIST_POINT_set_dpname(point, issuer) == 1 ? text_of_name(point->dpname) : ""};
  for (int at = 0; at < sk_GENERAL_NAME_num(point->name.fullname); ++at) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(point->name.fullname, at);
    all.insert(name->type == GEN_DIRNAME ? text_of_name(name->d.directoryName)
                                         : der_of(name, i2d_GENERAL_NAME));
  }
  return all;
}

unsigned reason_bits(const ASN1_BIT_STRING* reasons) {
  if (reasons == nullptr) return RevocationList::kAllReasons;
  unsigned bits = 0;
  for (int bit = 1; bit <= 8; ++bit)
    if (ASN1_BIT_STRING_get_bit(reasons, bit) != 0) bits |= 1U << bit;
  return bits;
}

bool has_other_critical(const STACK_OF(X509_EXTENSION) * extensions,
                        std::initializer_list<int> known) {
  for (int at = 0; at < sk_X509_EXTENSION_num(extensions); ++at) {
    X509_EXTENSION* one = sk_X509_EXTENSION_value(extensions, at);
    if (X509_EXTENSION_get_critical(one) != 0 &&
        std::ranges::count(known, OBJ_obj2nid(X509_EXTENSION_get_object(one))) == 0)
      return true;
  }
  return false;
}

std::time_t next_update_of(const X509_CRL* list) {
  const ASN1_TIME* time = X509_CRL_get0_nextUpdate(list);
  return time == nullptr ? RevocationList::kNever : seconds_of(time);
}

/// A missing number equals every other.
int compare_numbers(const OwnedX509<ASN1_INTEGER>& one, const OwnedX509<ASN1_INTEGER>& other) {
  return one && other ? ASN1_INTEGER_cmp(one.get(), other.get()) : 0;
}

}  // namespace

RevocationList::RevocationList(OwnedX509<X509_CRL> list)
    : list_(std::move(list)),
      number_(list_extension<ASN1_INTEGER>(list_.get(), NID_crl_number)),
      base_(list_extension<ASN1_INTEGER>(list_.get(), NID_delta_crl)),
      scope_(list_extension<ISSUING_DIST_POINT>(list_.get(), NID_issuing_distribution_point)),
      this_update_(seconds_of(X509_CRL_get0_lastUpdate(list_.get()))),
      next_update_(next_update_of(list_.get())) {
  if (scope_) {
    encoded_scope_ = der_of(scope_.get(), i2d_ISSUING_DIST_POINT);
    addresses_ = addresses_of(scope_->distpoint, X509_CRL_get_issuer(list_.get()));
  }
  // An extension that could not be decoded counts as unknown.
  has_unknown_extension_ = has_other_critical(
      X509_CRL_get0_extensions(list_.get()),
      {NID_authority_key_identifier, NID_crl_number, base_ ? NID_delta_crl : NID_crl_number,
       scope_ ? NID_issuing_distribution_point : NID_crl_number});
  STACK_OF(X509_REVOKED)* entries = X509_CRL_get_REVOKED(list_.get());
  for (int at = 0; at < sk_X509_REVOKED_num(entries); ++at)
    has_unknown_extension_ |=
        has_other_critical(X509_REVOKED_get0_extensions(sk_X509_REVOKED_value(entries, at)),
                           {NID_certificate_issuer, NID_crl_reason});
  // OpenSSL would otherwise sort the entries during the first handshake.
  sk_X509_REVOKED_sort(entries);
}

bool RevocationList::is_signed_by(X509* authority) const {
  if (X509_NAME_cmp(X509_get_subject_name(authority), X509_CRL_get_issuer(list_.get())) != 0)
    return false;
  const std::string identity = identity_of(authority);
  const std::lock_guard guard(lock_);
  const auto [known, is_new] = signatures_.try_emplace(identity);
  if (is_new) {
    known->second = X509_CRL_verify(list_.get(), X509_get0_pubkey(authority)) == 1;
    ERR_clear_error();
  }
  if (known->second && (X509_get_key_usage(authority) & KU_CRL_SIGN) != 0) may_signer_sign_ = true;
  return known->second;
}

std::string RevocationList::signer() const {
  const std::lock_guard guard(lock_);
  for (const auto& [identity, is_valid] : signatures_)
    if (is_valid) return identity;
  return {};
}

std::string_view RevocationList::flaw() const {
  if (has_unknown_extension_) return "it has an unknown critical extension";
  if (scope_ && scope_->onlyattr > 0) return "it is only about attribute certificates";
  const std::lock_guard guard(lock_);
  return may_signer_sign_ ? "" : "the certificate of its authority lacks the key usage cRLSign";
}

RevocationList::Entry RevocationList::entry_of(X509* certificate) const {
  const int found = X509_CRL_get0_by_cert(list_.get(), nullptr, certificate);
  return found == 0 ? Entry::none : found == 1 ? Entry::revoked : Entry::released;
}

/// Source: RFC 5280, section 6.3.3 (b) and (d).
unsigned RevocationList::reasons_for(X509* certificate) const {
  if (!scope_) return kAllReasons;
  const bool is_authority = (X509_get_extension_flags(certificate) & EXFLAG_CA) != 0;
  if ((is_authority ? scope_->onlyuser : scope_->onlyCA) > 0) return 0;
  const unsigned own = reason_bits(scope_->onlysomereasons);
  const X509_NAME* issuer = X509_get_issuer_name(certificate);
  if (addresses_.empty() || addresses_.contains(text_of_name(issuer))) return own;
  const OwnedX509<CRL_DIST_POINTS> points(static_cast<CRL_DIST_POINTS*>(
      X509_get_ext_d2i(certificate, NID_crl_distribution_points, nullptr, nullptr)));
  unsigned named = 0;
  for (int at = 0; at < sk_DIST_POINT_num(points.get()); ++at) {
    const DIST_POINT* point = sk_DIST_POINT_value(points.get(), at);
    for (const std::string& address : addresses_of(point->distpoint, issuer))
      if (addresses_.contains(address)) named |= reason_bits(point->reasons);
  }
  return own & named;
}

bool RevocationList::has_issuer_of(const RevocationList& other) const {
  return X509_CRL_cmp(list_.get(), other.list_.get()) == 0;
}

bool RevocationList::has_scope_of(const RevocationList& other) const {
  return encoded_scope_ == other.encoded_scope_ && has_issuer_of(other);
}

bool RevocationList::follows(const RevocationList& other) const {
  const int order = compare_numbers(number_, other.number_);
  return order >= 0 && this_update_ >= other.this_update_ &&
         (order > 0 || this_update_ > other.this_update_);
}

bool RevocationList::extends(const RevocationList& full) const {
  return !full.is_delta() && has_scope_of(full) && compare_numbers(base_, full.number_) <= 0;
}

bool RevocationList::has_later_base_than(const RevocationList& other) const {
  return compare_numbers(base_, other.base_) > 0;
}

bool RevocationList::announces_deltas() const {
  return X509_CRL_get_ext_by_NID(list_.get(), NID_freshest_crl, -1) >= 0;
}

std::string RevocationList::issuer() const {
  return text_of_name(X509_CRL_get_issuer(list_.get()));
}

std::string RevocationList::number() const {
  BIGNUM* value = number_ ? ASN1_INTEGER_to_BN(number_.get(), nullptr) : nullptr;
  char* digits = value == nullptr ? nullptr : BN_bn2dec(value);
  std::string text = digits == nullptr ? "" : digits;
  OPENSSL_free(digits);
  BN_free(value);
  return text;
}

std::size_t RevocationList::size() const {
  return static_cast<std::size_t>(
      std::max(0, sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list_.get()))));
}

ParsedLists parse_revocation_lists(std::string_view bytes) {
  constexpr std::string_view kPemStart = "-----BEGIN X509 CRL";
  ParsedLists parsed{.is_whole = true};
  const auto add = [&](X509_CRL* list) {
    if (list == nullptr)
      parsed.is_whole = false;
    else
      parsed.lists.push_back(std::make_shared<RevocationList>(OwnedX509<X509_CRL>(list)));
    return list != nullptr;
  };
  std::size_t at = bytes.find(kPemStart);
  if (at == std::string_view::npos) {
    const OwnedX509<BIO> in = reader_of(bytes);
    while (add(d2i_X509_CRL_bio(in.get(), nullptr)) && BIO_pending(in.get()) > 2) continue;
  }
  while (at != std::string_view::npos) {
    const std::size_t next = bytes.find(kPemStart, at + 1);
    add(PEM_read_bio_X509_CRL(reader_of(bytes.substr(at, next - at)).get(), nullptr, no_pass_phrase,
                              nullptr));
    at = next;
  }
  ERR_clear_error();
  return parsed;
}

}  // namespace warren::net
