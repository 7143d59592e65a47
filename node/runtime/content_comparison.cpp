#include "node/runtime/content_comparison.h"

#include <algorithm>
#include <boost/json.hpp>
#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "base/feature_list.h"
#include "node/app/data_repair.h"
#include "node/queues/logs/group_members.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr Millis kContentPauseMs = 50, kContentAnswerMs = 2'000;
/// The entries are mostly read from the disc, and are hashed on the event loop.
constexpr queue_logs::ContentBudget kContentStep{16, std::size_t{128} << 10};
/// A request sets this bit in the index of a large entry.
constexpr std::uint64_t kLargeEntryBit = std::uint64_t{1} << 63;
/// Stands for the digest of a large entry that is being read. No entry has this digest.
constexpr std::uint64_t kDigestPending = 1;

std::vector<std::uint64_t> content_numbers(const json::value& list) {
  std::vector<std::uint64_t> numbers;
  if (!list.is_array()) return numbers;
  for (const json::value& value : list.get_array()) {
    boost::system::error_code wrong;
    const auto number = value.to_number<std::uint64_t>(wrong);
    numbers.push_back(wrong ? 0 : number);
  }
  return numbers;
}

/// Null unless the uid is that of a queue with an open copy on this node.
queue_logs::CopyMachine* open_copy(App& app, metadata::QueueUid uid) {
  if (app.broker().catalogue().find_queue(uid) == nullptr) return nullptr;
  return static_cast<queue_logs::CopyMachine*>(app.group()->replica().machine(uid));
}

std::uint64_t index_to_ask(const queue_logs::ContentCursor& entry) {
  return entry.is_large ? entry.index | kLargeEntryBit : entry.index;
}

/// Requires: the queue has an open copy. A large entry is the only one in `indexes`.
std::vector<std::uint64_t> digests_here(App& app, metadata::QueueUid uid,
                                        const std::vector<raft::Index>& indexes,
                                        queue_logs::ContentBudget& budget,
                                        replica::EntryLoader& loader) {
  if (indexes.size() != 1 || (indexes.front() & kLargeEntryBit) == 0)
    return queue_logs::content_digests(app.group()->replica(), uid, indexes, budget, loader);
  budget.entries = 0;
  DataRepair& repair = app.group()->repair();
  const auto logs = repair.copies().readable_logs(uid);
  if (logs.size() != 1) return {0};  // the copy is being refilled
  return {repair.large_digests()
              .digest(logs.front(), indexes.front() & ~kLargeEntryBit)
              .value_or(kDigestPending)};
}

/// Repeats `attempt` until it misses no entry. A busy queue always has other entries, so the
/// attempts are limited. The reader's job owns this object, which therefore ends with the app.
template <class Digests>
struct DigestAttempts : std::enable_shared_from_this<DigestAttempts<Digests>> {
  std::function<Digests(replica::EntryLoader&)> attempt;
  std::function<void(Digests)> done;
  replica::EntryLoader loader;
  int left{4};

  void run() {
    Digests digests = attempt(loader);
    const auto again = [self = this->shared_from_this()] { self->run(); };
    if (--left == 0 || !loader.load(again, 2 * kContentStep.bytes)) done(std::move(digests));
  }
};

json::array requested_digests(App& app, const json::array& entries, replica::EntryLoader& loader) {
  json::array all;
  queue_logs::ContentBudget budget = kContentStep;
  for (const json::value& list : entries) {
    if (budget.is_spent()) break;
    const std::vector<std::uint64_t> numbers = content_numbers(list);
    std::vector<std::uint64_t> digests;
    if (!numbers.empty() && open_copy(app, numbers.front()) != nullptr)
      digests =
          digests_here(app, numbers.front(), {numbers.begin() + 1, numbers.end()}, budget, loader);
    all.emplace_back(json::array(digests.begin(), digests.end()));
  }
  return all;
}

}  // namespace

void answer_content_digests(App& app, json::array entries, std::function<void(json::array)> done) {
  const auto attempts = std::make_shared<DigestAttempts<json::array>>();
  attempts->attempt = [&app, entries = std::move(entries)](replica::EntryLoader& loader) {
    return requested_digests(app, entries, loader);
  };
  attempts->done = std::move(done);
  attempts->run();
}

ContentComparison::ContentComparison(Node& node, Millis interval, OnDifference on_difference)
    : node_(node),
      interval_(interval),
      on_difference_(std::move(on_difference)),
      timer_(node.loop().io()) {
  after(interval_);
}

void ContentComparison::after(Millis ms) {
  timer_.expires_after(std::chrono::milliseconds(ms));
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) step();
  });
}

void ContentComparison::go_on() {
  const bool rests = asked_to_ == 0 && !std::exchange(has_advanced_, false);
  after(rests ? interval_ : kContentPauseMs);
}

