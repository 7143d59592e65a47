#include "base/net/revocation_rules.h"

#include <algorithm>
#include <iterator>

namespace warren::net {

namespace {

bool is_sound_sibling(const RevocationList& other, const RevocationList& list) {
  return other.has_scope_of(list) && other.flaw().empty() && other.signer() == list.signer();
}

bool is_current_list(const RevocationList& list, std::time_t now) {
  return list.this_update() <= now && now <= list.next_update();
}

}  // namespace

bool has_base(const RevocationList& delta, const RevocationLists& all) {
  return std::ranges::any_of(all, [&](const auto& full) {
    return delta.extends(*full) && is_sound_sibling(*full, delta);
  });
}

bool is_superseded(const RevocationList& list, const RevocationLists& all, std::time_t now) {
  return std::ranges::any_of(all, [&](const auto& other) {
    if (!other->follows(list) || other->this_update() > now || !is_sound_sibling(*other, list))
      return false;
    if (!other->is_delta()) return !list.is_delta() || list.extends(*other);
    // A delta list of a later base leaves out the entries that this base has taken over.
    return list.is_delta() && (!other->has_later_base_than(list) || has_base(*other, all));
  });
}

Standing standing_of(X509* certificate, X509* issuer, const RevocationLists& all, std::time_t now) {
  using Entry = RevocationList::Entry;
  RevocationLists own, in_force;
  std::ranges::copy_if(all, std::back_inserter(own),
                       [&](const auto& list) { return list->is_signed_by(issuer); });
  std::ranges::copy_if(own, std::back_inserter(in_force),
                       [&](const auto& list) { return !is_superseded(*list, own, now); });
  unsigned covered = 0, current = 0;
  for (const auto& list : in_force) {
    bool is_released = false, has_outdated_delta = false;
    for (const auto& delta : in_force) {
      if (!delta->is_delta() || !delta->extends(*list) || !delta->flaw().empty()) continue;
      is_released |= delta->this_update() <= now && delta->follows(*list) &&
                     delta->entry_of(certificate) == Entry::released;
      has_outdated_delta |= delta->next_update() < now;
    }
    if (list->entry_of(certificate) == Entry::revoked && !is_released) return Standing::revoked;
    if (list->is_delta() || !list->flaw().empty()) continue;
    const unsigned reasons = list->reasons_for(certificate);
    const bool needs_delta =
        list->announces_deltas() || X509_get_ext_by_NID(certificate, NID_freshest_crl, -1) >= 0;
    covered |= reasons;
    if (is_current_list(*list, now) && !(needs_delta && has_outdated_delta)) current |= reasons;
  }
  if (current == RevocationList::kAllReasons) return Standing::good;
  return covered == RevocationList::kAllReasons ? Standing::outdated : Standing::uncovered;
}

}  // namespace warren::net
