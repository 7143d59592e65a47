#include "node/migration/streams/stream_merge.h"

#include <algorithm>
#include <utility>

#include "node/queues/stream/entry_pack.h"

namespace warren::migration {

using broker::FollowStep;

namespace {

Publication publication_of(const Outgoing& message, const std::string& reference,
                           std::uint64_t id) {
  return {reference, id, message.entry.empty() ? message.record : message.entry,
          message.filter_value};
}

bool has_id(const NamedNumbers& last_ids, const std::string& reference, std::uint64_t id) {
  const auto last = last_ids.find(reference);
  return last != last_ids.end() && id <= last->second;
}

}  // namespace

StreamMerge::StreamMerge(std::string stream, std::string reference, StreamDialect dialect,
                         NamedNumbers& spent_ids, EchoNotes& echoes)
    : name_(std::move(stream)),
      reference_(std::move(reference)),
      second_reference_(reference_ + ".again"),
      dialect_(dialect),
      spent_ids_(spent_ids),
      early_(echoes) {}

void StreamMerge::on_answer(broker::FollowAnswer answer) {
  stream_ = std::move(answer);
  request_ = {stream_.state.version};
  early_.note_stored(stream_.state);
  if (!std::exchange(has_asked_, false) || !stream_.state.follows) return;
  outgoing_ = outgoing_of(stream_, name_, dialect_);
  stream_.outgoing.clear();
  early_.restore(stream_.state, outgoing_);
  // Retention or a repair has removed these messages here.
  const auto [first, end] = stream_.first_outgoing();
  const std::uint64_t missing =
      outgoing_.empty() ? end - first : outgoing_.front().number - stream_.state.first_outgoing;
  if (missing != 0) add_step({FollowStep::Kind::copy, missing});
  settle_early_echoes();
}

broker::FollowRequest StreamMerge::take_request(bool sends) {
  request_.wants_outgoing = has_asked_ = sends && outgoing_.empty();
  early_.note_request(stream_.state);
  return std::exchange(request_, {});
}

void StreamMerge::add_step(FollowStep step, std::string records) {
  stream_.state.apply(step);
  if (!records.empty()) stream_.next = step.here_first + step.count;
  request_.changes.push_back({std::move(step), std::move(records)});
}

void StreamMerge::add_references(NamedNumbers& publishers) const {
  if (!outgoing_.empty()) publishers[second_reference_];
  for (const Outgoing& message : outgoing_)
    publishers[message.reference.empty() ? reference_ : message.reference];
}

void StreamMerge::note_ids(const NamedNumbers& publishers) {
  ids_ = publishers;
  // The ids of a stream that was replaced or shortened can be used again.
  for (auto& [reference, spent] : spent_ids_)
    if (const auto last = ids_.find(reference); last != ids_.end())
      spent = std::min(spent, last->second);
}

/// A named publisher's messages keep its name and ids, since nothing else sets an id on RabbitMQ.
Publication StreamMerge::first_publication(const Outgoing& message) const {
  return message.reference.empty() ? publication_of(message, reference_, message.number)
                                   : publication_of(message, message.reference, message.id);
}

bool StreamMerge::has_spent_id(const Outgoing& message) const {
  const Publication first = first_publication(message);
  return has_id(spent_ids_, first.reference, first.id);
}

bool StreamMerge::is_sent(const Outgoing& message) const {
  const Publication first = first_publication(message);
  return (has_id(ids_, first.reference, first.id) && !has_spent_id(message)) ||
         has_id(ids_, second_reference_, message.number);
}

bool StreamMerge::is_echo(std::string_view data) const {
  if (!awaits_echo()) return false;
  const Outgoing& first = outgoing_.front();
  if (dialect_ != StreamDialect::amqp) return data == first.entry;
  const broker::MessageView got(data.data()), sent(first.record.data());
  return got.body() == sent.body() && got.routing_key() == sent.routing_key();
}

const Outgoing* StreamMerge::find_early_echo(std::string_view data) {
  if (!awaits_echo()) return nullptr;
  return early_.find(outgoing_, data, [this](const Outgoing& message) { return is_sent(message); });
}

/// Outgoing messages are settled in order, so an early echo settles its message only now.
void StreamMerge::settle_early_echoes() {
  FollowStep step{FollowStep::Kind::copy};
  for (; !outgoing_.empty() && early_.has(outgoing_.front()); outgoing_.pop_front()) {
    step.number += outgoing_.front().count;
    early_.forget(outgoing_.front());
  }
  if (step.number != 0) add_step(step);
}

bool StreamMerge::contradicts(const OldChunk& chunk) const {
  const broker::FollowState& state = stream_.state;
  return dialect_ != StreamDialect::amqp && chunk.first < state.old_next &&
         (chunk.first + chunk.count < state.old_next || chunk.ms != state.old_ms);
}

void StreamMerge::add_chunk(const OldChunk& chunk) {
  // After a rewind, only the times tell which chunks are new.
  if (stream_.state.old_next == 1 && chunk.ms <= stream_.state.old_ms) return;
  Run run;
  FollowStep place{.count = 1, .old_first = chunk.first, .ms = chunk.ms};
  for (std::string_view rest = chunk.data; !rest.empty(); place.old_first += place.count) {
    const char* const first = rest.data();
    if (dialect_ == StreamDialect::amqp)
      rest.remove_prefix(broker::MessageView(first).record_size());
    else
      place.count = broker::take_entry(rest)->records;
    if (place.old_first >= stream_.state.old_next) add_message(run, {first, rest.data()}, place);
  }
  end_run(run);
}

/// An echo is replaced by its original record, which the conversions have not touched.
void StreamMerge::add_message(Run& run, std::string_view data, const FollowStep& place) {
  constexpr std::size_t kRunBytesMax = 1 << 20;
  Run::Kind kind = dialect_ == StreamDialect::amqp ? Run::Kind::records : Run::Kind::entries;
  const bool settles = is_echo(data);
  const Outgoing* original = settles ? &outgoing_.front() : find_early_echo(data);
  const bool is_early = original != nullptr && !settles;
  if (original != nullptr && !stream_.state.own.empty()) {
    kind = Run::Kind::own;
    data = {};
  } else if (original != nullptr && !original->record.empty()) {
    kind = Run::Kind::records;
    data = original->record;
  }
  if (kind != run.kind || settles != (run.step.number != 0) || is_early ||
      run.data.size() + data.size() > kRunBytesMax || run.entries == broker::kPackEntriesMax)
    end_run(run);
  if (run.entries == 0) run = {kind, {.old_first = place.old_first, .ms = place.ms}};
  ++run.entries;
  run.step.count += place.count;
  run.data.append(data);
  if (is_early) {
    run.passed = original->number - stream_.state.first_outgoing;
    return end_run(run);
  }
  if (!settles) return;
  run.step.number += original->count;
  outgoing_.pop_front();
  if (outgoing_.empty() || !early_.has(outgoing_.front())) return;
  end_run(run);
  settle_early_echoes();
}

void StreamMerge::end_run(Run& run) {
  if (run.entries == 0) return;
  FollowStep& step = run.step;
  step.here_first = run.kind == Run::Kind::own ? stream_.state.own.front().first + run.passed
                                               : std::max(stream_.next, step.old_first);
  if (run.kind == Run::Kind::entries)
    run.data =
        broker::make_unlisted_pack(run.data, run.entries, static_cast<std::uint32_t>(step.count),
                                   static_cast<Millis>(step.ms))
            ->bytes();
  add_step(std::move(step), std::move(run.data));
  run = {};
}

/// An id of the second reference makes all earlier messages look sent, so it never follows a
/// client's id in one batch. The old stream drops that message if the client has just used the id.
std::vector<Publication> StreamMerge::make_batch(bool only_spent) {
  std::vector<Publication> publications;
  FollowStep step{FollowStep::Kind::offer};
  bool has_client_id = false;
  for (const Outgoing& message : outgoing_) {
    if (early_.has(message)) continue;
    const bool is_spent = has_spent_id(message);
    if (is_sent(message) || (is_spent ? has_client_id : only_spent)) break;
    has_client_id |= !is_spent && !message.reference.empty();
    publications.push_back(is_spent ? publication_of(message, second_reference_, message.number)
                                    : first_publication(message));
    if (has_client_id) early_.note_batch(message);
    if (dialect_ == StreamDialect::amqp) step.number = message.number + message.count;
    if (is_spent ||
        (dialect_ == StreamDialect::amqp && message.number < stream_.state.offered_below))
      step.count += message.count;
  }
  if (step.number != 0 || step.count != 0) add_step(step);
  return publications;
}

/// The message becomes part of the stream without a position in the old one.
void StreamMerge::keep_without_echo(const Outgoing& message) {
  // Its echo may have been copied as another publisher's message.
  add_step({.kind = FollowStep::Kind::offer, .count = message.count});
  FollowStep step{FollowStep::Kind::copy, message.count};
  if (!stream_.state.own.empty()) return add_step(step);
  std::string records = message.record;
  if (std::string_view entry = message.entry; records.empty())
    records =
        broker::make_unlisted_pack(message.entry, 1, broker::take_entry(entry)->records, message.ms)
            ->bytes();
  step.count = broker::MessageView(records.data()).positions();
  step.here_first = stream_.next;
  step.ms = static_cast<std::uint64_t>(message.ms);
  add_step(step, std::move(records));
}

/// A publisher may have used the same ids on both brokers. If the second echo is missing too, the
/// old stream has dropped it or was replaced, and a third attempt would not help.
std::vector<Publication> StreamMerge::offer_again() {
  while (!outgoing_.empty() && has_id(ids_, second_reference_, outgoing_.front().number)) {
    keep_without_echo(outgoing_.front());
    outgoing_.pop_front();
    settle_early_echoes();
  }
  // A publisher whose spent ids are forgotten only waits for one more echo.
  if (spent_ids_.size() > broker::FollowState::kNamesMax) spent_ids_.clear();
  for (const auto& [reference, id] : ids_) spent_ids_[reference] = id;
  return make_batch(true);
}

}  // namespace warren::migration
