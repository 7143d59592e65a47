#include "node/control/verdict/node_checks.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>

#include "base/text.h"

namespace warren::server::node_checks {

namespace {

using net::ListState;

std::string utc_text(std::time_t time) { return fmt::format("{:%F %T} UTC", fmt::gmtime(time)); }

Lines certificates_in_notice(const NodeFacts& node, bool are_over) {
  Lines found;
  for (const CertificateExpiry& one : node.certificates)
    if (node.now_ms >= one.warn_from_ms && (one.wall_ms < node.now_ms) == are_over)
      found.push_back(fmt::format("the certificate {} from {} on {} {} at {}; renew it",
                                  one.subject, one.path, node.name,
                                  are_over ? "expired" : "expires", utc_text(one.wall_ms / 1000)));
  return found;
}

std::string about_list(const NodeFacts& node, const net::ListReport& list, std::string_view text) {
  return fmt::format("the {}revocation list {}in {} on {} {}", list.is_delta ? "delta " : "",
                     list.issuer.empty() ? "" : "of " + list.issuer + " ", list.file, node.name,
                     text);
}

}  // namespace

Lines expired_certificates(const NodeFacts& node) { return certificates_in_notice(node, true); }
Lines expiring_certificates(const NodeFacts& node) { return certificates_in_notice(node, false); }

Lines missing_lists(const NodeFacts& node) {
  if (!node.revocation) return {};
  Lines found;
  for (const net::ListReport& list : node.revocation->lists) {
    if (list.state == ListState::outdated)
      found.push_back(about_list(
          node, list,
          "expired at " + utc_text(list.next_update.value_or(0)) + "; fetch a current one"));
    if (list.state == ListState::not_yet_valid && !list.is_covered)
      found.push_back(about_list(
          node, list, "is not valid before " + utc_text(list.this_update) + "; check the clocks"));
  }
  if (std::ranges::all_of(node.revocation->lists,
                          [](const auto& list) { return list.state == ListState::unreadable; }))
    found.push_back(
        node.name +
        " has no revocation list, although ssl_options.crl_check is on; fetch the lists");
  for (const std::string& issuer : node.revocation->lacking_issuers)
    found.push_back(
        fmt::format("{} refuses certificates of {}, because no revocation list covers them; fetch "
                    "the list that they name",
                    node.name, issuer));
  return found;
}

Lines unused_lists(const NodeFacts& node) {
  if (!node.revocation) return {};
  Lines found;
  for (const net::ListReport& list : node.revocation->lists) {
    if (list.state == ListState::unreadable)
      found.push_back(about_list(node, list, "cannot be read: " + list.reason));
    if (list.state == ListState::unused)
      found.push_back(about_list(node, list, "cannot be used: " + list.reason));
  }
  return found;
}

Lines expiring_lists(const NodeFacts& node) {
  constexpr std::time_t kWeek = std::time_t{7} * 86'400;
  if (!node.revocation) return {};
  Lines found;
  for (const net::ListReport& list : node.revocation->lists) {
    if (list.state != ListState::in_force || !list.next_update) continue;
    const std::time_t end = *list.next_update;
    if (end - node.now_ms / 1000 < std::min(kWeek, (end - list.this_update) / 4))
      found.push_back(
          about_list(node, list, "expires at " + utc_text(end) + "; fetch a newer one"));
  }
  return found;
}

Lines few_inodes(const NodeFacts& node) {
  constexpr std::uint64_t kPlentyOfInodes = 100'000;
  if (node.host.free_inodes >= std::min(node.host.inodes / 10, kPlentyOfInodes)) return {};
  return {
      fmt::format("the file system of {} on {} has less than 10 % of its inodes left; delete "
                  "files of other programs, or enlarge it",
                  node.host.data_dir, node.name)};
}

Lines few_descriptors(const NodeFacts& node) {
  if (node.host.descriptors * 5 <= node.host.descriptors_max * 4) return {};
  return {
      fmt::format("{} uses more than 80 % of the {} file descriptors at which it refuses "
                  "clients; close connections, or raise its limit of open files",
                  node.name, node.host.descriptors_max)};
}

Lines stores_to_export(const NodeFacts& node) {
  Lines found;
  for (const std::string& path : node.host.kept_stores)
    found.push_back(
        fmt::format("{} keeps a former store, which may hold messages that the cluster lacks; run "
                    "'{}' on its host, and then delete the folder",
                    node.name, printed_command("rabbitmqctl export_kept_messages", {}, {path})));
  return found;
}

/// A setting that a member's release does not know is not compared.
Lines differing_settings(const NodeFacts& node) {
  Lines found;
  for (const auto& [key, own] : node.settings)
    for (const auto& [member, settings] : node.settings_of_members) {
      const auto theirs = settings.find(key);
      if (theirs == settings.end() || theirs->second == own) continue;
      const config::OptionSpec* spec = config::find_option(key);
      const std::string difference =
          spec == nullptr || is_compared_by_digest(*spec)
              ? fmt::format("differs between {} and {}", node.name, member)
              : fmt::format("is '{}' on {}, but '{}' on {}", own, node.name, theirs->second,
                            member);
      found.push_back(
          fmt::format("the setting {} {}; give all nodes the same value", key, difference));
      break;
    }
  return found;
}

Lines unapplied_definitions(const NodeFacts& node) {
  if (node.definitions_fault.empty()) return {};
  return {fmt::format("{} cannot apply the definitions of {}", node.name,
                      one_line(node.definitions_fault))};
}

}  // namespace warren::server::node_checks
