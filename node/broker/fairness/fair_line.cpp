#include "node/broker/fairness/fair_line.h"

#include <algorithm>

namespace warren::broker {

FairLine::AccountRef FairLine::open(std::uint64_t client, std::string_view vhost) {
  auto found = tenants_.find(vhost);
  if (found == tenants_.end()) found = tenants_.emplace(vhost, std::make_shared<Tenant>()).first;
  auto account = std::make_shared<Account>();
  account->client = client;
  account->tenant = found->second;
  return account;
}

/// A publisher that has paused may catch up by one window, but no more.
void FairLine::limit_credit(Account& account, std::uint64_t window) const {
  Tenant& tenant = *account.tenant;
  tenant.sent = std::max(tenant.sent, lead_ - std::min(lead_, window));
  account.sent = std::max(account.sent, tenant.lead - std::min(tenant.lead, window));
}

void FairLine::charge(Account& account, std::uint64_t cost, std::uint64_t window) {
  end_reservation(account);
  limit_credit(account, window);
  Tenant& tenant = *account.tenant;
  lead_ = std::max(lead_, tenant.sent);
  tenant.lead = std::max(tenant.lead, account.sent);
  account.sent += cost;
  tenant.sent += cost * tenant.lines;
  tenant.senders += account.in_flight == 0 ? 1 : 0;
  senders_ += tenant.in_flight == 0 ? 1 : 0;
  account.in_flight += cost;
  tenant.in_flight += cost;
  in_flight_ += cost;
  account.last_cost = cost;
}

void FairLine::release(Account& account, std::uint64_t cost) {
  Tenant& tenant = *account.tenant;
  account.in_flight -= cost;
  tenant.in_flight -= cost;
  in_flight_ -= cost;
  tenant.senders -= account.in_flight == 0 ? 1 : 0;
  senders_ -= tenant.in_flight == 0 ? 1 : 0;
}

/// Single small messages of many connections cost least when they share a sync, so they pass
/// whatever the share, up to a limit for their virtual host.
bool FairLine::is_within_share(const Account& account, std::uint64_t window) const {
  constexpr std::uint64_t kSingleBytes = 8 << 10, kSinglesBytes = 2 << 20;
  const Tenant& tenant = *account.tenant;
  const std::uint64_t need = account.in_flight + account.last_cost;
  if (need <= kSingleBytes && tenant.in_flight <= kSinglesBytes) return true;
  const auto vhosts = std::max<std::uint64_t>({senders_, waiting_.size(), 1});
  const auto connections = std::max<std::uint64_t>({tenant.senders, tenant.waiting.size(), 1});
  return need <= window / vhosts / connections;
}

bool FairLine::admit(const AccountRef& account, std::uint64_t window) {
  if (account->reserved != 0) return true;
  if (account->waits) return false;
  Tenant& tenant = *account->tenant;
  limit_credit(*account, window);
  const bool is_first =
      (tenant.waiting.empty() || account->sent < tenant.waiting.begin()->first.first) &&
      std::ranges::all_of(waiting_, [&](const auto& other) {
        return other.get() == &tenant || tenant.rank() < other->rank();
      });
  // Room is given away as soon as it appears. A connection that is owed more than all waiting ones
  // would get one batch at a time if it could not overdraw the window. A sync frees the whole
  // window at once, and many connections fill it again before one connection has been read twice.
  constexpr std::uint64_t kOverdrawnWindows = 3;
  if (is_first && load() < window * (waiting_.empty() ? 1 : kOverdrawnWindows)) return true;
  if (tenant.waiting.empty()) waiting_.push_back(account->tenant);
  tenant.waiting.emplace(std::pair(account->sent, account->client), account);
  tenant.has_waited = account->waits = true;
  return false;
}

FairLine::AccountRef FairLine::take_first(Tenant& tenant, bool only_idle) {
  constexpr int kPassedOverMax = 256;
  int passed_over = 0;
  for (auto at = tenant.waiting.begin(); at != tenant.waiting.end();) {
    AccountRef account = at->second.lock();
    if (account && only_idle && account->in_flight != 0) {
      if (++passed_over == kPassedOverMax) break;
      ++at;
      continue;
    }
    at = tenant.waiting.erase(at);
    if (account) return account;
  }
  return nullptr;
}

std::uint64_t FairLine::wake_next(bool only_idle) {
  AccountRef account;
  for (auto rest = waiting_.begin(); rest != waiting_.end() && !account; ++rest) {
    std::iter_swap(rest, std::min_element(rest, waiting_.end(), [](const auto& a, const auto& b) {
                     return a->rank() < b->rank();
                   }));
    account = take_first(**rest, only_idle);
  }
  std::erase_if(waiting_, [](const auto& tenant) { return tenant->waiting.empty(); });
  if (!account) return 0;
  account->waits = false;
  account->reserved = std::max<std::uint64_t>(account->last_cost, 1);
  account->reserved_in = turn_;
  account->tenant->reserved += account->reserved;
  reserved_ += account->reserved;
  reservations_.emplace_back(turn_, account);
  return account->client;
}

void FairLine::end_reservation(Account& account) {
  account.tenant->reserved -= account.reserved;
  reserved_ -= std::exchange(account.reserved, 0);
}

void FairLine::end_turn() {
  constexpr std::uint64_t kReservedTurns = 6;
  ++turn_;
  while (!reservations_.empty() &&
         (reserved_ == 0 || reservations_.front().first + kReservedTurns <= turn_)) {
    const auto& [turn, account] = reservations_.front();
    if (account->reserved_in == turn) end_reservation(*account);
    reservations_.pop_front();
  }
}

std::vector<std::string> FairLine::take_limited_vhosts() {
  std::erase_if(tenants_, [](const auto& entry) { return entry.second.use_count() == 1; });
  std::vector<std::string> names;
  for (const auto& [name, tenant] : tenants_) {
    tenant->had_waited = std::exchange(tenant->has_waited, !tenant->waiting.empty());
    if (tenant->had_waited) names.push_back(name);
  }
  return names;
}

double FairLine::weigh(const std::function<std::uint64_t(std::string_view)>& lines_of) {
  constexpr std::uint64_t kLinesMax = 64;
  double sum = 0;
  for (const auto& [name, tenant] : tenants_) {
    tenant->lines = std::clamp<std::uint64_t>(lines_of(name), 1, kLinesMax);
    if (tenant->had_waited) sum += 1 / static_cast<double>(tenant->lines);
  }
  return sum;
}

}  // namespace warren::broker
