#include "node/control/contents/contents_call.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/call_args.h"
#include "node/cluster_access/cluster_access.h"
#include "node/control/listings/await_leaders.h"
#include "node/queues/logs/copy_machine.h"

namespace warren::server {

namespace json = boost::json;
using broker::ContentsStep;
using transport::kRawBytesKey;

namespace {

constexpr Millis kContentsForwardMs = 60'000;  // a slice may hold a message of 512 MiB

std::string_view raw_bytes_of(const json::object& object) {
  return text_view_in(object, kRawBytesKey);
}

}  // namespace

broker::ContentsHost contents_host(App& app) {
  replica::ReplicaNode& replica = app.group()->replica();
  return {replica, app.store(),
          [&app](metadata::QueueUid uid) { return app.broker().queues().served(uid); },
          [&replica](metadata::QueueUid uid) { return queue_logs::sound_copy(replica, uid); }};
}

ContentsCall::ContentsCall(AdminCall call, const char* method, Millis patience)
    : call_(std::move(call)),
      method_(method),
      until_(call_.node.loop().steady_ms() + call_.within(patience * 10 / 7) * 7 / 10) {}

Result<void> ContentsCall::read_items() {
  const json::value* queues = call_.args.if_contains("queues");
  if (queues == nullptr || !queues->is_array() || queues->get_array().size() > kItemsMax)
    return make_error(Errc::invalid_argument,
                      fmt::format("'queues' must be a list of at most {} queues", kItemsMax));
  std::string_view raw = raw_bytes_of(call_.args);
  for (const json::value& queue : queues->get_array()) {
    if (!queue.is_object())
      return make_error(Errc::invalid_argument, "an item of 'queues' is not an object");
    const std::uint64_t size = number_in(queue.get_object(), "size", 0);
    if (size > raw.size()) break;
    items_.push_back({queue.get_object(), raw.substr(0, size), {}, {}, {}});
    raw.remove_prefix(size);
  }
  if (items_.size() != queues->get_array().size() || !raw.empty())
    return make_error(Errc::invalid_argument, "the sizes do not add up to the bytes of the call");
  return {};
}

const metadata::QueueDef* ContentsCall::find_queue(const json::object& args) const {
  const metadata::Catalogue& catalogue = call_.broker().catalogue();
  const std::uint64_t uid = number_in(args, "uid", 0);
  if (!args.contains("name")) return catalogue.find_queue(uid);
  const std::string vhost = text_in(args, "vhost", "/");
  const std::string name = text_in(args, "name");
  const auto* def = flag_in(args, "delays") ? catalogue.find_delay(vhost, name)
                                            : catalogue.find_queue(vhost, name);
  return def != nullptr && (uid == 0 || def->uid == uid) ? def : nullptr;
}

void ContentsCall::start() {
  if (const auto read = read_items(); !read) return call_.sink->fail(read.error());
  const auto known = [this](const Item& item) { return find_queue(item.args) != nullptr; };
  if (!call_.app->broker().env().may_be_behind() || std::ranges::all_of(items_, known))
    return await_elections(true);
  // A caller takes "not found" as final, so the catalogue has to be up to date for that answer.
  call_.app->broker().env().catch_up([self = shared_from_this()](bool up_to_date) {
    if (self->call_.goes_on()) self->await_elections(up_to_date);
  });
}

/// A queue that has just been declared, or has just lost its leader, gets one in a moment.
void ContentsCall::await_elections(bool up_to_date) {
  constexpr Millis kLatelyMs = 1'000;
  std::vector<metadata::QueueUid> awaited = call_.broker().queues().awaiting_leader(kLatelyMs);
  if (!awaited.empty()) {
    std::set<metadata::QueueUid> named;
    for (const Item& item : items_)
      if (const auto* def = find_queue(item.args)) named.insert(def->uid);
    std::erase_if(awaited, [&named](metadata::QueueUid uid) { return !named.contains(uid); });
  }
  if (awaited.empty()) return route(up_to_date);
  await_leaders(call_.node, std::move(awaited), [self = shared_from_this(), up_to_date] {
    if (self->call_.goes_on()) self->route(up_to_date);
  });
}

/// Null when this node leads the queue, when no leader is known, or when another node has asked.
const metadata::MemberDef* ContentsCall::other_leader(const metadata::QueueDef& def) const {
  if (call_.flag("forwarded")) return nullptr;
  broker::Queues& queues = call_.broker().queues();
  std::uint64_t member = def.moves() ? queues.leader_of(def.uid) : def.home;
  if (member == 0) member = queues.faults().halted_at(def.uid).value_or(0);
  const auto* leader = call_.broker().catalogue().find_member(member);
  return leader != nullptr && leader->name != call_.node.settings().node_name ? leader : nullptr;
}

void ContentsCall::route(bool up_to_date) {
  std::map<std::string, std::vector<std::size_t>> elsewhere;
  for (std::size_t number = 0; number < items_.size(); ++number) {
    Item& item = items_[number];
    const metadata::QueueDef* def = find_queue(item.args);
    if (def == nullptr) {
      item.result = cluster_access::failure_fields(
          up_to_date
              ? make_error(Errc::not_found, "the queue does not exist")
              : make_error(Errc::unavailable, "this node cannot reach the metadata's leader"));
      continue;
    }
    const bool allows_transient =
        method_ == std::string_view("load_contents") && flag_in(item.args, "transient");
    if (!broker::has_stored_contents(*def) && !allows_transient) {
      item.result = cluster_access::failure_fields(make_error(
          Errc::unsupported,
          fmt::format("queue '{}' in vhost '{}' is not durable", def->name, def->vhost)));
      continue;
    }
    item.def = *def;
    const metadata::MemberDef* leader = other_leader(*def);
    (leader == nullptr || tries_as_follower(item) ? here_ : elsewhere[leader->name])
        .push_back(number);
  }
  for (const auto& [node, numbers] : elsewhere) forward(node, numbers);
  here_.empty() ? answer_if_complete() : run();
}

// ---- on this node -------------------------------------------------------------------------------

void ContentsCall::run() {
  call_.node.loop().background_tasks().add(method_, [self = shared_from_this()] {
    if (self->call_.sink->closed() || !self->call_.goes_on()) return false;
    return self->at_ < self->here_.size() ? self->step_next() : self->end_round();
  });
}

bool ContentsCall::step_next() {
  const std::size_t number = here_[at_];
  Item& item = items_[number];
  const bool held_up = std::ranges::find(held_up_, item.def.uid) != held_up_.end();
  const bool was_out_of_time = is_out_of_time();  // so that step() has seen the deadline too
  Result<ContentsStep> stepped = ContentsStep::waits;
  const auto run_step = [&] { stepped = step(number, item); };
  if (!held_up && !call_.broker().queues().faults().guard(item.def.uid, run_step))
    stepped = make_error(Errc::unavailable, "a fault has taken it out of service");
  const bool waits = stepped && *stepped == ContentsStep::waits;
  if (waits && awaits_disc()) return false;
  loader_.release_used();
  if (!waits || rounds_ == 0) call_.node.loop().want_turn();
  if (stepped && *stepped == ContentsStep::more) return true;
  ++at_;
  if (waits && !was_out_of_time) {
    waiting_.push_back(number);
    if (!held_up && holds_up_its_queue(number)) held_up_.push_back(item.def.uid);
    return true;
  }
  if (waits) stepped = make_error(Errc::timeout, "it has not answered in time");
  if (stepped) {
    (*item.result)["node"] = call_.node.settings().node_name;
  } else if (tries_as_follower(item) && other_leader(item.def) != nullptr) {
    given_up_.push_back(number);
  } else {
    item.result = cluster_access::failure_fields(
        make_error(stepped.error().code,
                   fmt::format("{} '{}' in vhost '{}': {}", item.def.delays ? "exchange" : "queue",
                               item.def.name, item.def.vhost, stepped.error().text),
                   stepped.error().cause));
  }
  return true;
}

bool ContentsCall::is_out_of_time() const { return call_.node.loop().steady_ms() >= until_; }

broker::ContentsHost ContentsCall::host() {
  broker::ContentsHost parts = contents_host(*call_.app);
  parts.loader = &loader_;
  return parts;
}

/// The later items wait too, because their room in the answer depends on this one. The timer
/// notices a disc that hangs, and an app that stops.
bool ContentsCall::awaits_disc() {
  constexpr Millis kLookAgainMs = 20;
  if (is_out_of_time() || !loader_.load([this] { resume(); })) return false;
  is_paused_ = true;
  if (!std::exchange(has_timer_, true))
    later(call_.node, call_.sink, kLookAgainMs, [self = shared_from_this()] {
      self->has_timer_ = false;
      self->resume();
    });
  return true;
}

void ContentsCall::resume() {
  if (std::exchange(is_paused_, false)) run();
}

/// The items wait for commits, for a take-over or for the disc, so they are looked at again soon.
bool ContentsCall::end_round() {
  constexpr unsigned kQuickRounds = 30;
  std::map<std::string, std::vector<std::size_t>> elsewhere;
  for (const std::size_t number : std::exchange(given_up_, {})) {
    if (const metadata::MemberDef* leader = other_leader(items_[number].def))
      elsewhere[leader->name].push_back(number);
    else
      items_[number].result =
          cluster_access::failure_fields(make_error(Errc::unavailable, "the leader has changed"));
  }
  for (const auto& [node, numbers] : elsewhere) forward(node, numbers);
  here_ = std::exchange(waiting_, {});
  held_up_.clear();
  at_ = 0;
  if (here_.empty())
    answer_if_complete();
  else
    later(call_.node, call_.sink, ++rounds_ < kQuickRounds ? 1 : 10,
          [self = shared_from_this()] { self->run(); });
  return false;
}

// ---- on other nodes -----------------------------------------------------------------------------

void ContentsCall::forward(const std::string& node, const std::vector<std::size_t>& numbers) {
  json::object args;
  for (const auto& cell : call_.args)
    if (cell.key() != "queues" && cell.key() != kRawBytesKey) args[cell.key()] = cell.value();
  json::array queues;
  json::string raw;
  for (const std::size_t number : numbers) {
    json::object& asked = queues.emplace_back(items_[number].args).get_object();
    asked["uid"] = items_[number].def.uid;
    raw.append(items_[number].input);
  }
  args["queues"] = std::move(queues);
  args["forwarded"] = true;
  if (!raw.empty()) args[kRawBytesKey] = std::move(raw);
  adapt(args, numbers.size());
  call_.node.cluster().ask_members(
      {node}, method_, args, call_.within(kContentsForwardMs),
      [self = shared_from_this(), numbers](const std::vector<transport::NodeAnswer>& answers) {
        self->take_answer(numbers, answers.at(0).answer);
        self->answer_if_complete();
      });
}

void ContentsCall::take_answer(const std::vector<std::size_t>& numbers,
                               const Result<transport::CallAnswer>& answer) {
  const json::object* result = answer ? answer->result.if_object() : nullptr;
  const json::array* results = value_in(result, "queues").if_array();
  std::string_view raw = result != nullptr ? raw_bytes_of(*result) : "";
  // Whatever kept the whole call from the leader, it says nothing about a queue.
  const Error failure = make_error(Errc::unavailable,
                                   answer ? "the leader's answer is damaged" : answer.error().text);
  for (std::size_t n = 0; n < numbers.size(); ++n) {
    Item& item = items_[numbers[n]];
    const json::object* own =
        results != nullptr && n < results->size() ? (*results)[n].if_object() : nullptr;
    const std::uint64_t size = own != nullptr ? number_in(*own, "size", 0) : 0;
    if (own == nullptr || size > raw.size()) {
      item.result = cluster_access::failure_fields(failure);
      continue;
    }
    item.result = *own;
    item.output = raw.substr(0, size);
    raw.remove_prefix(size);
  }
}

void ContentsCall::answer_if_complete() {
  if (!std::ranges::all_of(items_, [](const Item& item) { return item.result.has_value(); }) ||
      std::exchange(answered_, true))
    return;
  json::array results;
  std::size_t bytes = 0;
  for (Item& item : items_) {
    results.emplace_back(std::move(*item.result));
    bytes += item.output.size();
  }
  json::object answer{{"queues", std::move(results)}};
  json::string& raw = answer[kRawBytesKey].emplace_string();
  raw.reserve(bytes);
  for (const Item& item : items_) raw.append(item.output);
  call_.sink->done(json::value(std::move(answer)));
}

}  // namespace warren::server
