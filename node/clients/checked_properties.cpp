#include "node/clients/checked_properties.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "node/broker/policies/policy_definition.h"

namespace warren::broker {

namespace {

/// Returns whether the message must be on all discs, not only on a majority, before it is
/// confirmed.
Result<bool> wants_all_copies(std::string_view headers) {
  amqp::RawPair pair;
  while (amqp::take_pair(headers, pair) && pair.name != "x-confirm-after") {
  }
  const std::string_view said = pair.value.payload;
  if (pair.value.tag != 'S' || std::ranges::count(kConfirmClasses, said) == 0)
    return make_error(Errc::invalid_argument,
                      fmt::format("invalid x-confirm-after: one of {} is expected",
                                  fmt::join(kConfirmClasses, ", ")));
  return said == "all-disc";
}

}  // namespace

Result<void> CheckedProperties::check(const Caller& caller, std::string_view props) {
  props_.clear();
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(props, scan))
    return make_error(Errc::corruption, "malformed properties");
  if (scan.has(amqp::kFlagUserId))
    if (auto allowed = caller.broker().access().check_user_id(caller.who(), scan.user_id); !allowed)
      return allowed;
  impersonates_ = scan.has(amqp::kFlagUserId) && scan.user_id != caller.who().name;
  expiration_ = kNoExpiration;
  if (scan.has(amqp::kFlagExpiration)) {
    const auto expiration = amqp::parse_expiration(scan.expiration);
    if (!expiration) return make_error(Errc::invalid_argument, expiration.error().text);
    expiration_ = *expiration;
  }
  flags_ = static_cast<std::uint8_t>((scan.persistent() ? kPersistent : 0) |
                                     (scan.has_headers ? kHasHeaders : 0));
  if (scan.has_confirm_after) {
    const auto all_copies = wants_all_copies(scan.headers);
    if (!all_copies) return all_copies.error();
    if (*all_copies) flags_ |= kAllCopies;
  }
  props_.assign(props);
  amqp::scan_properties(props_, scan_);
  return {};
}

}  // namespace warren::broker
