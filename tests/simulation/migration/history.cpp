#include "tests/simulation/migration/history.h"

#include <algorithm>

#include "node/migration/core/record.h"
#include "tests/simulation/standby/contents_calls.h"

namespace warren::simulation::sites {

std::size_t History::note_published(const std::string& queue, const Cluster& site) {
  messages_.push_back({queue, &site});
  return messages_.size() - 1;
}

void History::note_consumed(std::size_t message, const Cluster& site) {
  messages_[message].consumed.emplace_back(&site, site.world.now());
}

Route History::route_of(std::size_t message) const {
  const std::string& queue = messages_[message].queue;
  const std::string key = fmt::format("{}.{}", queue, message % 7);
  if (queue.starts_with("mqtt-")) return {"amq.topic", key};
  return message % 3 == 0 ? Route{"", queue} : Route{"work", key};
}

std::size_t History::identify(const Cluster& site, const std::string& queue, std::string_view body,
                              const Route& found) const {
  const std::size_t message = std::stoul(std::string(body));
  const Route route = route_of(message);
  const bool has_returned = &site == &old_ && !route.exchange.empty() &&
                            found.exchange.starts_with(migration::kOwnPrefix);
  if (messages_[message].queue != queue || found.key != route.key ||
      (found.exchange != route.exchange && !has_returned))
    throw Violation{"route-is-kept",
                    fmt::format("{} has message {} in {} with exchange '{}' and key '{}'",
                                site.name, message, queue, found.exchange, found.key)};
  return message;
}

bool History::read_queues() {
  contents_.clear();
  for (Message& message : messages_) message.queued = 0;
  if (!old_.is_up() || !here_.is_up()) return false;
  for (Cluster* site : {&old_, &here_})
    for (const auto& entry : site->catalogue().find_vhost("/")->queues) {
      if (entry.second->exclusive || entry.first == kStream) continue;
      const std::string& queue = entry.first;
      auto& contents = contents_[site][queue];
      const bool is_read =
          visit_messages(*site, queue, [&](broker::Position, const broker::MessageView& view) {
            contents.push_back(
                identify(*site, queue, view.body(),
                         {std::string(view.exchange()), std::string(view.routing_key())}));
            ++messages_[contents.back()].queued;
          });
      if (!is_read) return false;
    }
  return true;
}

void History::check_nothing_lost() const {
  for (std::size_t number = 0; number < messages_.size(); ++number)
    if (const Message& message = messages_[number]; message.is_confirmed &&
                                                    message.consumed.empty() &&
                                                    message.queued == 0 && message.queue != kStream)
      throw Violation{"confirmed-is-kept",
                      fmt::format("{} has lost message {}", message.queue, number)};
}

void History::check_empty(const Cluster& site) const {
  for (const auto& [queue, contents] : contents_.at(&site))
    if (!contents.empty())
      throw Violation{"nothing-is-left",
                      fmt::format("{} has {} messages in {}", site.name, contents.size(), queue)};
}

void History::check_order(const Cluster& site, const std::string& queue) const {
  if (!std::ranges::is_sorted(contents_.at(&site).at(queue)))
    throw Violation{"order-is-kept", fmt::format("{} is out of order on {}", queue, site.name)};
}

/// Asks the queue's log about every source that any leader has used.
std::uint64_t History::loaded_into(const std::string& queue) const {
  migration::Body request;
  boost::json::array& questions = request.fields["queues"].emplace_array();
  for (const std::uint64_t source : sources_)
    questions.push_back(boost::json::object{{"uid", here_.catalogue().find_queue("/", queue)->uid},
                                            {"source", source}});
  std::optional<std::uint64_t> loaded;
  call_contents(here_, *here_.apps().at(0), "load_contents", request,
                [&loaded](const Result<migration::Body>& answer) {
                  std::uint64_t sum = 0;
                  for (const auto& row : array_in(answer->fields, "queues"))
                    sum += number_in(row.as_object(), "next") - 1;
                  loaded = sum;
                });
  while (!loaded) here_.world.run(here_.world.now() + 1000);
  return *loaded;
}

void History::check_moved(const boost::json::object& account,
                          const std::set<std::string>& untouched) const {
  std::map<std::string, std::uint64_t> moved;
  for (const auto& row : array_in(account, "queues"))
    moved[text_in(row.as_object(), "name")] = number_in(row.as_object(), "moved");
  std::uint64_t total = moved[kStream] + moved["(retained messages)"];
  for (const auto& [queue, contents] : contents_.at(&here_)) {
    const std::uint64_t arrived = untouched.contains(queue) ? contents.size() : loaded_into(queue);
    total += arrived;
    if (arrived != moved[queue])
      throw Violation{"moved-is-exact",
                      fmt::format("{} has received {} messages, and {} are reported", queue,
                                  arrived, moved[queue])};
  }
  if (total != number_in(account, "moved"))
    throw Violation{"moved-is-exact", "the total is not the sum of the queues"};
}

bool History::was_calm(const Cluster& site, Micros at) const {
  constexpr Micros kRecovery = 5'000'000, kAcknowledgement = 1'500'000;
  const std::set<Micros>& times = disturbances_.at(&site);
  return times.lower_bound(at - kRecovery) == times.lower_bound(at + kAcknowledgement);
}

/// A fault may have lost a consumer's own acknowledgement, so deliveries near one do not count.
void History::check_duplicates(std::uint64_t reported, bool had_faults) const {
  std::uint64_t duplicates = 0;
  for (const Message& message : messages_) {
    std::size_t copies = message.queued;
    for (const auto& [site, at] : message.consumed)
      if (was_calm(*site, at)) ++copies;
    if (copies > 1) duplicates += copies - 1;
  }
  const std::string text =
      fmt::format("there are {} duplicates, and {} are reported", duplicates, reported);
  here_.world.trace("{}", text);
  if (!had_faults && duplicates + reported != 0) throw Violation{"once-without-faults", text};
  if (reported < duplicates) throw Violation{"duplicates-are-counted", text};
}

std::vector<std::size_t> History::confirmed_in(const std::string& queue) const {
  std::vector<std::size_t> numbers;
  for (std::size_t number = 0; number < messages_.size(); ++number)
    if (messages_[number].is_confirmed && messages_[number].queue == queue)
      numbers.push_back(number);
  return numbers;
}

}  // namespace warren::simulation::sites
