#include "node/migration/mqtt/retained_sync.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/routing/stable_hash.h"
#include "node/migration/mqtt/marks.h"
#include "node/migration/mqtt/session_queues.h"
#include "node/protocols/mqtt/state/budgets.h"
#include "node/protocols/mqtt/state/entries.h"

namespace warren::migration {

namespace {

constexpr std::size_t kTopicsPerTick = 1000, kTopicsPerBatch = 64;
constexpr Millis kRetainedPauseMs = 200;
/// The old broker routes a message before it retains it.
constexpr Millis kRetainedLateMs = 200;
/// All topics are read this often if the migration cannot listen for changes.
constexpr Millis kRereadMs = 30'000;

}  // namespace

RetainedSync::RetainedSync(Context& context, std::string vhost, std::size_t& room)
    : context_(context), vhost_(std::move(vhost)), room_(room) {}

RetainedSync::Topic* RetainedSync::remember(std::string_view name) {
  if (!can_ask_for(name)) return nullptr;
  const std::string key = topic_on_old(name);
  auto at = topics_.find(key);
  if (at == topics_.end()) {
    has_overflowed_ |= room_ == 0;
    if (room_ == 0) return nullptr;
    --room_;
    at = topics_.emplace(key, Topic{std::string(name)}).first;
  }
  if (at->second.name == key && name != key) at->second = {std::string(name)};
  return &at->second;
}

void RetainedSync::on_traffic(const mqtt::Publish& message) {
  // With MQTT 5.0, a message without the retain flag only reveals the name of its topic.
  Topic* topic = remember(message.topic);
  if (topic == nullptr || (!message.retain && has_mqtt5(*context_.estate))) return;
  topic->generation = 0;
  topic->published_at = context_.env.steady_ms();
  topic->was_cleared |= message.payload.empty();
}

void RetainedSync::tick(const OldMqtt& old) {
  if (context_.stopping && batch_.empty()) return reader_.reset();
  const Millis now = context_.env.steady_ms();
  const OldMqtt::Vhost& vhost = old.vhosts.at(vhost_);
  listens_ = vhost.may_listen;
  if (!reader_)
    reader_.emplace(context_, vhost_,
                    [this](const mqtt::Publish& message) { on_traffic(message); });
  if (reader_->tick(listens_ && context_.record.phase != Phase::rehearsing)) distrust();
  link_errors_ = reader_->errors();
  if (!reader_->is_idle() || storing_ != 0) return;
  if (!batch_.empty()) return merge_batch();
  if (now < resume_at_) return;
  if (stage_ == Stage::pause) {
    if (!listens_ && now - asked_at_ > kRereadMs) distrust();
    round_ = {old.estate->asked_at};
    enter(Stage::named);
  }
  if (stage_ == Stage::named) collect_named(vhost.topics);
  if (stage_ == Stage::marked)
    collect_entries(mark_key(context_.record, MarkKind::topic, ""), Stage::stored);
  if (stage_ == Stage::stored)
    collect_entries(std::string(1, metadata::kRetainedEntry), Stage::merge);
  if (stage_ == Stage::merge) choose_batch();
}

void RetainedSync::enter(Stage stage) {
  stage_ = stage;
  cursor_.clear();
}

void RetainedSync::collect_named(const std::set<std::string>& names) {
  auto at = names.upper_bound(cursor_);
  for (std::size_t n = 0; n < kTopicsPerTick; ++n, ++at) {
    if (at == names.end()) return enter(Stage::marked);
    cursor_ = *at;
    if (Topic* topic = remember(cursor_)) topic->is_kept = true;
  }
}

void RetainedSync::collect_entries(const std::string& prefix, Stage next) {
  const auto* state = broker::mqtt_state::state_of(context_.env.catalogue(), vhost_);
  if (state == nullptr) return enter(next);
  auto at = state->upper_bound(prefix + cursor_);
  for (std::size_t n = 0; n < kTopicsPerTick; ++n, ++at) {
    if (at == state->end() || !at->first.starts_with(prefix)) return enter(next);
    cursor_ = at->first.substr(prefix.size());
    Topic* topic = remember(cursor_);
    if (topic != nullptr && topic->name == cursor_)
      topic->is_kept = true;
    else if (stage_ == Stage::stored && context_.record.phase == Phase::returning)
      round_.left_behind.add(fmt::format("the retained message of {} cannot return under that name",
                                         describe("topic", {vhost_, cursor_})));
  }
}

void RetainedSync::choose_batch() {
  // A topic without a message is remembered while there is room, so that its traffic costs no
  // reads.
  constexpr std::size_t kRoomReserve = 150'000;
  auto at = topics_.upper_bound(cursor_);
  for (std::size_t n = 0;
       n < kTopicsPerTick && batch_.size() < kTopicsPerBatch && at != topics_.end(); ++n) {
    cursor_ = at->first;
    Topic& topic = at->second;
    const bool is_due = topic.generation != generation_ ||
                        topic.revision != retained_revision(context_, {vhost_, topic.name});
    const bool is_forgotten = !is_due && !topic.is_kept && room_ < kRoomReserve;
    is_due ? batch_.push_back(&topic) : count(topic);
    at = is_forgotten ? topics_.erase(at) : std::next(at);
    if (is_forgotten) ++room_;
  }
  if (!batch_.empty()) return ask();
  if (at != topics_.end()) return;
  last_ = std::move(round_);
  resume_at_ = context_.env.steady_ms() + kRetainedPauseMs;
  enter(Stage::pause);
}

void RetainedSync::ask() {
  asked_at_ = context_.env.steady_ms();
  std::vector<std::string> names;
  for (Topic* topic : batch_) {
    names.push_back(topic->name);
    topic->generation = asked_at_ - topic->published_at < kRetainedLateMs ? 0 : generation_;
  }
  reader_->ask(names);
}

/// A topic stays in the batch if it must be read again: after its return, or for lack of room.
void RetainedSync::merge_batch() {
  constexpr std::size_t kReturnedBytesMax = 1 << 20, kReturnedPayloadsMax = 8;
  std::size_t returned_bytes = 0;
  bool has_answer = false;
  for (Topic* topic : std::exchange(batch_, {})) {
    const ObjectName name{vhost_, topic->name};
    const RetainedReading reading{reader_->take(topic->name), topic->was_cleared, topic->returned,
                                  topic->returned_in != generation_, topic->returned_payloads};
    if (reading.copies.empty() || returned_bytes > kReturnedBytesMax) {
      batch_.push_back(topic);
      continue;
    }
    has_answer = true;
    RetainedDecision decision = merge_retained(context_, name, reading);
    topic->revision = topic->returned.value_or(retained_revision(context_, name));
    topic->returned.reset();
    if (!decision.must_return) {
      store(*topic, std::move(decision));
      continue;
    }
    const RetainedCopy copy = retained_here(context_, name);
    reader_->retain(topic->name, copy);
    returned_bytes += copy.payload.size();
    std::vector<std::uint64_t>& payloads = topic->returned_payloads;
    const std::uint64_t hash = broker::routing::stable_hash(copy.payload);
    std::erase(payloads, hash);
    if (payloads.size() == kReturnedPayloadsMax) payloads.erase(payloads.begin());
    payloads.push_back(hash);
    topic->returned = topic->revision;
    topic->returned_in = generation_;
    batch_.push_back(topic);
  }
  if (has_answer && !batch_.empty()) return ask();
  for (Topic* topic : std::exchange(batch_, {})) {
    topic->generation = 0;
    topic->returned.reset();
    count(*topic);
    round_.error = link_errors_.empty() ? "the connection has ended" : link_errors_.front();
  }
}

void RetainedSync::store(Topic& topic, RetainedDecision decision) {
  metadata::ChangeClientState change = std::move(decision.change);
  decision.change = {};
  std::uint64_t revision = topic.revision;
  for (const metadata::ClientStateEntry& entry : change.put)
    if (entry.key.front() == metadata::kRetainedEntry) revision = entry.revision;
  ++storing_;
  const Done done = lifetime_.guard([this, &topic, decision, revision](const Result<void>& result) {
    --storing_;
    if (result) {
      topic.revision = revision;
      topic.was_cleared &= topic.generation == 0;
      topic.is_kept |= decision.has_mark;
      topic.is_missing = decision.is_missing;
      topic.has_moved = decision.has_moved;
      topic.has_returned = decision.has_returned;
      // The old broker may lack its majority for a moment, without any connection ending.
      constexpr std::uint8_t kRetriesMax = 3;
      if (!topic.is_missing) {
        topic.retries = 0;
      } else if (context_.record.phase == Phase::returning && topic.retries < kRetriesMax) {
        ++topic.retries;
        topic.generation = topic.returned_in = 0;
        ++round_.counts.left;
      }
    } else {
      topic.generation = 0;
      ++round_.counts.left;
      // A conflict means that a client has just published a newer message here.
      if (result.error().code != Errc::conflict)
        round_.error = fmt::format("topic '{}': {}", topic.name, result.error().text);
    }
    count(topic);
  });
  if (change.put.empty() && change.erase.empty()) return done({});
  const metadata::Catalogue& catalogue = context_.env.catalogue();
  Result<void> fits = broker::mqtt_state::check_budget(
      catalogue, change, {context_.env.capacity().retained_bytes, UINT64_MAX / 2});
  if (fits) fits = broker::mqtt_state::apply_vhost_limits(catalogue, change);
  fits ? commit_all(context_.env, {std::move(change)}, done) : done(fits);
}

void RetainedSync::count(const Topic& topic) {
  if (topic.has_moved) ++round_.counts.moved;
  if (topic.has_returned) ++round_.counts.returned;
  if (topic.is_missing)
    round_.left_behind.add(
        fmt::format("{} keeps its retained state here, although a node of the old broker has lost "
                    "it or has not stored it",
                    describe("topic", {vhost_, topic.name})));
}

void RetainedSync::report(Report& report) const {
  const ObjectName name{vhost_, "(retained messages)"};
  const auto about = [this](std::string_view text) {
    return fmt::format("the retained messages of vhost '{}' {}", vhost_, text);
  };
  const Counts& counts = last_.since == 0 ? round_.counts : last_.counts;
  if (counts.left + counts.moved + counts.returned != 0 || !last_.error.empty())
    report.add({name, "mqtt",
                !last_.error.empty() ? "error"
                : last_.since == 0   ? "moving"
                                     : "up to date",
                last_.error, counts});
  if (last_.since < report.since) ++report.unchecked;
  if (reader_ || storing_ != 0) ++report.busy;
  if (!last_.error.empty()) report.obstacles.add(about("cannot move: " + last_.error));
  std::vector<std::string> gaps = last_.left_behind.all();
  for (const std::string& error : link_errors_)
    gaps.push_back(about("cannot be reached at " + error));
  if (has_overflowed_)
    gaps.push_back(about("may be incomplete, because there were too many topics to remember"));
  if (!listens_)
    gaps.push_back(
        about("are not found in live traffic, because listening could take messages from an "
              "alternate exchange"));
  for (std::string& gap : gaps) {
    report.warnings.add(gap);
    report.left_behind.add(std::move(gap));
  }
}

}  // namespace warren::migration
