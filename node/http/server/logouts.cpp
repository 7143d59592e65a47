#include "node/http/server/logouts.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <set>

#include "base/encoding.h"
#include "cluster/transport/auth/crypto.h"
#include "node/broker/definitions/logout_record.h"

namespace warren::http {

namespace {

// A record's name is the prefix, the user's digest, the expiry, and the cookie's digest or "all".
constexpr std::size_t kLogoutDigestChars = 24, kLogoutExpiryChars = 12;
constexpr std::string_view kAllSessions = "all";

std::string logout_digest(std::string_view text) {
  return to_hex(transport::sha256(text)).substr(0, kLogoutDigestChars);
}

std::int64_t expiry_of_logout(std::string_view name) {
  name.remove_prefix(
      std::min(name.size(), broker::kLogoutRecordPrefix.size() + kLogoutDigestChars));
  name = name.substr(0, kLogoutExpiryChars);
  std::int64_t until_s = 0;
  std::from_chars(name.data(), name.data() + name.size(), until_s);
  return until_s;
}

}  // namespace

Logouts::Logouts(const metadata::Catalogue& catalogue, std::string_view user)
    : catalogue_(catalogue),
      prefix_(std::string(broker::kLogoutRecordPrefix) + logout_digest(user)) {}

std::string Logouts::name_of(std::int64_t until_s, std::string_view session) const {
  return fmt::format("{}{:0{}}_{}", prefix_, until_s, kLogoutExpiryChars, session);
}

std::vector<std::string_view> Logouts::own_records() const {
  const auto& all = catalogue_.global_parameters();
  std::vector<std::string_view> names;
  for (auto at = all.lower_bound(prefix_); at != all.end() && at->first.starts_with(prefix_); ++at)
    names.emplace_back(at->first);
  return names;
}

std::int64_t Logouts::all_ended_until_s() const {
  std::int64_t until_s = 0;
  for (const std::string_view name : own_records())
    if (name.ends_with(kAllSessions)) until_s = expiry_of_logout(name);
  return until_s;
}

bool Logouts::has_ended(std::string_view cookie, std::int64_t until_s) const {
  return catalogue_.global_parameters().contains(name_of(until_s, logout_digest(cookie))) ||
         until_s <= all_ended_until_s();
}

std::vector<metadata::Command> Logouts::end(std::string_view cookie, std::int64_t until_s,
                                            std::int64_t now_s) const {
  // A node whose clock is behind accepts a cookie for longer.
  constexpr std::int64_t kClockMarginS = 600;
  constexpr std::size_t kSweptMax = 64;
  std::vector<metadata::Command> commands;
  const auto put = [&commands](const std::string& name) {
    commands.emplace_back(metadata::PutParameter{{"", "", name, "true"}});
  };
  put(name_of(until_s, logout_digest(cookie)));
  std::set<std::string_view> needless;
  if (const auto own = own_records(); own.size() > kPerUserMax) {
    const std::int64_t merged_s = expiry_of_logout(own[own.size() - kPerUserMax]);
    const std::string merged = name_of(merged_s, kAllSessions);
    put(merged);
    for (const std::string_view name : own)
      if (expiry_of_logout(name) <= merged_s && name != merged) needless.insert(name);
  }
  // The sweep begins at a place that depends on the cookie, so it reaches every user's records.
  const auto& all = catalogue_.global_parameters();
  const std::string first(broker::kLogoutRecordPrefix);
  for (const std::string& from : {first + logout_digest(cookie), first}) {
    auto at = all.lower_bound(from);
    for (std::size_t seen = 0; seen < kSweptMax && at != all.end(); ++seen, ++at)
      if (broker::is_logout_record(at->first) &&
          expiry_of_logout(at->first) + kClockMarginS < now_s)
        needless.insert(at->first);
  }
  for (const std::string_view name : needless)
    commands.emplace_back(metadata::DeleteParameter{"", "", std::string(name)});
  return commands;
}

}  // namespace warren::http
