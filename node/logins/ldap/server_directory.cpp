#include "node/logins/ldap/server_directory.h"

#include <fmt/core.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/net/certificates_in_use.h"

namespace warren::logins::ldap {

namespace {

constexpr std::chrono::seconds kAvoidFailedServer{60};
/// The time to connect while another server remains, which lets a login fail over before the
/// client's handshake times out.
constexpr std::int64_t kConnectBeforeFailoverMs = 3000;
constexpr std::size_t kTraceLinesMax = 100;

bool breaks_connection(const Result<void>& outcome) {
  if (outcome) return false;
  const Errc code = outcome.error().code;
  return code == Errc::unavailable || code == Errc::timeout || code == Errc::cancelled;
}

std::string times_of_files(const config::ClientTls& tls) {
  return net::modification_times({tls.cert_file, tls.key_file, tls.ca_file});
}

}  // namespace

ServerList::ServerList(std::shared_ptr<const config::LdapSettings> settings, TlsContext tls)
    : settings_(std::move(settings)),
      tls_(std::move(tls)),
      tls_times_(times_of_files(settings_->tls)),
      avoided_until_(settings_->servers.size()) {}

TlsContext ServerList::tls() {
  std::string times = times_of_files(settings_->tls);
  const std::lock_guard lock(mutex_);
  if (!tls_ || times == tls_times_) return tls_;
  if (auto renewed = make_tls_context(settings_->tls)) {
    tls_ = std::move(*renewed);
    tls_times_ = std::move(times);
  }
  return tls_;
}

std::vector<std::size_t> ServerList::order() const {
  const auto now = std::chrono::steady_clock::now();
  std::vector<std::size_t> indexes(settings_->servers.size());
  std::iota(indexes.begin(), indexes.end(), 0);
  const std::lock_guard lock(mutex_);
  std::sort(indexes.begin(), indexes.end(), [&](std::size_t a, std::size_t b) {
    return std::pair(std::max(avoided_until_[a], now), a) <
           std::pair(std::max(avoided_until_[b], now), b);
  });
  return indexes;
}

void ServerList::note_failure(std::size_t server) {
  const std::lock_guard lock(mutex_);
  avoided_until_[server] = std::chrono::steady_clock::now() + kAvoidFailedServer;
}

void ServerDirectory::close() {
  connection_.reset();
  bound_.reset();
}

void ServerDirectory::trace(std::string line) {
  if (servers_.settings().log_decisions && trace_.size() < kTraceLinesMax)
    trace_.push_back(std::move(line));
}

std::vector<std::string> ServerDirectory::finish() {
  bound_.reset();
  was_idle_ = true;
  return std::exchange(trace_, {});
}

Result<void> ServerDirectory::run(const Operation& operation) {
  const config::LdapSettings& settings = servers_.settings();
  if (settings.servers.empty())
    return make_error(Errc::unavailable, "no LDAP server is set in auth_ldap.servers");
  std::vector<std::size_t> candidates = servers_.order();
  std::vector<std::string> causes(settings.servers.size());
  const auto give_up_server = [&](const Error& error) {
    causes[server_] =
        fmt::format("LDAP server {}:{}: {}", settings.servers[server_], settings.port, error.text);
    trace(causes[server_]);
    servers_.note_failure(server_);
    std::erase(candidates, server_);
  };
  const bool was_idle = std::exchange(was_idle_, false);
  if (connection_ && was_idle && name_ && name_->has_moved()) close();
  if (connection_) {
    auto outcome = operation();
    if (!breaks_connection(outcome)) return outcome;
    close();
    if (outcome.error().code == Errc::cancelled) return outcome;
    // Servers close idle connections, so only a time-out counts against the server here.
    if (outcome.error().code == Errc::timeout) {
      give_up_server(outcome.error());
      // A firewall may have dropped the idle connection, so a new one is the last resort.
      if (was_idle) candidates.push_back(server_);
    }
  }
  while (!candidates.empty()) {
    server_ = candidates.front();
    std::optional<std::int64_t> limit_ms = settings.timeout_ms;
    if (candidates.size() > 1 && (!limit_ms || *limit_ms > kConnectBeforeFailoverMs))
      limit_ms = kConnectBeforeFailoverMs;
    connection_ = std::make_unique<ServerConnection>(settings, cancel_fd_);
    name_.emplace(settings.servers[server_]);
    auto outcome = connection_->open(settings.servers[server_], servers_.tls(), limit_ms);
    if (outcome) {
      outcome = operation();
      if (!breaks_connection(outcome)) return outcome;
    }
    close();
    if (outcome.error().code == Errc::cancelled) return outcome;
    give_up_server(outcome.error());
  }
  std::string text;
  for (const std::string& cause : causes) text += (text.empty() ? "" : "; ") + cause;
  return make_error(Errc::unavailable, text);
}

Result<void> ServerDirectory::bind_connection(const Account& account) {
  bound_.reset();
  auto outcome = connection_->bind(account);
  if (outcome) bound_ = account;
  trace(fmt::format("LDAP bind as '{}': {}", account.dn, outcome ? "ok" : outcome.error().text));
  return outcome;
}

Result<void> ServerDirectory::bind(const Account& account) {
  return run([&] { return bind_connection(account); });
}

Result<std::vector<Entry>> ServerDirectory::search(const Account& account, const Search& search) {
  std::vector<Entry> entries;
  const auto outcome = run([&]() -> Result<void> {
    if (bound_ != account)
      if (auto bound = bind_connection(account); !bound) return bound;
    auto found = connection_->search(search);
    trace(fmt::format(
        "LDAP search of '{}' for ({}): {}", search.base,
        search.attribute.empty() ? "objectClass=*" : search.attribute + "=" + search.value,
        found ? fmt::format("{} found", found->size()) : found.error().text));
    if (!found) return found.error();
    entries = std::move(*found);
    return {};
  });
  if (!outcome) return outcome.error();
  return entries;
}

}  // namespace warren::logins::ldap
