#include "node/queues/queue/queue_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/plumbing/hashes.h"
#include "node/message/added_headers.h"
#include "node/message/conversion.h"
#include "node/message/copy_record.h"
#include "node/message/delivery_mark.h"
#include "node/queues/queue/backlog/backlog_logger.h"
#include "node/queues/queue/keys/message_groups.h"
#include "node/queues/queue/once/outbox.h"
#include "node/queues/queue/publishing/run_splitter.h"
#include "node/queues/queue/returns/blame.h"
#include "node/queues/queue/returns/suspect_trials.h"

namespace warren::broker {
namespace {

/// The time that the consumer has chosen for the next delivery.
std::optional<Millis> chosen_delivery_time(std::string_view headers) {
  if (headers.find(kDeliveryTimeHeader) == std::string_view::npos) return std::nullopt;
  const auto table = FieldTable::decode(headers);
  const FieldValue* const value = table ? table->find(kDeliveryTimeHeader) : nullptr;
  return value == nullptr ? std::nullopt : value->as_int();
}

bool is_end_of_channel(Settle how) {
  return how == Settle::interrupted || how == Settle::abandoned;
}

bool applies_to(const RetryWait& retry, bool failed) {
  return retry.type == RetryWait::Type::all || (retry.type == RetryWait::Type::failed) == failed;
}

Millis next_delivery_time(const QueueState& state, bool failed, std::uint32_t failures,
                          std::string_view headers) {
  const QueueSettings& settings = *state.settings;
  const Millis now = state.host.wall_ms();
  if (const auto chosen = state.ranked ? chosen_delivery_time(headers) : std::nullopt;
      chosen && !settings.inert)
    return *chosen <= now ? 0 : std::min(*chosen, codec::Returns::kDead - 1);
  if (!settings.retry || !applies_to(*settings.retry, failed)) return 0;
  return now + settings.retry->after(std::max(failures, 1U));
}

/// Each delivery of one stored message has the same mark, so a window still recognises the
/// repetition of a worker that has failed between its publish and its acknowledgement. The time of
/// arrival tells apart the messages of a queue that has given a position twice.
std::string encoded_mark(metadata::QueueUid queue, const Delivery& delivery) {
  FieldTable header;
  set_delivery_mark(header, split_mix(split_mix(split_mix(queue) + delivery.position) +
                                      delivery.message.timestamp_ms()));
  return header.encode();
}

}  // namespace

CountedDelivery::CountedDelivery(const Delivery& plain, QueueState& state, Use use)
    : Delivery(plain) {
  constexpr WorkUnits kCopyCost = 1'000, kCopiedBytesPerUnit = 4;
  codec::Returns returns = state.ledger.failures(position);
  if (state.marks_deliveries() && use != Use::listing &&
      may_have_message_id(message.props(), native_of(message)))
    returns.headers += encoded_mark(state.queue.def().uid, plain);
  const auto counts = ReturnCounts::decode(returns.count);
  delivery_count = counts.returns;
  failed_count = counts.failed;
  const bool is_letter = use == Use::dead_letter;
  copy_ = with_added_headers(message, returns.headers, is_letter ? counts.failed : 0, is_letter);
  if (!copy_) return;
  const bool has_body = !is_letter || !is_large_body(message.body_size());
  state.pay(kCopyCost + (has_body ? std::ssize(copy_->bytes()) / kCopiedBytesPerUnit : 0));
  message = MessageView(copy_->data());
  block = &copy_;
}

QueueState::QueueState(const metadata::QueueDef& def, const KeptSettings& kept_settings,
                       QueueHost& queue_host, Ledger& queue_ledger, QueueEndpoint& endpoint,
                       UnreadyMessages& unready_messages)
    : settings(kept_settings),
      host(queue_host),
      ledger(queue_ledger),
      queue(endpoint),
      unready(unready_messages),
      quorum(def.type == metadata::QueueType::quorum),
      weighted(PriorityLevels::of(def, settings->max_priority).weighted),
      ranked(PriorityLevels::of(def, settings->max_priority).ranked),
      tells_failures(def.level >= metadata::CompatLevel::v4_3),
      auto_delete(def.auto_delete),
      all_kept(quorum || ledger.is_copy()),
      top_level(PriorityLevels::of(def, settings->max_priority).top),
      ready(empty_index()),
      cursors(1) {}

QueueState::~QueueState() = default;

ReadyIndex QueueState::empty_index() const {
  using Order = ReadyIndex::Order;
  const Order order = weighted ? Order::weighted : Order::plain;
  return {top_level + 1U, quorum && !groups, ranked ? Order::strict : order};
}

void QueueState::note_settlement(Position p, Settle how, std::string_view headers) {
  const bool failed = how == Settle::failed || how == Settle::failed_reject ||
                      (tells_failures && is_end_of_channel(how));
  if (!(quorum || (tells_failures && counts_returns())) || (!failed && headers.empty())) return;
  const codec::Returns before = ledger.failures(p);
  auto counts = ReturnCounts::decode(before.count);
  counts.failed += failed ? 1 : 0;
  ledger.set_failures(
      p, {counts.encode(), 0, headers.empty() ? "" : merge_added_headers(before.headers, headers)});
}

QueueState::ReturnVerdict QueueState::count_return(Position p, Settle how,
                                                   std::string_view headers) {
  if (how == Settle::unseen || !counts_returns()) return {};
  const codec::Returns before = ledger.failures(p);
  ReturnCounts counts = ReturnCounts::decode(before.count);
  ++counts.returns;
  const bool failed = !tells_failures || how == Settle::failed || is_end_of_channel(how);
  const std::uint32_t failures = tells_failures ? counts.failed : counts.returns;
  const std::int64_t limit = settings->delivery_limit.value_or(-1);
  const bool is_excused = failed && (how == Settle::recalled || is_end_of_channel(how)) &&
                          host.has_fair_delivery_limit();
  auto blame = Blame::decode(before.blame);
  if (!blame && is_excused && limit >= 0) blame = Blame{failures - 1};
  if (blame && failed && !is_excused) ++blame->failures;
  if (blame && how == Settle::abandoned) ++blame->suspicions;
  if (failed && !is_excused && limit >= 0 && (blame ? blame->failures : failures) > limit) {
    if (!settings->dead_letter_exchange) {
      history().given_up_ms = host.wall_ms();
      host.note_given_up(queue.def());
    }
    return {true, 0};
  }
  const Millis until = next_delivery_time(*this, failed, failures, headers);
  ledger.set_failures(
      p, {.count = counts.encode(), .until = until, .blame = blame ? blame->encode() : 0});
  return {false, until};
}

void QueueState::log_place_at_back(Position p) {
  if (logs_marks())
    ledger.set_failures(p, {.count = ledger.failures(p).count, .before = ledger.next()});
}

Outbox& QueueState::outbox() {
  if (!kept_outbox) kept_outbox = std::make_unique<Outbox>(*this);
  return *kept_outbox;
}

void QueueState::log_had_consumer() {
  if (ledger.marks().latest().had_consumer || settings->inert || !logs_marks()) return;
  DeliveryMarks marks = ledger.marks().latest();
  marks.had_consumer = true;
  ledger.replace_marks(marks);
}

/// The record precedes all later messages in the log, so it is stored before they are confirmed.
void QueueState::forget_consumer() {
  had_consumer = false;
  if (ledger.failed() || !logs_marks()) return;
  DeliveryMarks marks = ledger.marks().latest();
  marks.had_consumer = false;
  marks.was_kept |= host.has_lasting_transfers();
  if (marks != ledger.marks().latest()) ledger.replace_marks(marks);
}

bool QueueState::accepts_former_consumers() const {
  const DeliveryMarks& marks = ledger.marks().latest();
  return !auto_delete || !logs_marks() || marks.had_consumer ||
         (!marks.was_kept && !settings->dead_letter_exchange);
}

LogIndex QueueState::add_run(PublishBatch& batch, std::span<const RecordRef> records,
                             std::uint64_t deliverable, bool last,
                             const codec::RecordAnnex* annex) {
  // A queue that has just become a quorum queue logs the priorities as its next term reads them.
  const bool logs_ranks = ranked || (quorum && tells_failures && top_level == 0);
  const Scan scan = scan_records(*batch.block, records, logs_ranks);
  const Position first = ledger.next();
  const std::size_t living = records.size() - (annex == nullptr ? 0 : annex->marks.size());
  if (ledger.runs().empty() && living != 0)
    history().oldest =
        OldestMessage::of(first, MessageView(batch.block->data() + records.front().offset));
  std::vector<std::uint8_t> levels;
  if (top_level == 0 || !scan.priority) {
    if (living != 0) ready.push(level_of(0), first, first + living);
  } else {
    bool mixed = false;
    levels.reserve(records.size());
    for (std::size_t i = 0; i < records.size(); ++i) {
      const MessageView m(batch.block->data() + records[i].offset);
      levels.push_back(kept_priority(m));
      mixed |= levels.back() != levels.front();
      if (i < living) ready.push(level_of(levels.back()), first + i, first + i + 1);
    }
    if (!mixed) levels.resize(levels.front() == 0 ? 0 : 1);
  }
  ready_bytes += scan.bodies.bytes;
  const std::string keys =
      groups && RunSplitter(batch, ledger.skips_transient(batch)).logs_any(records)
          ? keys_to_store(*this, *batch.block, records)
          : std::string();
  const LogIndex at = ledger.append(batch, records, scan, std::move(levels), deliverable,
                                    last ? batch.origin : Origin{}, {}, keys, annex);
  if (at != 0) {
    const Tally& kept = all_kept ? scan.bodies : scan.persistent;
    persistent.add(kept.count, kept.bytes);
  }
  return at;
}

}  // namespace warren::broker