std::vector<ContentComparison::Asked> ContentComparison::next_entries(
    App& app, replica::EntryLoader& loader) {
  constexpr std::size_t kLooks = 500;
  std::vector<Asked> all;
  queue_logs::ContentBudget budget = kContentStep;
  for (std::size_t n = 0; n < kLooks && !budget.is_spent(); ++n) {
    asked_to_ = app.queue_groups().members().next_to_look_at({}, asked_to_);
    if (asked_to_ == 0) break;
    queue_logs::CopyMachine* copy = open_copy(app, asked_to_);
    if (copy == nullptr || app.broker().catalogue().find_queue(asked_to_)->replicas.size() < 2)
      continue;
    Asked asked{asked_to_, queue_logs::entries_to_compare(*copy, budget.entries), {}};
    std::vector<raft::Index> indexes;
    indexes.reserve(asked.entries.size());
    for (const auto& entry : asked.entries) indexes.push_back(index_to_ask(entry));
    asked.digests = digests_here(app, asked_to_, indexes, budget, loader);
    asked.entries.resize(asked.digests.size());
    if (!asked.entries.empty()) all.push_back(std::move(asked));
  }
  return all;
}

void ContentComparison::step() {
  App* const app = node_.app();
  if (app == nullptr || !reading_.expired() ||
      !app->broker().catalogue().has_flag(Feature::copy_digests))
    return after(interval_);
  node_.loop().refresh();
  after(interval_);  // in case the app stops while the entries are being read
  const auto attempts = std::make_shared<DigestAttempts<std::vector<Asked>>>();
  attempts->attempt = [this, app, from = asked_to_](replica::EntryLoader& loader) {
    asked_to_ = from;
    return next_entries(*app, loader);
  };
  attempts->done = [this, app](std::vector<Asked> asked) { ask_others(*app, std::move(asked)); };
  reading_ = attempts;
  attempts->run();
}

void ContentComparison::ask_others(App& app, std::vector<Asked> asked) {
  timer_.cancel();
  std::set<std::string> others;
  json::array entries;
  for (const Asked& one : asked) {
    json::array list;
    list.emplace_back(one.uid);
    for (const auto& entry : one.entries) list.emplace_back(index_to_ask(entry));
    entries.emplace_back(std::move(list));
    for (const std::uint64_t id : app.broker().catalogue().find_queue(one.uid)->replicas)
      if (raft::NodeId(id) != app.group()->self() && app.group()->answers(raft::NodeId(id)))
        others.insert(app.member_name(id));
  }
  if (others.empty()) return go_on();
  json::object request;
  request["entries"] = std::move(entries);
  node_.cluster().ask_members(
      {others.begin(), others.end()}, "copy_digests", request, kContentAnswerMs,
      [this, asked = std::move(asked),
       run = node_.local_state().incarnation](const std::vector<transport::NodeAnswer>& answers) {
        if (node_.app() != nullptr && run == node_.local_state().incarnation)
          compare(*node_.app(), asked, answers);
        go_on();
      });
}

void ContentComparison::compare(App& app, const std::vector<Asked>& asked,
                                const std::vector<transport::NodeAnswer>& answers) {
  constexpr int kRepeatsMax = 16, kWaitsMax = 1'200;
  const auto& catalogue = app.broker().catalogue();
  bool last_has_advanced = false, is_reading = false;
  for (std::size_t n = 0; n < asked.size(); ++n) {
    last_has_advanced = false;
    queue_logs::CopyMachine* copy = open_copy(app, asked[n].uid);
    if (copy == nullptr) continue;
    const metadata::QueueDef& def = *catalogue.find_queue(asked[n].uid);
    std::vector<std::vector<std::uint64_t>> theirs;
    for (const transport::NodeAnswer& one : answers) {
      const auto* member = catalogue.find_member(std::string_view(one.node_name));
      const json::value* lists = said_in(one.answer ? &one.answer->result : nullptr, "contents");
      if (member != nullptr && def.has_copy(member->id) && lists != nullptr && lists->is_array() &&
          n < lists->get_array().size())
        theirs.push_back(content_numbers(lists->get_array()[n]));
    }
    const std::vector<std::uint64_t> pending{kDigestPending};
    is_reading = asked[n].digests == pending || std::ranges::count(theirs, pending) != 0;
    if (is_reading) continue;
    const auto [equal, next] =
        queue_logs::judge_contents(asked[n].digests, theirs, def.replicas.size());
    if (equal != 0) copy->set_compared_to(asked[n].entries[equal - 1]);
    if (next == queue_logs::CopyVerdict::outvoted || next == queue_logs::CopyVerdict::undecided)
      on_difference_(def, next, asked[n].entries[equal]);
    last_has_advanced = equal != 0;
    has_advanced_ = has_advanced_ || last_has_advanced;
  }
  // A long queue gets several requests in each round, because a round over many queues is slow.
  const bool repeats = last_has_advanced && asked.back().uid == asked_to_ && repeats_ < kRepeatsMax;
  repeats_ = repeats ? repeats_ + 1 : 0;
  // A large entry is the last one of its request. It is asked for until all nodes have read it.
  waits_ = is_reading && waits_ < kWaitsMax ? waits_ + 1 : 0;
  if ((repeats || waits_ != 0) && asked_to_ > 1) --asked_to_;
}

}  // namespace warren::server
