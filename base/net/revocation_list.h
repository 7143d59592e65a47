#pragma once
// One certificate revocation list (RFC 5280, section 5). Owner: any thread.

#include <limits>
#include <map>
#include <mutex>
#include <set>

#include "base/net/x509.h"

namespace warren::net {

class RevocationList {
 public:
  static constexpr std::time_t kNever = std::numeric_limits<std::time_t>::max();
  /// A bit for each reason of a revocation.
  static constexpr unsigned kAllReasons = 0x1fe;
  enum class Entry : std::uint8_t { none, revoked, released };

  explicit RevocationList(OwnedX509<X509_CRL> list);

  /// The signature is checked once for each authority that has the issuer's name.
  bool is_signed_by(X509* authority) const;
  /// The identity_of() the authority that is_signed_by() has found, or an empty text.
  std::string signer() const;
  /// Why the list cannot vouch for a certificate, or an empty text. Its entries count nevertheless.
  std::string_view flaw() const;

  Entry entry_of(X509* certificate) const;
  /// The reasons for which the list would name the certificate; 0 if that is outside its scope.
  unsigned reasons_for(X509* certificate) const;

  bool has_issuer_of(const RevocationList& other) const;
  /// Whether both lists have the same issuer's name and are about the same certificates.
  bool has_scope_of(const RevocationList& other) const;
  /// Neither list follows the other if their dates and their numbers disagree.
  bool follows(const RevocationList& other) const;
  /// Requires: this is a delta list. Whether `full` has all that this list leaves out.
  bool extends(const RevocationList& full) const;
  /// Requires: both are delta lists.
  bool has_later_base_than(const RevocationList& other) const;

  bool is_delta() const { return base_ != nullptr; }
  bool announces_deltas() const;
  std::time_t this_update() const { return this_update_; }
  std::time_t next_update() const { return next_update_; }
  std::string issuer() const;
  /// In decimal digits; empty if the list has no number.
  std::string number() const;
  std::size_t size() const;

 private:
  const OwnedX509<X509_CRL> list_;
  const OwnedX509<ASN1_INTEGER> number_, base_;
  const OwnedX509<ISSUING_DIST_POINT> scope_;
  const std::time_t this_update_, next_update_;
  std::string encoded_scope_;
  std::set<std::string> addresses_;
  bool has_unknown_extension_{false};

  mutable std::mutex lock_;
  mutable std::map<std::string, bool> signatures_;  // by the authority's identity
  mutable bool may_signer_sign_{false};
};

using RevocationLists = std::vector<std::shared_ptr<const RevocationList>>;

struct ParsedLists {
  RevocationLists lists;
  bool is_whole{false};  ///< there is a list, and none is damaged
};
/// Reads any number of lists in PEM form, or lists in DER form that follow each other.
ParsedLists parse_revocation_lists(std::string_view bytes);

}  // namespace warren::net
