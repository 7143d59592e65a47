#include "node/queues/queue/accounting/queue_watch.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/metadata/session_queues.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

namespace {

void name_consumer(const Consumer* consumer, StallEvidence& evidence) {
  if (consumer == nullptr) return;
  evidence.consumer_tag = consumer->spec.tag;
  evidence.channel_name = consumer->spec.channel_name;
  evidence.user = consumer->spec.user;
}

/// A client that holds messages may be working on a long job, so it gets more time by default.
bool has_hung(const Holder* holder, const QueueSettings& settings, Millis now) {
  constexpr Millis kLongestJobMs = 600'000;
  return holder != nullptr &&
         now - holder->idle_since >= settings.stuck_after_ms.value_or(kLongestJobMs);
}

/// A leader keeps emptied runs until their removal is committed, so a few are passed over.
const Run* first_live_run(const RunTable& runs) {
  constexpr std::uint64_t kRunsMax = 256;
  for (std::uint64_t id = runs.front_id(); id < std::min(runs.end_id(), runs.front_id() + kRunsMax);
       ++id)
    if (runs.at(id).live != 0) return &runs.at(id);
  return nullptr;
}

}  // namespace

QueueWatch::QueueWatch(Dispatcher& dispatcher)
    : dispatcher_(dispatcher),
      state_(dispatcher.state()),
      history_(state_.kept_history.get()),
      now_(state_.host.steady_ms()),
      patience_ms_(state_.settings->stuck_after_ms.value_or(kDefaultStuckAfterMs)) {}

void QueueWatch::report(QueueStats& stats) const {
  if (history_ != nullptr) {
    const QueueCounters& counters = stats.counters = history_->counters;
    MessageAccount& account = stats.account = history_->account;
    account.received += counters.publish;
    account.removed += history_->operator_acks;
    account.acknowledged =
        counters.ack - history_->operator_acks + counters.deliver_no_ack + counters.get_no_ack;
    stats.given_up_ms = history_->given_up_ms;
    const Position oldest = oldest_position();
    note_oldest(oldest);
    note_progress();
    stats.progress = judge(oldest, stats.stall);
  }
  stats.account.since_ms = state_.served_since;
}

bool QueueWatch::review(ReviewReads& reads) {
  if (history_ == nullptr || state_.settings->delays) return false;
  const Position oldest = oldest_position();
  if (!note_oldest(oldest)) read_oldest(oldest, reads);
  note_progress();
  if (ReturnedMessage& returned = history_->returned;
      returned.position != 0 && !is_live(returned.position))
    returned = {};
  StallEvidence evidence;
  const QueueProgress progress = judge(oldest, evidence);
  return std::exchange(history_->reported, progress) != progress;
}

// ---- the oldest message -------------------------------------------------------------------------

Position QueueWatch::oldest_position() const {
  constexpr Position kNone = ~Position{0};
  const auto first_ready = state_.ready.empty() ? std::nullopt : state_.ready.next_from(0);
  using enum MessageState;
  Position oldest =
      std::min(first_ready ? first_ready->first : kNone, state_.unready.lowest<withheld, held>());
  // The other places have no index by position. The messages of a run have arrived together.
  if (state_.unready.count<retrying, dying, returning>() != 0)
    if (const Run* run = first_live_run(state_.ledger.runs());
        run != nullptr && run->end() <= oldest)
      oldest = run->first;
  return oldest == kNone ? 0 : oldest;
}

bool QueueWatch::note_oldest(Position p) const {
  if (p == 0) history_->oldest = {};
  if (p == history_->oldest.position) return true;
  RunTable& runs = state_.ledger.runs();
  const std::uint64_t id = runs.find(p, runs.front_id());
  if (!runs.valid(id) || !runs.at(id).contains(p) || !runs.at(id).block) return false;
  Run& run = runs.at(id);
  const std::uint32_t offset = offset_of(run, static_cast<std::uint32_t>(p - run.first));
  history_->oldest = OldestMessage::of(p, MessageView(run.block->data() + offset));
  constexpr Millis kBetweenReadsMs = 2'000;
  history_->read_due_ms = now_ + kBetweenReadsMs;
  return true;
}

void QueueWatch::read_oldest(Position p, ReviewReads& reads) {
  const RunTable& runs = state_.ledger.runs();
  const std::uint64_t id = runs.find(p, runs.front_id());
  if (now_ < history_->read_due_ms || state_.ledger.failed() || runs.at(id).reading != 0 ||
      !reads.take(runs.at(id).bytes))
    return;
  history_->reading = p;
  state_.ledger.pager().request(id);
}

void QueueWatch::on_read() {
  if (history_ == nullptr || history_->reading == 0 || !note_oldest(history_->reading)) return;
  const Position p = std::exchange(history_->reading, 0);
  if (!state_.waits && dispatcher_.consumers().empty()) state_.ledger.cool(p);
}

