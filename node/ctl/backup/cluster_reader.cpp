#include "node/ctl/backup/cluster_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/call_args.h"
#include "node/backup/forwarding.h"
#include "node/backup/json_fields.h"
#include "node/ctl/backup/mqtt_state.h"

namespace warren::ctl {
namespace {

constexpr std::size_t kQueuesPerRead = 256;
constexpr std::uint64_t kReadBytes = std::uint64_t{2} << 20;
/// A queue with more bytes or messages is read by itself, from a follower.
constexpr std::uint64_t kLargeQueueBytes = std::uint64_t{256} << 10, kLargeQueueMessages = 2'000;
constexpr Millis kExportMs = 120'000;
/// Once one queue was skipped after the full wait, the others are probably down for the same cause.
constexpr Millis kPatienceAfterSkipMs = 300;
/// Later visits chase messages that move in a cycle, and are not slowed down by the pace.
constexpr unsigned kPacedVisits = 2;

/// Keeps the definitions alive for as long as their routes are used.
struct ForwardingOf {
  ForwardingOf(json::value document, const json::array& shovels, const ClusterCatalogue& catalogue)
      : definitions(std::move(document)),
        forwarding(definitions, shovels, catalogue.exchange_stores()) {}
  json::value definitions;
  backup::Forwarding forwarding;
};

}  // namespace

ClusterReader::ClusterReader(ClusterLink& link, backup::BackupWriter& writer, Progress& progress,
                             Pace& pace, Options options)
    : link_(link),
      writer_(writer),
      progress_(progress),
      pace_(pace),
      options_(std::move(options)) {}

Result<json::value> ClusterReader::definitions() {
  return link_.call("export_definitions", {}, {}, kExportMs);
}

Result<> ClusterReader::run(const std::string& id, const ClusterCatalogue& catalogue) {
  const SteadyTime began = SteadyTime::clock::now();
  const backup::BackupHeader header{
      .id = id,
      .began_ms = number_in(catalogue.facts, "now_ms"),
      .cluster_name = backup::text_field(catalogue.facts, "cluster_name"),
      .product_version = backup::text_field(catalogue.facts, "product_version"),
      .vhost = options_.selection.vhost(),
      .queue_pattern = options_.selection.pattern()};
  {
    auto first = definitions();
    if (!first) return first.error();
    add_queues(catalogue, *first);
    if (auto found = options_.selection.narrow_for_backup(*first, catalogue.exchange_stores());
        !found)
      return found;
    if (!options_.selection.pattern()) {
      auto entries = read_mqtt_state(link_, options_.selection.vhost());
      if (!entries) return entries.error();
      if (!entries->empty()) first->as_object()["mqtt_state"] = std::move(*entries);
    }
    if (auto begun = writer_.begin(header, *first); !begun) return begun;
  }
  look_at_sizes();
  progress_.note(fmt::format("Reading {} with about {}", count_text(queues_.size(), "queue"),
                             count_text(expected_messages_, "message")));
  if (auto done = read_pending(); !done) return done;
  // Queues, bindings and shovels that were made meanwhile may have taken messages.
  const auto later = read_catalogue(link_);
  if (!later) return later.error();
  auto last = definitions();
  if (!last) return last.error();
  add_queues(*later, std::move(*last));
  if (auto covered = check_covered(catalogue, *later); !covered) return covered;
  if (auto done = read_pending(); !done) return done;
  for (const backup::QueueName& name : order_.unsettled())
    if (const Queue& queue = queues_.at(name); queue.number && !queue.given_up)
      writer_.mark_incomplete(*queue.number,
                              "its messages move in a cycle faster than they can be read");
  return writer_.finish(header.began_ms + static_cast<std::uint64_t>(ms_since(began)));
}

void ClusterReader::add_queues(const ClusterCatalogue& catalogue, json::value definitions) {
  std::vector<backup::QueueName> names;
  const auto declared = backup::declared_objects(definitions);
  for (const auto& [name, live] : catalogue.queues) {
    const auto definition = declared.find(name);
    if (definition == declared.end() || !options_.selection.takes(name)) continue;
    queues_.try_emplace(name, Queue{{name, live.type, *definition->second, live.uid}});
    names.push_back(name);
  }
  json::array shovels;
  (void)link_.try_call("list_shovels", {}, &shovels);  // the definitions have the dynamic ones
  const auto routes = std::make_shared<ForwardingOf>(std::move(definitions), shovels, catalogue);
  order_.update(names, [routes](const backup::QueueName& queue) {
    return routes->forwarding.targets_of(queue);
  });
}

/// A queue may lack a definition only because it was deleted meanwhile.
Result<> ClusterReader::check_covered(const ClusterCatalogue& first,
                                      const ClusterCatalogue& last) const {
  for (const auto& [name, queue] : first.queues) {
    const auto still = last.queues.find(name);
    if (still == last.queues.end() || still->second.uid != queue.uid) continue;
    if (options_.selection.takes(name) && !queues_.contains(name))
      return about_queue(name, make_error(Errc::internal, "the exported definitions lack it"));
  }
  return {};
}

/// The figures only guide the backup, so it goes on without them.
void ClusterReader::look_at_sizes() {
  const auto listed = link_.try_call("list_contents", {});
  if (!listed) return;
  std::map<std::uint64_t, const json::value*> rows;
  for (const json::value& row : array_in(*listed, "queues")) rows[number_in(row, "uid")] = &row;
  for (auto& [name, queue] : queues_) {
    const auto found = rows.find(queue.saved.uid);
    if (found == rows.end()) continue;
    const json::value& row = *found->second;
    const std::uint64_t messages = number_in(row, "messages");
    expected_messages_ += messages;
    queue.large = messages > kLargeQueueMessages || number_in(row, "bytes") > kLargeQueueBytes;
    if (!queue.large) continue;
    for (const json::value& node : array_in(row, "followers"))
      if (node.is_string() && (queue.follower.empty() || node.get_string() == link_.answered_by()))
        queue.follower = node.get_string();
  }
}

Result<> ClusterReader::read_pending() {
  const auto is_large = [this](const backup::QueueName& name) { return queues_.at(name).large; };
  for (;;) {
    const std::vector<backup::QueueName> names = order_.next(kQueuesPerRead, is_large);
    if (names.empty()) return {};
    std::vector<Visit> visits;
    for (const backup::QueueName& name : names) {
      Queue& queue = queues_.at(name);
      if (!queue.number) {
        const auto number = writer_.add_queue(queue.saved);
        if (!number) return number.error();
        queue.number = *number;
        queue.saved.definition = nullptr;
      }
      if (!queue.given_up) visits.push_back({&queue});
    }
    if (auto done = read(visits); !done) return done;
  }
}

std::uint64_t ClusterReader::next_of(const Queue& queue) const {
  return writer_.summary().queues[queue.number.value_or(0)].next();
}

/// After a failover, the copy that answers may be behind `until`. Without `until` it catches up.
Result<json::value> ClusterReader::ask_for(const std::vector<Visit>& visits) {
  for (bool catch_up = false;; catch_up = true) {
    json::array items;
    for (const Visit& visit : visits)
      items.push_back(json::object{{"uid", visit.queue->saved.uid},
                                   {"from", next_of(*visit.queue)},
                                   {"until", catch_up ? 0 : visit.until},
                                   {"max_bytes", kReadBytes}});
    auto answer = link_.call("read_contents",
                             {{"queues", std::move(items)},
                              {"max_bytes", kReadBytes},
                              {"routes", true},
                              {"transfers", true}},
                             visits.front().queue->follower);
    if (!answer || catch_up) return answer;
    const json::array& results = array_in(*answer, "queues");
    bool behind = false;
    for (std::size_t i = 0; i < std::min(visits.size(), results.size()); ++i)
      behind |= !item_error(results[i]) && !flag_in(results[i], "more") &&
                number_in(results[i], "end") < visits[i].until;
    if (!behind) return answer;
  }
}

Result<> ClusterReader::read(std::vector<Visit>& visits) {
  for (Patience waiting = link_.patience(patience_ms_); !visits.empty();) {
    const auto answer = ask_for(visits);
    if (!answer) return answer.error();
    const json::array& items = array_in(*answer, "queues");
    if (items.size() != visits.size())
      return make_error(Errc::internal, "the node's answer to read_contents is not complete");
    const json::string* raw = value_in(*answer, transport::kRawBytesKey).if_string();
    std::string_view bytes = raw != nullptr ? std::string_view(*raw) : std::string_view();
    const bool paced = order_.visits(visits.front().queue->saved.id) < kPacedVisits;
    std::vector<std::pair<Visit*, Error>> failed;
    for (std::size_t i = 0; i < visits.size(); ++i) {
      if (auto error = item_error(items[i])) {
        failed.emplace_back(&visits[i], std::move(*error));
        continue;
      }
      const std::string_view own = bytes.substr(0, number_in(items[i], "size"));
      bytes.remove_prefix(own.size());
      if (auto taken = take(visits[i], items[i], own); !taken) return taken;
    }
    if (failed.size() < visits.size()) waiting.renew();
    for (const auto& [visit, error] : failed) {
      const bool retried = waiting.retry(about_queue(visit->queue->saved.id, error));
      if (retried) break;
      if (auto skipped = give_up(*visit, error); !skipped) return skipped;
    }
    std::erase_if(visits, [](const Visit& visit) { return visit.done; });
    progress_.count("Saved", writer_.summary().messages, writer_.summary().body_bytes,
                    expected_messages_);
    if (paced) pace_.rest();
  }
  return {};
}

Result<> ClusterReader::take(Visit& visit, const json::value& item, std::string_view bytes) {
  Queue& queue = *visit.queue;
  const bool more = flag_in(item, "more");
  if (visit.until == 0 && flag_in(item, "migrating"))
    writer_.mark_incomplete(queue.number.value_or(0),
                            "its newest messages wait for the old broker of a migration");
  if (!bytes.empty()) {
    auto slice = broker::decode_slice(bytes);
    if (!slice) return about_queue(queue.saved.id, slice.error());
    if (auto added = writer_.add_messages(queue.number.value_or(0), *slice); !added) return added;
    visit.has_routes |= queue.saved.id.delayed && !slice->routes.empty();
    if (visit.until == 0 && slice->stretches.empty() && more) return {};  // it has not had its turn
    if (visit.until == 0 || !slice->transfers.receipts.empty()) {
      visit.until = std::max(visit.until, number_in(item, "end"));
      visit.received.receipts = std::move(slice->transfers.receipts);
    }
    for (const auto& run : slice->stretches) {
      const std::uint64_t first = std::max(run.first, queue.visited_end);
      const std::uint64_t end = std::min(run.first + run.count, visit.until);
      if (first < end) visit.messages += end - first;
    }
  } else if (visit.until == 0 && !more) {
    visit.until = number_in(item, "end");
  }
  if (more && (visit.until == 0 || next_of(queue) < visit.until)) return {};
  visit.done = true;
  order_.visited(queue.saved.id,
                 visit.has_routes || queue.visited_end + visit.messages < visit.until);
  queue.visited_end = std::max(queue.visited_end, visit.until);
  queue.large = false;
  queue.follower.clear();
  return writer_.add_transfers(queue.number.value_or(0), visit.received);
}

Result<> ClusterReader::give_up(Visit& visit, const Error& error) {
  Queue& queue = *visit.queue;
  if (error.code != Errc::not_found) {  // a queue that was deleted has no messages to save
    if (!options_.skip_unavailable)
      return make_error(Errc::unavailable,
                        fmt::format("{} cannot be read: {}\nWith --skip-unavailable, the backup "
                                    "goes on without it.",
                                    describe(queue.saved.id), error.text));
    writer_.mark_incomplete(queue.number.value_or(0), error.text);
    patience_ms_ = kPatienceAfterSkipMs;
  }
  visit.done = queue.given_up = true;
  order_.visited(queue.saved.id, true);
  return {};
}

}  // namespace warren::ctl
