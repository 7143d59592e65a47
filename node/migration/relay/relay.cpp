#include "node/migration/relay/relay.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::migration {

namespace {

/// Each has up to four connections and about 3 MiB, and 16 MiB more while a node is down.
constexpr std::size_t kRoutesMax = 128;
constexpr Millis kRouteRetryMs = 1000, kRouteErrorShownMs = 5000;
constexpr const char* kLateReplies =
    "a request that changes brokers gets another reply_to if its reply queue is temporary; its "
    "reply is dropped if it is sent after the requester has changed over, or after the migration "
    "has ended";

}  // namespace

void check_temporary_queues(const Estate& estate, Findings& findings) {
  const auto count = std::ranges::count_if(
      estate.queues, [](const auto& queue) { return is_temporary(queue.second); });
  // Any client may use direct reply-to, which needs no queue.
  if (count != 0 || !estate.clients.empty()) findings.differences.add(kLateReplies);
  if (count == 0) return;
  findings.differences.add(fmt::format(
      "{} temporary queues get the messages of the other broker from a few seconds after they are "
      "bound, except those of hash and random exchanges; on the old broker, such messages lose the "
      "name of their exchange",
      count));
  if (std::cmp_greater(count, kStandInsMax) || estate.vhosts.size() > kRoutesMax / 2)
    findings.differences.add(
        fmt::format("at most {} temporary queues in each of {} virtual hosts get the messages of "
                    "the other broker",
                    kStandInsMax, kRoutesMax / 2));
}

Relay::Relay(Context& context) : context_(context), account_{context.env} {
  context.replies = this;
  stored_ = stored_note(context.env.catalogue(), kRelayNote);
  for (std::string& loss : texts_in(stored_, "losses")) account_.losses.insert(std::move(loss));
  account_.duplicates = number_in(stored_, "duplicates");
}

void Relay::store_account() {
  if (storing_ || (array_in(stored_, "losses").size() == account_.losses.size() &&
                   number_in(stored_, "duplicates") == account_.duplicates))
    return;
  storing_ = true;
  const json::object note{
      {"losses", to_json_array({account_.losses.begin(), account_.losses.end()})},
      {"duplicates", account_.duplicates}};
  commit_all(context_.env, {put_note(kRelayNote, note)},
             lifetime_.guard([this, note](const Result<void>& result) {
               storing_ = false;
               if (result) stored_ = note;
             }));
}

void Relay::tick() {
  constexpr int kTasksPerTick = 300;
  if (context_.record.phase == Phase::rehearsing) return;
  store_account();
  renew_census();
  for (int n = 0; n < kTasksPerTick && !tasks_.empty(); ++n, tasks_.pop_front()) {
    StandInTask& task = tasks_.front();
    if (Route* route = route_for(task.home, task.address.vhost);
        route != nullptr && route->stand_ins)
      route->stand_ins->add(std::move(task));
  }
  for (auto at = routes_.begin(); at != routes_.end();)
    at = tick_route(at->first.first, at->second) ? std::next(at) : routes_.erase(at);
}

void Relay::renew_census() {
  if (counting_ || !tasks_.empty() || context_.stopping || counted_ == context_.estate->asked_at)
    return;
  counting_ = true;
  counted_ = context_.estate->asked_at;
  take_census(context_, lifetime_, [this](Result<Census> census) {
    counting_ = false;
    has_census_ = true;
    error_ = census ? "" : census.error().text;
    if (!census || context_.stopping) return;
    tasks_ = std::move(census->tasks);
    for (const ObjectName& exchange : census->sharing)
      account_.note(describe("exchange", exchange) +
                    " has a type that serves only the temporary queues of the publisher's broker");
  });
}

Relay::Route* Relay::route_for(Side home, const std::string& vhost) {
  if (routes_.size() >= kRoutesMax && !routes_.contains({vhost, home})) {
    account_.note(
        fmt::format("the temporary queues in vhost '{}' have missed messages, because too many "
                    "virtual hosts have such queues",
                    vhost));
    return nullptr;
  }
  Route& route = routes_[{vhost, home}];
  if (!route.stand_ins &&
      (route.error.empty() || context_.env.steady_ms() - route.failed_at >= kRouteRetryMs))
    route.stand_ins = std::make_unique<StandIns>(context_, home, vhost, account_);
  return &route;
}

