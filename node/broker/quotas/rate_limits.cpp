#include "node/broker/quotas/rate_limits.h"

#include <algorithm>
#include <utility>

#include "node/access/limit_names.h"

namespace warren::broker {

namespace {

constexpr std::array kLimitScopes{LimitScope::user, LimitScope::vhost};
constexpr Millis kRateUseEveryMs = 1'000;

std::string rate_key(LimitScope scope, std::string_view name, RateUnit unit) {
  std::string key{scope == LimitScope::user ? 'u' : 'v', unit == RateUnit::messages ? 'm' : 'b'};
  return key.append(name);
}

}  // namespace

std::vector<std::uint64_t> RateLimits::set(LimitScope scope, const std::string& name,
                                           std::optional<std::uint64_t> messages,
                                           std::optional<std::uint64_t> bytes, Millis now) {
  auto& table = limited_[static_cast<std::size_t>(scope)];
  if (!messages && !bytes) {
    const auto removed = table.extract(name);
    if (!removed) return {};
    std::erase(active_, &removed.mapped());
    return removed.mapped().quota.release_all();
  }
  Limited& limited = table[name];
  limited.keys = {rate_key(scope, name, RateUnit::messages),
                  rate_key(scope, name, RateUnit::bytes)};
  limited.quota.messages.set_limit(messages, now);
  limited.quota.bytes.set_limit(bytes, now);
  return {};
}

RateLimits::Limited* RateLimits::find(LimitScope scope, const RatedPublisher& publisher) {
  auto& table = limited_[static_cast<std::size_t>(scope)];
  const auto found = table.find(scope == LimitScope::user ? publisher.user : publisher.vhost);
  return found == table.end() ? nullptr : &found->second;
}

void RateLimits::activate(Limited& limited, Millis now) {
  if (std::exchange(limited.active, true)) return;
  for (std::size_t unit = 0; unit < limited.keys.size(); ++unit)
    limited.rate(unit).resume(now, demands_elsewhere(limited.keys[unit]));
  active_.push_back(&limited);
  if (due_ != 0) return;
  period_began_ = use_since_ = now;
  due_ = now + kPeriodMs;
}

bool RateLimits::admits(const RatedPublisher& publisher, Millis now) {
  for (const LimitScope scope : kLimitScopes) {
    Limited* limited = find(scope, publisher);
    if (limited == nullptr) continue;
    activate(*limited, now);
    if (limited->quota.admits(publisher.id, now)) continue;
    limited->most_waiting = std::max(limited->most_waiting, limited->quota.waiting());
    due_ = std::min(due_, now + limited->quota.time_to_round(kPeriodMs));
    return false;
  }
  return true;
}

void RateLimits::charge(const RatedPublisher& publisher, std::uint64_t count, std::uint64_t size,
                        Millis now) {
  for (const LimitScope scope : kLimitScopes)
    if (Limited* limited = find(scope, publisher)) {
      activate(*limited, now);
      limited->quota.charge(publisher.id, count, size, now);
    }
}

std::string RateLimits::describe(const RatedPublisher& publisher) const {
  std::string text;
  for (const LimitScope scope : kLimitScopes) {
    const bool of_user = scope == LimitScope::user;
    const auto& limited = limited_[static_cast<std::size_t>(scope)];
    const auto found = limited.find(of_user ? publisher.user : publisher.vhost);
    if (found == limited.end()) continue;
    const auto add = [&](const SharedRate& rate, std::string_view key) {
      if (!rate.is_limited() || rate.is_full()) return;
      text.append(text.empty() ? "" : " or ").append(key);
      text.append(of_user ? " of user '" : " of vhost '").append(found->first).append("'");
    };
    add(found->second.quota.messages, access::kMaxPublishRate);
    add(found->second.quota.bytes, access::kMaxPublishByteRate);
  }
  return text;
}

void RateLimits::forget(const RatedPublisher& publisher) {
  for (const LimitScope scope : kLimitScopes)
    if (Limited* limited = find(scope, publisher)) limited->quota.forget(publisher.id);
}

std::vector<std::uint64_t> RateLimits::on_time(Millis now) {
  if (due_ == 0 || now < due_) return {};
  if (now - period_began_ >= kPeriodMs) end_period(now);
  const bool reports = now - use_since_ >= kRateUseEveryMs && period_began_ == now;
  if (reports) report_use(now);
  std::vector<std::uint64_t> served;
  Millis wait = period_began_ + kPeriodMs - now;
  for (Limited* limited : active_) {
    if (!limited->quota.is_contended()) continue;
    const std::vector<std::uint64_t> round = limited->quota.next_round(now);
    served.insert(served.end(), round.begin(), round.end());
    wait = limited->quota.time_to_round(wait);
  }
  due_ = reports && active_.empty() ? 0 : now + wait;
  return served;
}

std::vector<RateDemand> RateLimits::demands_elsewhere(const std::string& key) const {
  std::vector<RateDemand> demands;
  usage_.each_peer(UsageKind::rate_demand, [&](UsageExchange::Member, const UsageFigures& figures) {
    if (const auto found = figures.find(key); found != figures.end())
      demands.push_back(RateDemand::decode(found->second));
  });
  return demands;
}

void RateLimits::end_period(Millis now) {
  const double seconds = static_cast<double>(now - std::exchange(period_began_, now)) / 1'000;
  UsageFigures demands;
  for (Limited* limited : active_)
    for (std::size_t unit = 0; unit < limited->keys.size(); ++unit) {
      if (!limited->rate(unit).is_limited()) continue;
      const std::string& key = limited->keys[unit];
      const RateDemand demand = limited->rate(unit).end_period(now, demands_elsewhere(key));
      limited->used[unit] += demand.rate * seconds;
      if (demand.encode() != 0) demands.emplace(key, demand.encode());
    }
  usage_.report(UsageKind::rate_demand, std::move(demands));
}

/// A limit stays active until it has been reported as unused.
void RateLimits::report_use(Millis now) {
  const double seconds = static_cast<double>(now - std::exchange(use_since_, now)) / 1'000;
  UsageFigures rates, waiting;
  for (Limited* limited : active_) {
    limited->active = !limited->quota.is_idle();
    for (std::size_t unit = 0; unit < limited->keys.size(); ++unit)
      if (const double used = std::exchange(limited->used[unit], 0); used > 0) {
        rates.emplace(limited->keys[unit], RateDemand{used / seconds}.encode());
        limited->active = true;
      }
    if (const auto most = std::exchange(limited->most_waiting, limited->quota.waiting());
        most != 0) {
      waiting.emplace(limited->keys[0], most);
      limited->active = true;
    }
  }
  std::erase_if(active_, [](const Limited* limited) { return !limited->active; });
  usage_.report(UsageKind::rate_use, std::move(rates));
  usage_.report(UsageKind::waiting_publishers, std::move(waiting));
}

double RateLimits::rate_of(LimitScope scope, std::string_view name, RateUnit unit) const {
  return RateDemand::decode(usage_.total(UsageKind::rate_use, rate_key(scope, name, unit))).rate;
}

std::uint64_t RateLimits::waiting_at(LimitScope scope, std::string_view name) const {
  return usage_.total(UsageKind::waiting_publishers, rate_key(scope, name, RateUnit::messages));
}

}  // namespace warren::broker
