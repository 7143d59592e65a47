#include "node/ctl/backup/departure_wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/backup/json_fields.h"

namespace warren::ctl {
namespace {

constexpr std::size_t kSendersPerCall = 256;
constexpr Millis kDeparturePatienceMs = 10'000;  // outlasts an election in a target's Raft group
constexpr Millis kDepartureRetryMs = 1'000;
/// Each pass follows the messages through at least one more queue. Busy queues never come to rest.
constexpr unsigned kMostDeparturePasses = 8;
constexpr std::uint64_t kEveryPosition = std::numeric_limits<std::int64_t>::max();

struct WatchedSender {
  backup::QueueName name;
  std::uint64_t uid{0};  ///< 0 if it is not durable
  std::uint64_t end{
      kEveryPosition};  ///< the pass ignores the messages that arrive after its first answer
  std::uint64_t leaving{0};
  std::uint64_t fewest{kEveryPosition};  ///< the lowest `leaving` of the pass
  std::string refused_by{};              ///< at any time of the pass
  std::optional<Error> failure{};        ///< of the last question
};

json::object departure_question(const WatchedSender& sender, bool retry) {
  json::object item{
      {"source", 1}, {"transient", true}, {"leaving_below", sender.end}, {"retry", retry}};
  if (sender.uid != 0) {
    item["uid"] = sender.uid;
  } else {
    item["vhost"] = sender.name.vhost;
    item["name"] = sender.name.name;
    item["delays"] = sender.name.delayed;
  }
  return item;
}

Result<> ask_senders(ClusterLink& link, std::span<WatchedSender> senders, bool retry) {
  json::array items;
  for (const WatchedSender& sender : senders) items.push_back(departure_question(sender, retry));
  const auto answer = link.call("load_contents", {{"queues", std::move(items)}});
  if (!answer) return answer.error();
  const json::array& results = array_in(*answer, "queues");
  if (results.size() != senders.size())
    return make_error(Errc::internal, "the node's answer to load_contents is not complete");
  for (std::size_t i = 0; i < senders.size(); ++i) {
    WatchedSender& sender = senders[i];
    sender.failure = item_error(results[i]);
    if (const auto& error = sender.failure) {
      sender.leaving =
          error->code == Errc::not_found ? 0 : std::max<std::uint64_t>(1, sender.leaving);
      continue;
    }
    sender.end = std::min(sender.end, number_in(results[i], "end"));
    sender.leaving = number_in(results[i], "leaving");
    if (std::string full = backup::text_field(results[i], "refused_by"); !full.empty())
      sender.refused_by = std::move(full);
  }
  return {};
}

/// Leaves the senders whose messages have stopped moving. Returns whether it had to wait.
Result<bool> await_present_messages(ClusterLink& link, std::vector<WatchedSender>& senders) {
  Patience waiting = link.patience(kDeparturePatienceMs);
  SteadyTime retried = SteadyTime::clock::now();
  for (unsigned polls = 0;; ++polls) {
    const bool retry = polls == 0 || ms_since(retried) >= kDepartureRetryMs;
    if (retry) retried = SteadyTime::clock::now();
    for (std::span rest(senders); !rest.empty();) {
      const std::span some = rest.first(std::min(rest.size(), kSendersPerCall));
      if (auto asked = ask_senders(link, some, retry); !asked) return asked.error();
      rest = rest.subspan(some.size());
    }
    for (WatchedSender& sender : senders) {
      if (sender.leaving < sender.fewest) waiting.renew();
      sender.fewest = std::min(sender.fewest, sender.leaving);
    }
    std::erase_if(senders, [](const WatchedSender& sender) { return sender.leaving == 0; });
    if (senders.empty()) return polls != 0;
    const std::string cause = "messages are on their way from " + describe(senders.front().name);
    if (!waiting.retry(make_error(Errc::unavailable, cause))) return true;
  }
}

Error refusal_of_full_queue(const WatchedSender& sender) {
  return make_error(Errc::conflict,
                    fmt::format("{} has reached its limit, and more restored messages would remove "
                                "messages that clients have published; consume those first, or "
                                "raise the limit. The restored messages wait in {}.",
                                describe(backup::QueueName{sender.name.vhost, sender.refused_by}),
                                describe(sender.name)));
}

}  // namespace

Result<std::vector<backup::QueueName>> await_departures(
    ClusterLink& link, const ClusterCatalogue& catalogue,
    const std::set<backup::QueueName>& senders) {
  std::vector<WatchedSender> moving;
  for (const backup::QueueName& name : senders) {
    if (const auto found = catalogue.queues.find(name); found != catalogue.queues.end())
      moving.push_back({name, found->second.uid});
    else if (is_utf8(name.vhost) && is_utf8(name.name))
      moving.push_back({name});
  }
  std::vector<backup::QueueName> stuck;
  // The queues answer at different moments, so one calm pass may overlook a message between two.
  for (unsigned passes = 0, calm = 0; passes < kMostDeparturePasses && calm < 2; ++passes) {
    std::vector<WatchedSender> left = moving;
    const auto has_waited = await_present_messages(link, left);
    if (!has_waited) return has_waited.error();
    calm = *has_waited ? 0 : calm + 1;
    for (const WatchedSender& sender : left) {
      if (!sender.refused_by.empty()) return refusal_of_full_queue(sender);
      if (sender.failure && sender.uid != 0) return about_queue(sender.name, *sender.failure);
      stuck.push_back(sender.name);
      std::erase_if(moving,
                    [&sender](const WatchedSender& other) { return other.name == sender.name; });
    }
  }
  return stuck;
}

}  // namespace warren::ctl