/// The stand-ins keep their messages after a failure, and the next census finds them again.
bool Relay::tick_route(const std::string& vhost, Route& route) {
  const Millis now = context_.env.steady_ms();
  if (now - route.failed_at > kRouteErrorShownMs) route.error.clear();
  if (!route.stand_ins) return !route.error.empty();
  route.stand_ins->tick();
  const std::string error = route.stand_ins->error();
  if (error.empty()) return !route.stand_ins->is_unused();
  const bool is_new = route.error.empty();
  route = {
      nullptr,
      fmt::format("the relay for temporary queues in vhost '{}' was interrupted: {}", vhost, error),
      now};
  if (is_new) context_.env.log().warning(LogArea::general, "migration: {}", route.error);
  return true;
}

std::optional<std::string> Relay::translate(Side from, const ObjectName& address) {
  const std::string& name = address.name;
  if (name.starts_with(kStandInPrefix)) return name.substr(kStandInPrefix.size());
  const Estate& estate = *context_.estate;
  const auto old = estate.queues.find(address);
  const metadata::QueueDef* here = context_.env.catalogue().find_queue(address.vhost, name);
  const bool is_known = from == Side::old ? old != estate.queues.end() : here != nullptr;
  const bool is_listed =
      is_known && (from == Side::old ? is_temporary(old->second) : is_temporary(*here, estate));
  const bool awaits_copy = here == nullptr && name.starts_with("amq.gen");
  if (context_.stopping) return name;
  if (is_known && !is_listed && !awaits_copy) return await_copy(from, address);
  const Route* route = route_for(from, address.vhost);
  if (route == nullptr) return name;
  const auto relays = route->stand_ins ? route->stand_ins->relays(name, is_listed) : std::nullopt;
  if (!relays) return std::nullopt;
  if (*relays) {
    account_.note(kLateReplies);
    return stand_in_name(name);
  }
  if (route->stand_ins->is_lasting_queue(name)) return await_copy(from, address);
  awaited_since_.erase(address);
  return name;
}

/// A queue that is never copied delays only its first requests.
std::optional<std::string> Relay::await_copy(Side from, const ObjectName& queue) {
  constexpr Millis kPatienceMs = 25'000;
  if (from == Side::old ? context_.env.catalogue().find_queue(queue.vhost, queue.name) != nullptr
                        : context_.estate->queues.contains(queue)) {
    awaited_since_.erase(queue);
    return queue.name;
  }
  if (awaited_since_.size() > kStandInsMax) awaited_since_.erase(awaited_since_.begin());
  const Millis now = context_.env.steady_ms();
  if (now - awaited_since_.try_emplace(queue, now).first->second < kPatienceMs) return std::nullopt;
  account_.note(describe("queue", queue) +
                " may have missed replies, because the other broker had no copy of it");
  return queue.name;
}

void Relay::report(Report& report) const {
  if (context_.record.phase == Phase::rehearsing) return;
  if (!has_census_) ++report.unchecked;
  if (!error_.empty()) report.obstacles.add("temporary queues cannot be listed: " + error_);
  report.busy += tasks_.size();
  report.totals.duplicates += account_.duplicates;
  for (const std::string& loss : account_.losses) {
    report.warnings.add(loss);
    report.left_behind.add(loss);
  }
  for (const auto& [key, route] : routes_) {
    if (!route.error.empty())
      (route.stand_ins ? report.warnings : report.obstacles).add(route.error);
    if (!route.stand_ins) continue;
    ++report.busy;
    if (const std::string delay = route.stand_ins->delay(); !delay.empty())
      report.obstacles.add(fmt::format(
          "messages for temporary queues in vhost '{}' are waiting: {}", key.first, delay));
    ObjectName name{key.first, ""};
    for (const std::string& address : route.stand_ins->addresses()) {
      name.name = address;
      report.add({name,
                  "temporary",
                  key.second == Side::old ? "relayed to old" : "relayed from old",
                  "",
                  {}});
    }
  }
}

}  // namespace warren::migration
