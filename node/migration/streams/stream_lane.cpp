#include "node/migration/streams/stream_lane.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/definitions/json_values.h"
#include "node/migration/streams/amqp_stream.h"
#include "node/migration/streams/follow_call.h"
#include "node/migration/streams/protocol_stream.h"
#include "node/migration/streams/stream_plan.h"

namespace warren::migration {

using broker::FollowState;
using broker::FollowStep;

namespace {

constexpr Millis kIdleRoundMs = 200, kStreamTurnMs = 3000, kListNamesMs = 5000;
/// The old stream raises a publisher's id before its replicas have the message.
constexpr Millis kEchoWithinMs = 5000;
constexpr Millis kLastCopiedWithinMs = 3000;

std::optional<std::uint64_t> number_of(const NamedNumbers& numbers, const std::string& name) {
  const auto found = numbers.find(name);
  return found == numbers.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

/// RabbitMQ names the publisher of each AMQP channel after an Erlang process, such as <0.654.0>_x.
void StreamProgress::reveal(NamedNumbers TrackedNames::*kind, std::string_view name) {
  if (name.empty() || name.size() > broker::kMaxNameBytes || name.starts_with(kOwnPrefix) ||
      (name.starts_with('<') && name.find(">_") != std::string_view::npos))
    return;
  if ((revealed.*kind).size() <= FollowState::kNamesMax) (revealed.*kind).emplace(name, 0);
}

StreamLane::StreamLane(Context& context, ObjectName name, StreamProgress& progress)
    : context_(context),
      name_(std::move(name)),
      progress_(progress),
      dialect_(dialect_of(*context.estate, context.record.source)),
      opened_at_(context.env.steady_ms()),
      merge_(name_.name, fmt::format("{}{:x}.{:x}", kOwnPrefix, context.record.id, progress.uid),
             dialect_, progress.spent_ids, progress.echoes) {
  store();
}

bool StreamLane::tick(bool yields) {
  yields_ = yields;
  has_ended_ |= context_.stopping && progress_.outgoing == 0;
  if (!old_ || has_ended_) return !has_ended_;
  old_->tick();
  if (!old_->error().empty()) end(old_->error());
  if (!has_ended_ && !is_waiting_ && old_->is_open() && context_.env.steady_ms() >= round_at_)
    begin_round();
  return !has_ended_;
}

void StreamLane::end(const std::string& why) {
  progress_.error = why;
  has_ended_ = true;
}

bool StreamLane::has_source() const {
  const auto old = context_.estate->queues.find(name_);
  if (old != context_.estate->queues.end() && !old->second.type.empty())
    return old->second.kind == QueueKind::stream;
  // The list of queues can be incomplete while an old node starts.
  return std::ranges::any_of(array_in(context_.estate->definitions, "queues"),
                             [this](const json::value& row) {
                               return text_in(object_of(row), "name") == name_.name &&
                                      text_in(object_of(row), "vhost") == name_.vhost;
                             });
}

// ---- this cluster -------------------------------------------------------------------------------

void StreamLane::store() {
  broker::FollowRequest request = merge_.take_request(!rehearses());
  request.wants_offsets = returns();
  const std::uint64_t version = request.version + request.changes.size();
  follow_stream(context_.env, progress_.uid, request,
                lifetime_.guard([this, version](Result<broker::FollowAnswer> answer) {
                  if (!answer) return end(answer.error().text);
                  // A step of an earlier lane may have been committed late.
                  has_ended_ |= old_ && answer->state.version != version;
                  if (!has_ended_) on_stored(std::move(*answer));
                }));
}

void StreamLane::on_stored(broker::FollowAnswer answer) {
  merge_.on_answer(std::move(answer));
  const FollowState& state = merge_.stream().state;
  const bool has_begun = state.migration == context_.record.id &&
                         state.began_ms == static_cast<std::uint64_t>(context_.record.began_ms);
  progress_.counts = {0, state.copied, state.returned, state.duplicates};
  progress_.outgoing = state.own_count() + merge_.stream().waiting;
  progress_.differs_from = state.differs_from;
  // A rehearsal copies a stream once, and then leaves it to the applications.
  if (!has_source() || (rehearses() && has_begun && (round_.is_complete || !state.follows))) {
    follow_stream(context_.env, progress_.uid, {.changes = {{{FollowStep::Kind::end}}}},
                  lifetime_.guard([this](const Result<broker::FollowAnswer>& ended) {
                    progress_.has_ended = ended && !ended->state.follows;
                    end(ended ? "" : ended.error().text);
                  }));
  } else if (!has_begun || !state.follows) {
    follow_stream(context_.env, progress_.uid, begin_request(context_.record),
                  lifetime_.guard([this](const Result<broker::FollowAnswer>& begun) {
                    end(begun ? "" : begun.error().text);
                  }));
  } else if (!old_) {
    if (dialect_ == StreamDialect::amqp)
      old_ = std::make_unique<AmqpStream>(context_, name_, progress_.confirmed);
    else
      old_ = std::make_unique<ProtocolStream>(context_, name_, progress_.address);
    is_waiting_ = false;
  } else if (round_.publications.empty()) {
    end_round();
  } else {
    old_->publish(round_.publications, [this] { end_round(); });
  }
}

// ---- a round ------------------------------------------------------------------------------------

void StreamLane::end_round() {
  const Millis now = context_.env.steady_ms();
  progress_.error.clear();
  if (round_.is_complete) progress_.checked_at = round_.began_at;
  const bool is_settled = round_.is_complete && progress_.outgoing == 0;
  // The wait for the last copied chunk uses up a turn, and the next lane would only wait again.
  const bool must_stay =
      echo_missing_since_ || merge_.has_early_echoes() || reading_ == Reading::anew;
  has_ended_ |= yields_ && (is_settled || (now - opened_at_ > kStreamTurnMs && !must_stay));
  // A message whose echo is not awaited would get another offset here, and could be sent again.
  has_ended_ |= context_.stopping && round_.publications.empty() && !merge_.awaits_echo();
  is_waiting_ = false;
  if (round_.is_busy || progress_.outgoing != 0) busy_at_ = now;
  round_at_ = now - busy_at_ < kStreamTurnMs ? now : now + kIdleRoundMs;
  if (round_.is_busy && !has_ended_) begin_round();
}

void StreamLane::begin_round() {
  is_waiting_ = true;
  const Millis now = context_.env.steady_ms();
  if (dialect_ == StreamDialect::current && now >= progress_.list_at) return list_names();
  round_ = {now, now >= numbers_at_};
  if (reading_ == Reading::not_yet) {
    old_->seek(std::max<Position>(merge_.stream().state.old_next - 1, 1));
    reading_ = Reading::at_last_copied;
  }
  old_->read([this](OldChunks read) { on_read(std::move(read)); });
}

void StreamLane::list_names() {
  progress_.list_at = context_.env.steady_ms() + kListNamesMs;
  context_.old.send({HttpMethod::get, api_path({"stream", name_.vhost, name_.name, "tracking"})},
                    lifetime_.guard([this](const Result<std::string>& text) {
                      if (!text && text.error().code == Errc::unavailable) {
                        progress_.list_at = 0;
                        return end(text.error().text);
                      }
                      if (const auto list = broker::parse_json(text ? *text : "{}")) {
                        for (const auto& reader : object_in(object_of(*list), "offsets"))
                          progress_.reveal(&TrackedNames::readers, reader.key());
                        for (const auto& publisher : object_in(object_of(*list), "writers"))
                          progress_.reveal(&TrackedNames::publishers, publisher.key());
                      }
                      if (progress_.list_at != 0)
                        progress_.list_at = context_.env.steady_ms() + kListNamesMs;
                      begin_round();
                    }));
}

/// RabbitMQ confirms without fsync, so a power failure can shorten a stream. It can also be deleted
/// and declared again. A lane therefore begins with the last chunk that was copied.
bool StreamLane::must_read_anew(const OldChunks& read) {
  const bool is_first = std::exchange(reading_, Reading::onwards) == Reading::at_last_copied;
  const Position old_next = merge_.stream().state.old_next;
  // Unless retention has removed that chunk, a stored offset may have taken its place.
  if (read.chunks.empty() || read.chunks.front().first >= old_next)
    return is_first && dialect_ != StreamDialect::amqp && old_next > 1;
  if (!merge_.contradicts(read.chunks.front())) return false;
  merge_.add_step({FollowStep::Kind::rewind});
  return true;
}

/// AMQP shows no times, so the new messages of a shortened stream cannot be told from copied ones.
void StreamLane::check_length(const OldChunks& read) {
  const Position old_next = merge_.stream().state.old_next;
  has_reached_copy_ |=
      old_next == 1 ||
      (!read.chunks.empty() && read.chunks.back().first + read.chunks.back().count >= old_next);
  progress_.was_shortened |= read.reaches_end && !has_reached_copy_;
}

void StreamLane::on_read(OldChunks read) {
  if (dialect_ == StreamDialect::amqp) check_length(read);
  // After a fault, the old broker may be late with the last chunk that was copied. A new lane
  // waits for that chunk before it concludes that the stream was shortened. The wait begins with
  // the first answer, which an outage of the old broker may have delayed.
  const Millis now = context_.env.steady_ms();
  if (!first_read_at_) first_read_at_ = now;
  if (dialect_ != StreamDialect::amqp && reading_ == Reading::at_last_copied &&
      read.chunks.empty() && merge_.stream().state.old_next > 1 &&
      now - *first_read_at_ < kLastCopiedWithinMs) {
    is_waiting_ = false;
    round_at_ = now + kIdleRoundMs;
    return;
  }
  if (must_read_anew(read)) {
    old_->seek(1);
    reading_ = Reading::anew;
    return store();
  }
  if (dialect_ == StreamDialect::amqp) round_.has_numbers = true;
  TrackedNames names =
      round_.has_numbers && dialect_ != StreamDialect::amqp ? client_names() : TrackedNames();
  if (round_.has_numbers)
    numbers_at_ =
        round_.began_at + 2 * static_cast<Millis>(names.readers.size() + names.publishers.size());
  merge_.add_references(names.publishers);
  if (names.readers.empty() && names.publishers.empty()) return merge(read, names);
  old_->query(std::move(names), [this, read = std::move(read)](const TrackedNames& numbers) {
    merge(read, numbers);
  });
}

TrackedNames StreamLane::client_names() const {
  const broker::FollowAnswer& stream = merge_.stream();
  TrackedNames names = progress_.revealed;
  names.readers.insert(stream.offsets.begin(), stream.offsets.end());
  names.readers.insert(stream.state.readers.begin(), stream.state.readers.end());
  names.publishers.insert(stream.state.publishers.begin(), stream.state.publishers.end());
  for (const std::string& name : texts_in(context_.record.options, kStreamNamesOption))
    names.readers[name] = names.publishers[name] = 0;
  return names;
}

void StreamLane::merge(const OldChunks& read, const TrackedNames& numbers) {
  const FollowState& state = merge_.stream().state;
  const std::uint64_t copied = state.copied, settled = state.first_outgoing;
  merge_.note_ids(numbers.publishers);
  for (const OldChunk& chunk : read.chunks) merge_.add_chunk(chunk);
  // The echo of the last message that was sent proves as much as the end of the stream.
  const bool is_at_end =
      read.reaches_end || (state.first_outgoing != settled && !merge_.awaits_echo() &&
                           state.copied == copied && dialect_ == StreamDialect::amqp);
  if (is_at_end || state.copied != copied) progress_.is_behind = !is_at_end;
  // AMQP never shows the end of a busy stream, and a return needs only the echoes.
  const bool needs_end = !returns() || dialect_ != StreamDialect::amqp;
  round_.is_complete = (is_at_end || !needs_end) && round_.has_numbers;
  if (round_.has_numbers) take_numbers(numbers);
  if (round_.has_numbers && returns()) return_offsets(numbers.readers);

  if (!merge_.awaits_echo() || state.first_outgoing != settled)
    echo_missing_since_.reset();
  else if (read.reaches_end && !echo_missing_since_)
    echo_missing_since_ = round_.began_at;
  const bool is_overdue = read.reaches_end && echo_missing_since_ &&
                          round_.began_at - *echo_missing_since_ > kEchoWithinMs;
  if (is_overdue) echo_missing_since_.reset();
  if (is_overdue)
    round_.publications = merge_.offer_again();
  else if (!context_.stopping)
    round_.publications = merge_.offer();
  round_.is_busy = !read.chunks.empty() || !round_.publications.empty();
  store();
}

// ---- stored offsets and publishing ids ----------------------------------------------------------

/// A name is stored even without a number, because the old broker may not show it again.
void StreamLane::take_numbers(const TrackedNames& numbers) {
  const FollowState& state = merge_.stream().state;
  const auto take = [&](FollowStep::Kind kind, const std::string& name, std::uint64_t number) {
    const bool is_reader = kind == FollowStep::Kind::reader;
    const NamedNumbers& stored = is_reader ? state.readers : state.publishers;
    NamedNumbers& revealed = is_reader ? progress_.revealed.readers : progress_.revealed.publishers;
    const auto before = number_of(stored, name);
    if (before) revealed.erase(name);
    if (before == number || (number == 0 && !revealed.contains(name))) return;
    if (before || stored.size() < FollowState::kNamesMax)
      merge_.add_step({.kind = kind, .number = number, .name = name});
    else
      progress_.has_too_many_names = true;
  };
  if (!returns())
    for (const auto& [name, number] : numbers.readers) {
      const auto offset = number == 0 ? std::nullopt : state.offset_here(number - 1);
      take(FollowStep::Kind::reader, name, offset ? *offset + 1 : 0);
    }
  for (const auto& [name, number] : numbers.publishers)
    if (!name.starts_with(kOwnPrefix)) take(FollowStep::Kind::publisher, name, number);
}

void StreamLane::return_offsets(const NamedNumbers& on_old) {
  const broker::FollowAnswer& stream = merge_.stream();
  for (const auto& [name, offset] : stream.offsets) {
    const auto translated = stream.state.offset_on_old(offset);
    const auto stored = number_of(on_old, name);
    if (!translated || !stored || *translated < *stored ||
        number_of(stream.state.readers, name) == offset + 1)
      continue;
    old_->store_offset(name, *translated);
    round_.is_complete = false;
  }
}

}  // namespace warren::migration
