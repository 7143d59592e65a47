#include "node/http/server/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <charconv>
#include <utility>

#include "base/encoding.h"
#include "cluster/transport/auth/crypto.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

constexpr std::size_t kPlanEffectsShownMax = 1'000;
constexpr std::size_t kPlanDigestBytes = 12;
constexpr std::size_t kPlanBodyBytesPerStep = 128 << 10;
constexpr std::string_view kUnknownPlanCount = "unknown";

std::string plan_digest(std::string_view key, const json::value& value) {
  return to_hex(transport::hmac_sha256(key, json::serialize(value)).substr(0, kPlanDigestBytes));
}

bool count_covers(std::string_view shown, std::optional<std::uint64_t> now) {
  if (shown == kUnknownPlanCount) return true;
  std::uint64_t most = 0;
  const auto read = std::from_chars(shown.data(), shown.data() + shown.size(), most);
  return read.ec == std::errc() && read.ptr == shown.data() + shown.size() && now && *now <= most;
}

/// All members have the same cookie, so one member accepts the plan of another.
std::string digest_of_target(const Call& call) {
  json::array target{call.request.method, json::value_from(call.request.path)};
  for (const auto& [name, value] : call.request.pairs)
    if (!is_plan_parameter(name, value)) target.emplace_back(json::array{name, value});
  return plan_digest(transport::hkdf_sha256(call.node.cookie().secret, "warren", "http plan"),
                     target);
}

json::object plan_json(const Plan& plan, const PlanId& id) {
  json::array effects;
  for (std::size_t at = 0; at < std::min(plan.effects.size(), kPlanEffectsShownMax); ++at)
    effects.emplace_back(plan.effects[at]);
  if (plan.effects.size() > effects.size())
    effects.emplace_back(
        fmt::format("{} more effects are not listed.", plan.effects.size() - effects.size()));
  json::object counts;
  for (const auto& [kind, count] : plan.counts)
    counts[kind] = count ? json::value(*count) : json::value();
  json::object out{{"id", id.text()},
                   {"open_id", id.open_text()},
                   {"effects", std::move(effects)},
                   {"counts", std::move(counts)},
                   {"destructive", plan.is_destructive}};
  if (!plan.preview.is_null()) out["preview"] = plan.preview;
  return out;
}

void conclude_plan(const CallRef& call, const Route& route, const Plan& plan, const PlanId& id) {
  const std::vector<std::string> dry_runs = call->request.all("dry_run");
  if (std::ranges::count(dry_runs, "plan") != 0) return call->ok(plan_json(plan, id));
  if (!id.is_covered_by(call->request.parameter("plan")))
    return call->fail(409, "plan_outdated", "the plan no longer holds; nothing was changed");
  // A new plan may take seconds, and a client that has left meanwhile has cancelled the request.
  if (call->request.has_hung_up && call->request.has_hung_up())
    return call->fail(503, "unavailable", "the client has left; nothing was changed");
  route.run(call);
}

}  // namespace

PlanId::PlanId(std::string_view request_digest, const Plan& plan)
    : basis_(plan_digest(request_digest, json::array{json::value_from(plan.effects), plan.basis})),
      preview_(plan_digest(request_digest, plan.preview)) {
  for (const auto& [kind, count] : plan.counts) counts_.push_back(count);
}

std::string PlanId::text() const {
  std::string text = basis_ + preview_;
  for (const auto& count : counts_)
    text.append(".").append(count ? std::to_string(*count) : std::string(kUnknownPlanCount));
  return text;
}

bool PlanId::is_covered_by(std::string_view earlier) const {
  if (earlier == basis_) return true;
  if (!earlier.starts_with(basis_ + preview_)) return false;
  earlier.remove_prefix(basis_.size() + preview_.size());
  for (const auto& count : counts_) {
    if (!earlier.starts_with('.')) return false;
    const std::string_view shown = earlier.substr(1, earlier.find('.', 1) - 1);
    if (!count_covers(shown, count)) return false;
    earlier.remove_prefix(1 + shown.size());
  }
  return earlier.empty();
}

bool is_plan_parameter(std::string_view name, std::string_view value) {
  return name == "plan" || (name == "dry_run" && value == "plan");
}

void run_as_planned(const CallRef& call, const Route& route, std::function<bool()> is_admitted) {
  const auto concerns_plan = [](const auto& pair) {
    return is_plan_parameter(pair.first, pair.second);
  };
  if (route.plan == nullptr || std::ranges::none_of(call->request.pairs, concerns_plan))
    return route.run(call);
  call->work("http plan",
             [call, &route, is_admitted = std::move(is_admitted), digest = digest_of_target(*call),
              rest = std::string_view(call->request.body)]() mutable {
               const std::string_view piece = rest.substr(0, kPlanBodyBytesPerStep);
               digest = transport::hmac_sha256(digest, piece);
               rest.remove_prefix(piece.size());
               if (!rest.empty()) return true;
               if (is_admitted())
                 route.plan(call, [call, &route, is_admitted, digest](const Plan& plan) {
                   if (!call->answered() && is_admitted())
                     conclude_plan(call, route, plan, PlanId(digest, plan));
                 });
               return false;
             });
}

}  // namespace warren::http