// ---- the verdict --------------------------------------------------------------------------------

/// The clock also starts again when the first consumer comes or the last one leaves.
void QueueWatch::note_progress() const {
  const QueueCounters& counters = history_->counters;
  const std::uint64_t deliveries =
      counters.deliver + counters.deliver_no_ack + counters.get + counters.get_no_ack;
  const bool has_consumers = !dispatcher_.consumers().empty();
  if (deliveries != history_->deliveries || has_consumers != history_->had_consumers ||
      state_.ready.empty() || !state_.gate.is_open() || state_.settings->passive)
    history_->progress_ms = now_;
  history_->deliveries = deliveries;
  history_->had_consumers = has_consumers;
}

QueueProgress QueueWatch::judge(Position oldest, StallEvidence& evidence) const {
  if (oldest == 0) return {};
  QueueProgress progress{history_->oldest.arrived_ms, Stall::none, parking(),
                         state_.gate.reached_limit(dispatcher_.consumers())};
  if (progress.parking == Parking::none && progress.oldest_arrived_ms != 0 &&
      !state_.ledger.failed())
    progress.stall = find_stall(progress.age_ms(state_.host.wall_ms()), evidence);
  return progress;
}

Parking QueueWatch::parking() const {
  const QueueSettings& settings = *state_.settings;
  if (settings.passive || settings.inert) return Parking::copy;
  if (patience_ms_ == 0) return Parking::policy;
  if (!dispatcher_.consumers().empty()) return Parking::none;
  if (metadata::is_session_queue_name(state_.queue.def().name)) return Parking::offline_session;
  // A client that polls with basic.get is no consumer, but it can hang like one.
  if (has_hung(longest_idle_holder(), settings, now_)) return Parking::none;
  // The work queue of a retry cycle also has a dead-letter exchange, and gets dead letters.
  if (settings.dead_letter_exchange && state_.had_consumer &&
      history_->account.dead_lettered[DeathReason::expired] <= history_->counters.ack)
    return Parking::none;
  if (settings.dead_letter_exchange && (settings.message_ttl_ms || state_.ledger.any_expiration()))
    return Parking::retry;
  return history_->oldest.is_dead_letter ? Parking::dead_letters : Parking::none;
}

Stall QueueWatch::find_stall(Millis age_ms, StallEvidence& evidence) const {
  if (has_looping_message()) {
    const ReturnedMessage& returned = history_->returned;
    evidence.lasted_ms = now_ - returned.first_ms;
    evidence.position = returned.position;
    evidence.count = returned.returns;
    return Stall::returned_message;
  }
  const Holder* idle = longest_idle_holder();
  if (has_hung(idle, *state_.settings, now_)) {
    evidence.lasted_ms = now_ - idle->idle_since;
    evidence.position = idle->held.lowest();
    evidence.count = idle->held.size();
    name_consumer(idle->consumer, evidence);
    return Stall::hung_consumer;
  }
  const Millis waited_ms = std::min(age_ms, now_ - history_->progress_ms);
  if (idle != nullptr || waited_ms < patience_ms_) return Stall::none;
  evidence.lasted_ms = waited_ms;
  const Consumers& consumers = dispatcher_.consumers();
  if (consumers.empty()) return Stall::no_consumer;
  // All keys wait for a retry or for a silent node, for which the consumers are not to blame.
  if (state_.groups && consumers.any_listed() && !state_.groups->schedule().has_free_offer())
    return Stall::none;
  const Consumer* active = state_.settings->single_active ? consumers.active() : nullptr;
  name_consumer(active != nullptr ? active : &consumers.oldest(), evidence);
  return Stall::idle_consumers;
}

/// The default delivery limit of a quorum queue ends a loop before it is reported.
bool QueueWatch::has_looping_message() const {
  constexpr std::uint64_t kReturnsMax = 20;
  constexpr Millis kShortestLoopMs = 5'000;
  const ReturnedMessage& returned = history_->returned;
  return returned.returns > kReturnsMax && now_ - returned.last_ms < patience_ms_ &&
         returned.last_ms - returned.first_ms >= std::min(kShortestLoopMs, patience_ms_) &&
         is_live(returned.position);
}

bool QueueWatch::is_live(Position p) const {
  std::vector<Range> found;
  dispatcher_.live_in(p, p + 1, found);
  return !found.empty();
}

const Holder* QueueWatch::longest_idle_holder() const {
  const Holder* longest = nullptr;
  for (const auto& [id, holder] : state_.unready.holders().all())
    if (!holder.held.empty() && (longest == nullptr || holder.idle_since < longest->idle_since))
      longest = &holder;
  return longest;
}

}  // namespace warren::broker
