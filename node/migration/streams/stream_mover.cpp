#include "node/migration/streams/stream_mover.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/definitions/json_values.h"
#include "node/migration/core/amqp_link.h"
#include "node/migration/streams/follow_call.h"
#include "node/migration/streams/stream_plan.h"

namespace warren::migration {

namespace {

/// Each lane has a connection, and holds a few MiB at most unless a single chunk is larger.
constexpr std::size_t kStreamLanesMax = 64;
constexpr Millis kStreamRetryMs = 500, kStreamRestMs = 2000;

using RevealedNames = std::vector<std::pair<ObjectName, std::string>>;

RevealedNames names_in_clients(const std::string& text) {
  RevealedNames names;
  const auto list = broker::parse_json(text);
  if (!list || !list->is_array()) return names;
  for (const json::value& item : list->get_array()) {
    const json::object &row = object_of(item), &stream = object_in(row, "queue");
    names.emplace_back(ObjectName{text_in(stream, "vhost"), text_in(stream, "name")},
                       row.contains("reference") ? text_in(row, "reference")
                                                 : text_in(object_in(row, "properties"), "name"));
  }
  return names;
}

/// A stream does not wait for equal limits, because copying removes nothing from its source.
std::optional<StricterLimit> stricter_retention(const Context& context, const ObjectName& name) {
  const metadata::QueueDef* def = find_stream(context.env.catalogue(), name);
  const auto old = context.estate->queues.find(name);
  if (def == nullptr || old == context.estate->queues.end()) return std::nullopt;
  const QueueLimits here = limits_of(context.env.settings_of(*def));
  return context.record.phase == Phase::returning ? stricter_limit(here, old->second.limits)
                                                  : stricter_limit(old->second.limits, here);
}

}  // namespace

void StreamMover::tick() {
  if (!context_.stopping) follow_estate();
  const bool is_contested =
      streams_.size() > kStreamLanesMax || context_.env.steady_ms() < limited_until_;
  for (auto lane = lanes_.begin(); lane != lanes_.end();) {
    if (lane->second.tick(is_contested)) {
      ++lane;
      continue;
    }
    Stream& stream = streams_.at(lane->first);
    const StreamProgress& progress = stream.progress;
    const bool rests = is_contested && !progress.is_behind && progress.outgoing == 0;
    stream.open_at = context_.env.steady_ms() + (!progress.error.empty() ? kStreamRetryMs
                                                 : rests                 ? kStreamRestMs
                                                                         : 0);
    lane = lanes_.erase(lane);
  }
  if (!context_.stopping) open_lanes();
}

void StreamMover::follow_estate() {
  const Estate& estate = *context_.estate;
  const Millis before = std::exchange(followed_, estate.asked_at);
  if (before == followed_) return;
  for (const auto& [name, queue] : estate.queues)
    if (queue.kind == QueueKind::stream) streams_[name].old_messages = queue.messages;
  if (before < 0 || context_.record.phase == Phase::returning) add_streams_here();
  for (auto& [name, stream] : streams_) {
    const auto old = estate.queues.find(name);
    const bool is_on_old = old != estate.queues.end() && old->second.kind == QueueKind::stream;
    if (std::exchange(stream.is_on_old, is_on_old) != is_on_old) stream.progress.has_ended = false;
  }
  std::erase_if(streams_, [this](const auto& one) {
    return !one.second.is_on_old && one.second.progress.uid == 0 && !lanes_.contains(one.first);
  });
  SpentIdBudget budget;
  for (auto& [name, stream] : streams_) budget.charge(stream.progress, lanes_.contains(name));
  if (streams_.empty() || lists_ != 0 || !context_.old.offers("stream")) return;
  list_clients("stream/consumers?columns=queue,properties", &TrackedNames::readers);
  list_clients("stream/publishers?columns=queue,reference", &TrackedNames::publishers);
}

/// Such a stream may still follow one that the old broker has deleted, or have messages to return.
void StreamMover::add_streams_here() {
  for (const auto& [name, vhost] : context_.env.catalogue().vhosts())
    vhost.each_queue([this](const metadata::QueueDef& queue) {
      if (queue.type != metadata::QueueType::stream) return;
      StreamProgress& progress = streams_[{queue.vhost, queue.name}].progress;
      if (progress.uid == 0) progress.uid = queue.uid;
    });
}

void StreamMover::list_clients(const char* path, NamedNumbers TrackedNames::*kind) {
  ++lists_;
  const auto reveal = lifetime_.guard([this, kind](const RevealedNames& names) {
    --lists_;
    for (const auto& [stream, name] : names)
      if (const auto found = streams_.find(stream); found != streams_.end())
        found->second.progress.reveal(kind, name);
  });
  context_.old.send(
      {HttpMethod::get, path}, lifetime_.guard([this, reveal](Result<std::string> text) {
        compute(
            context_.env,
            [list = text ? std::move(*text) : "[]"] { return names_in_clients(list); }, reveal);
      }));
}

/// A stream whose spent ids are forgotten only waits for one more echo, as after a failover.
void SpentIdBudget::charge(StreamProgress& stream, bool has_lane) {
  const bool is_sending = has_lane && stream.outgoing != 0;
  if (kept + stream.spent_ids.size() > kIdsMax && !is_sending) stream.spent_ids.clear();
  kept += stream.spent_ids.size();
  if (kept + stream.echoes.range_count() > kIdsMax && !is_sending) stream.echoes.outcomes.clear();
  kept += stream.echoes.range_count();
}

/// Streams take a quarter of the connections that the limit of a virtual host leaves.
bool StreamMover::has_free_connection(const std::string& vhost) const {
  const auto room = context_.estate->free_connections.find(vhost);
  if (room == context_.estate->free_connections.end()) return true;
  const auto used =
      std::distance(lanes_.lower_bound({vhost, ""}), lanes_.lower_bound({vhost + '\0', ""}));
  return used < std::max<std::int64_t>(1, room->second / 4);
}

void StreamMover::open_lanes() {
  constexpr std::size_t kSeenPerTick = 200, kOpenedPerTick = 12;
  // A rehearsal copies the numbers only once, so it waits for the names.
  if (context_.record.phase == Phase::rehearsing && lists_ != 0) return;
  const std::size_t most = std::min(kStreamLanesMax, lanes_.size() + kOpenedPerTick);
  auto at = streams_.upper_bound(last_opened_);
  for (std::size_t n = std::min(kSeenPerTick, streams_.size()); n > 0 && lanes_.size() < most;
       --n, ++at) {
    if (at == streams_.end()) at = streams_.begin();
    auto& [name, stream] = *at;
    const ObjectName previous = std::exchange(last_opened_, name);
    if (lanes_.contains(name) || context_.env.steady_ms() < stream.open_at) continue;
    const metadata::QueueDef* here = find_stream(context_.env.catalogue(), name);
    if (const metadata::QueueUid uid = here != nullptr ? here->uid : 0; uid != stream.progress.uid)
      stream.progress = {.uid = uid, .revealed = std::move(stream.progress.revealed)};
    if (here == nullptr || stream.progress.has_ended) continue;
    if (!has_free_connection(name.vhost)) {
      // The stream keeps its place, and the others give up their lanes in turn.
      limited_until_ = context_.env.steady_ms() + kStreamRestMs;
      last_opened_ = previous;
      return;
    }
    lanes_.try_emplace(name, context_, name, stream.progress);
  }
}

void StreamMover::retry() {
  for (auto& [name, stream] : streams_) {
    stream.open_at = stream.progress.list_at = 0;
    stream.progress.has_ended = false;
  }
}

void StreamMover::report(Report& report) const {
  if (followed_ != context_.estate->asked_at) ++report.unchecked;
  const bool returns = context_.record.phase == Phase::returning;
  const std::size_t rows = report.row_count;
  report.busy += lanes_.size();
  for (const auto& [name, stream] : streams_)
    if (stream.is_on_old)
      report_stream(name, stream, report);
    else if (returns && stream.progress.uid >= context_.record.first_uid &&
             context_.estate->vhosts.contains(name.vhost))
      report.left_behind.add(describe("stream", name) + " does not exist on the old broker");
  if (report.row_count != rows && (!returns || !context_.old.offers("stream")))
    add_unrevealed(*context_.estate, context_.record.source, report.left_behind);
}

void StreamMover::report_stream(const ObjectName& name, const Stream& stream,
                                Report& report) const {
  const StreamProgress& progress = stream.progress;
  const bool returns = context_.record.phase == Phase::returning;
  if (progress.uid == 0 && returns) return;
  const auto about = [&name](std::string_view text) {
    return fmt::format("{} {}", describe("stream", name), text);
  };
  const auto caution = [&](std::string_view text) {
    report.warnings.add(about(text));
    report.left_behind.add(about(text));
  };
  Counts counts = progress.counts;
  const std::uint64_t read = counts.moved + counts.returned;
  const bool is_behind = progress.is_behind || progress.uid == 0;
  if (returns)
    counts.left = progress.outgoing;
  else if (is_behind)
    counts.left = std::max(stream.old_messages, read + 1) - read;
  const char* state = progress.has_ended       ? "copied"
                      : is_behind              ? "copying"
                      : progress.outgoing != 0 ? "forwarding"
                                               : "following";
  report.add({name, "stream", state, progress.error, counts});

  if (progress.uid == 0)
    report.obstacles.add(about("does not exist as a stream in this cluster"));
  else if (!progress.error.empty())
    report.obstacles.add(about("cannot move: " + progress.error));
  else if (counts.left != 0)
    report.obstacles.add(about(fmt::format("has about {} messages left", counts.left)));
  else if (progress.checked_at < report.since && !progress.has_ended)
    ++report.unchecked;
  if (context_.record.forced && !returns &&
      (is_behind || !progress.error.empty() || progress.checked_at < 0))
    caution(
        "may lack its last messages, whose offsets then go to new ones; check its readers' "
        "offsets");
  if (progress.differs_from != 0)
    caution(
        fmt::format("has other offsets on each broker from offset {} on; stored offsets are "
                    "translated, but not those that an application keeps",
                    progress.differs_from - 1));
  if (returns && progress.differs_from == 1)
    caution("keeps only here any messages that the old stream had and has lost");
  if (const auto limit = stricter_retention(context_, name))
    caution(fmt::format("has {} only {}, so that copy keeps fewer messages", limit->setting,
                        place_of(returns ? Side::old : Side::here)));
  if (progress.was_shortened)
    caution(
        "seems to have been replaced or shortened on the old broker; new messages at offsets that "
        "were copied before do not move");
  if (progress.has_too_many_names)
    caution(
        fmt::format("has more than {} names of readers or of publishers, and the numbers of the "
                    "others do not move",
                    broker::FollowState::kNamesMax));
}

}  // namespace warren::migration
