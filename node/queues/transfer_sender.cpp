#include "node/queues/transfer_sender.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/metadata/remainder.h"
#include "node/queues/letter_run.h"
#include "node/queues/queue/delays/stored_route.h"
#include "node/queues/queue/once/link_source.h"
#include "node/queues/queue/queue.h"
#include "node/queues/queues.h"

namespace warren::broker {
namespace {

constexpr Millis kTellAgain = 60'000;
constexpr WorkUnits kLetterCost = 2'500, kLetterTargetCost = 200, kLetterBatchCost = 1'000;
constexpr WorkUnits kLetterAnswerCost = 250, kLetterBytesPerUnit = 2;

bool outlives_its_node(const metadata::QueueDef& def) {
  return def.moves() || def.outlasts_clients();
}

bool was_refused_for(const PublishBatch& batch, RefusalReason reason) {
  return std::ranges::count(batch.refusals, reason, &Refusal::reason) != 0;
}

/// The number of the part's messages from the first refused one on.
std::uint32_t records_from_refusal(const LetterRun::Part& part) {
  const auto first = std::ranges::lower_bound(part.records, std::ranges::min(part.batch->rejected),
                                              {}, &RecordRef::number);
  return static_cast<std::uint32_t>(part.records.end() - first);
}

RestoreMark restore_mark_in(const Departure& way) {
  return way.block ? MessageView(way.block->data()).restore_mark() : 0;
}

/// Removes the targets that an earlier attempt has reached. Returns true if there was such an
/// attempt.
bool leave_out_reached(const Outbox::LetterRoutes& routes, Position position, Departure& way) {
  const std::vector<std::uint64_t> reached = routes.reached.targets_of(position);
  std::erase_if(way.targets, [&](const auto& target) {
    return !reached.empty() && std::ranges::binary_search(reached, line_of(target->def(), way));
  });
  return !reached.empty();
}

void note_held(Outbox::LetterRoutes& routes, Position position, const Departure& way) {
  for (const auto& target : way.targets)
    if (std::ranges::binary_search(way.held, target->def().uid))
      routes.awaited.add(position, target->def().uid);
}

/// The bindings may have changed since the last attempt.
void forget_unrouted(Outbox::LetterRoutes& routes, Position position, const Departure& way) {
  const std::vector<std::uint64_t> awaited = routes.awaited.targets_of(position);
  if (awaited.empty()) return;
  std::vector<metadata::QueueUid> routed;
  routed.reserve(way.targets.size());
  for (const auto& target : way.targets) routed.push_back(target->def().uid);
  std::ranges::sort(routed);
  for (const metadata::QueueUid uid : awaited)
    if (!std::ranges::binary_search(routed, uid)) routes.awaited.remove(position, uid);
}

/// `record` is the Departure or its original message, which lead to the same lines.
template <class Record>
std::vector<TargetLines::Stop> stops_of(const Departure& way, const Record& record) {
  std::vector<TargetLines::Stop> stops;
  stops.reserve(way.targets.size());
  for (const auto& target : way.targets)
    stops.push_back({line_of(target->def(), record), target->def().uid});
  return stops;
}

/// Null for a letter without a number. One that is sent only once needs none, unless the next
/// leader may find its message.
const TransferTicket* numbered(const TransferTicket* ticket, LetterStrategy strategy) {
  const bool has_number = ticket != nullptr && ticket->original.id;
  return has_number && (strategy != LetterStrategy::unawaited || ticket->original.is_logged)
             ? ticket
             : nullptr;
}

}  // namespace

void TransferSender::collect(const metadata::QueueDef& source, LetterStrategy strategy,
                             const Delivery& message, const Departure& way, bool has_failed) {
  const TransferTicket* const ticket = numbered(message.ticket, strategy);
  while (open_ &&
         (open_->source() != source.uid || open_->strategy() != strategy ||
          open_->restore_mark() != restore_mark_in(way) || !open_->has_room_for(way, ticket)))
    flush();
  if (!open_) {
    open_ = std::make_shared<LetterRun>(source.uid, strategy, restore_mark_in(way));
    owner_.want_turn();
  }
  const auto parts_before = std::ssize(open_->parts());
  open_->add({message.position, has_failed}, way, ticket);
  if (lacks_body(way) && message.ticket != nullptr)
    open_->copy_later(message.ticket->original.block, message.ticket->original.message.body());
  else if (lacks_body(way))
    open_->copy_later(*message.block, message.message.body());
  under_way_ += way.targets.size();
  if (strategy == LetterStrategy::unawaited) unawaited_ += way.targets.size();
  work_.budget().pay(kLetterCost + std::ssize(way.targets) * kLetterTargetCost +
                     (std::ssize(open_->parts()) - parts_before) * kLetterBatchCost +
                     (way.block && !open_->is_copying()
                          ? std::ssize(way.block->bytes()) / kLetterBytesPerUnit
                          : 0));
  // A queue recognises the repetition of a delayed message only in a batch of its own.
  if (source.delays) flush();
}

void TransferSender::flush() {
  if (!open_) return;
  const RunRef run = std::exchange(open_, nullptr);  // A target may have dead letters of its own.
  const RunKey key{run->source(), ++last_run_};
  sent_.emplace(key, run);
  // A source sends only while it holds its lease, so this run is no straggler of a deposed leader.
  if (doubted_tenures_.contains({run->source(), run->tenure()})) run->vouch_for_tenure();
  run->seal(
      [this, key, strategy = run->strategy()](metadata::QueueUid target, std::size_t letters) {
        if (strategy != LetterStrategy::parcel) under_way_ -= letters;
        if (strategy == LetterStrategy::unawaited) unawaited_ -= letters;
        on_settled(key, target);
      });
  wide_runs_.publish(run);
  end_wait(key);
}

void TransferSender::send(QueueEndpoint& queue, const Delivery& message, DeathReason reason) {
  const Departure way = owner_.depart(queue, message, reason, true);
  for (const auto target : way.held) owner_.fed_held_queue(queue.def().uid, target);
  collect(queue.def(), LetterStrategy::unawaited, message, way);
}

bool TransferSender::send_awaited(QueueEndpoint& queue, const Delivery& message,
                                  DeathReason reason) {
  Outbox::LetterRoutes& routes = message.ticket->outbox.letter_routes();
  Departure way =
      owner_.depart(queue, message, reason, true, routes.awaited.targets_of(message.position));
  leave_out_reached(routes, message.position, way);
  // A target need not be awaited if both queues are in this node's journal, which writes the
  // removal and the dead letter in one batch.
  const auto awaited = [&](const auto& target) {
    return outlives_its_node(target->def()) &&
           !(queues_.is_home(queue.def()) && queues_.is_home(target->def()));
  };
  if (way.held.empty() && restore_mark_in(way) == 0 && std::ranges::none_of(way.targets, awaited)) {
    collect(queue.def(), LetterStrategy::unawaited, message, way);
    return false;
  }
  note_held(routes, message.position, way);
  const bool is_held = leave_out_held(queue.def(), way);
  collect(queue.def(), LetterStrategy::awaited, message, way, is_held);
  return true;
}

void TransferSender::send_kept(QueueEndpoint& queue, const Delivery& message, DeathReason reason) {
  const metadata::QueueDef& def = queue.def();
  Departure way = owner_.depart(queue, message, reason, false);
  Outbox::LetterRoutes& routes = message.ticket->outbox.letter_routes();
  const bool reached_some = leave_out_reached(routes, message.position, way);
  if (!def.delays) {
    forget_unrouted(routes, message.position, way);
    note_held(routes, message.position, way);
  }
  // An unroutable delayed message is dropped.
  const bool lacks_route = way.targets.empty() && !reached_some && !def.delays;
  if (lacks_route) tell_kept(def, "they are routed to no queue");
  const bool must_wait = def.delays ? leave_out_waiting(def, message.position, way, reached_some)
                                    : leave_out_held(def, way);
  collect(def, LetterStrategy::kept, message, way, lacks_route || must_wait);
}

std::string TransferSender::route_of_due(QueueEndpoint& queue, Position position,
                                         const MessageView& message) {
  // Without a ticket, the owner names the targets and makes no record.
  const Delivery due{.position = position, .message = message};
  StoredRoute route{false,
                    stops_of(owner_.depart(queue, due, DeathReason::expired, false), message)};
  work_.budget().pay(std::ssize(route.stops) * kLetterTargetCost);
  std::ranges::sort(route.stops, {}, &TargetLines::Stop::target);
  return route.stops.empty() ? std::string() : route.encode();
}

bool TransferSender::send_parcel(metadata::QueueUid source, const Delivery& message,
                                 const ParcelAttempt& attempt) {
  constexpr WorkUnits kParcelCost = 2'000, kParcelBytesPerUnit = 4;
  while (open_) flush();
  if (wide_runs_.has_run_of(source)) return false;
  TargetLines& lines = message.ticket->outbox.lines(TransferKind::parcel);
  bool must_wait = false;
  // The time to live of a message must not pass while its commit waits for a target or a leader.
  auto parcel = open_parcel(
      message.message, clock_.wall_ms(), *message.block,
      [&](metadata::QueueUid target) { return attempt.is_prompt && queues_.served(target); },
      [&](OpenParcel& routes) {
        must_wait = leave_out_waiting(lines, message.position, routes, attempt);
      });
  WARREN_ASSERT(parcel.has_value());
  work_.budget().pay(
      kParcelCost + (parcel->block ? std::ssize(parcel->block->bytes()) / kParcelBytesPerUnit : 0));
  Transfer transfer = message.ticket->outbox.numbers().describe(
      message.ticket->original.id, parcel->waits_for_room ? parcel->count : 0);
  publish_parcel(source, message.position, std::move(*parcel), std::move(transfer), must_wait);
  return true;
}

void TransferSender::publish_parcel(metadata::QueueUid source, Position position, OpenParcel parcel,
                                    std::optional<Transfer> transfer, bool must_wait) {
  open_ = std::make_shared<LetterRun>(source, LetterStrategy::parcel);
  open_->add_parcel(position, std::move(parcel), std::move(transfer), queues_);
  if (must_wait) open_->fail_parcel();
  flush();
}

void TransferSender::remove_link(metadata::QueueUid seat, std::uint64_t next_number) {
  seats_.vacate(seat, next_number);
  forget(seat, Why::deposed);
}

bool TransferSender::send_refused(metadata::QueueUid seat, Position position, OpenParcel message,
                                  std::optional<Transfer> transfer) {
  while (open_) flush();
  if (wide_runs_.has_run_of(seat)) return false;
  TargetLines& lines = seats_.link_in(seat)->lines();
  std::vector<Position> returned;
  lines.begin_attempt(position);
  const bool must_wait = leave_out_waiting(lines, position, message, {returned, false});
  publish_parcel(seat, position, std::move(message), std::move(transfer), must_wait);
  return true;
}

bool TransferSender::leave_out_waiting(TargetLines& lines, Position position, OpenParcel& parcel,
                                       const ParcelAttempt& attempt) const {
  std::vector<TargetLines::Stop> route;
  for (const TargetLines::Stop& stop : lines.awaited_by(position))
    if (const auto part = parcel.parts.find(stop.target);
        parcel.waits_for_room && part != parcel.parts.end() && stop.messages < part->second.size())
      part->second.erase(part->second.begin(), part->second.end() - stop.messages);
  for (const auto& [target, records] : parcel.parts) {
    if (!lines.lacks(position, target)) continue;
    if (!has_ended(target, lines))
      route.push_back({target, target, false, static_cast<std::uint32_t>(records.size())});
    else if (!parcel.origins.empty())
      for (const RecordRef& record : records)
        attempt.returned.push_back(parcel.origins[record.number]);
  }
  lines.set_route(position, std::move(route), false);
  work_.budget().pay(std::ssize(parcel.parts) * kLetterTargetCost);
  const TransferHost& host = queues_;
  const Millis now = clock_.steady_ms();
  bool must_wait = false;
  std::erase_if(parcel.parts, [&](const auto& part) {
    const auto target = host.find_target(part.first);
    const bool is_available = target && target->takes_publishes();
    if (is_available) lines.note_available(part.first);
    const TargetLines::Verdict verdict = lines.offer(position, part.first, now);
    if (verdict == TargetLines::Verdict::send && is_available) return false;
    if (verdict == TargetLines::Verdict::send)
      lines.on_answer(position, part.first,
                      target ? TargetLines::Answer::unavailable : TargetLines::Answer::unknown,
                      now);
    must_wait |= verdict != TargetLines::Verdict::skip;
    return true;
  });
  return must_wait;
}

/// A queue that this node has never known may have been declared through another node just now.
bool TransferSender::has_ended(metadata::QueueUid target, const TargetLines& lines) const {
  constexpr Millis kDeclarationSpreadMs = 3'000;  // to every node with a lease
  const TransferHost& host = queues_;
  if (const auto queue = host.find_target(target)) return metadata::is_remainder(queue->def());
  const Millis now = clock_.steady_ms();
  const std::optional<Millis> since = lines.unknown_since(target, now);
  return !since || (host.is_deleted(target) &&
                    (host.knows_later_queue(target) || now - *since >= kDeclarationSpreadMs));
}

bool TransferSender::leave_out_held(const metadata::QueueDef& source, Departure& way) {
  return std::erase_if(way.targets, [&](const auto& target) {
           if (!std::ranges::binary_search(way.held, target->def().uid)) return false;
           if (waits_.held.emplace(source.uid, target->def().uid).second)
             tell_kept(source,
                       "the publishers of queue '" + target->def().name + "' are held back");
           return true;
         }) != 0;
}

Outbox* TransferSender::outbox(metadata::QueueUid source) const {
  const auto queue = queues_.queue(source);
  return queue ? outbox_of(*queue) : nullptr;
}

TargetLines* TransferSender::lines_of(metadata::QueueUid source, LetterStrategy strategy) const {
  if (LinkSource* const link = seats_.link_in(source)) return &link->lines();
  const auto queue = strategy >= LetterStrategy::kept ? queues_.queue(source) : nullptr;
  if (!queue || outbox_of(*queue) == nullptr) return nullptr;
  return strategy == LetterStrategy::parcel ? &outbox_of(*queue)->lines(TransferKind::parcel)
                                            : target_lines_of(*queue);
}

std::uint64_t TransferSender::owed(metadata::QueueUid source, metadata::QueueUid target) const {
  const Outbox* const debtor = outbox(source);
  return debtor == nullptr ? 0 : debtor->owed_to(target);
}

bool TransferSender::leave_out_waiting(const metadata::QueueDef& source, Position position,
                                       Departure& way, bool reached_some) {
  TargetLines* const lines = lines_of(source.uid, LetterStrategy::kept);
  if (lines == nullptr) {  // The leadership has just ended.
    way.targets.clear();
    return true;
  }
  // A delayed message outlives the deletion of all its queues. An exchange that deduplicates must
  // keep its publishers' order instead, and only the queue of such an exchange has arguments.
  lines->set_route(position, stops_of(way, way), !reached_some && source.arguments.empty());
  work_.budget().pay(std::ssize(way.targets) * kLetterTargetCost);
  const Millis now = clock_.steady_ms();
  bool must_wait = false;
  std::erase_if(way.targets, [&](const auto& target) {
    const TargetLines::Target line = line_of(target->def(), way);
    const TargetLines::Verdict verdict = lines->offer(position, line, now);
    must_wait |= verdict == TargetLines::Verdict::wait;
    if (verdict != TargetLines::Verdict::send) return true;
    if (std::ranges::binary_search(way.held, target->def().uid))
      lines->on_answer(position, line, TargetLines::Answer::unavailable, now);
    return false;
  });
  return leave_out_held(source, way) || must_wait;
}

/// The lines learn of a refusal at once, so that no later message is sent in between.
void TransferSender::tell_lines(const RunKey& key, metadata::QueueUid target) {
  using Answer = TargetLines::Answer;
  const LetterRun& run = *sent_.at(key);
  TargetLines* const lines = lines_of(key.first, run.strategy());
  if (lines == nullptr) return;
  const bool is_parcel = run.strategy() == LetterStrategy::parcel;
  const LetterRun::Part& part = run.parts().at(target);
  PublishBatch& batch = *part.batch;
  if (batch.withdrawn) batch.reject(0);  // It may have been answered without being sent.
  Answer answer = Answer::accepted;
  if (!batch.rejected.empty()) {
    const metadata::QueueDef* const def = owner_.listed(target);
    const bool is_away =
        is_parcel ? was_refused_for(batch, RefusalReason::outage) : is_down(target);
    answer = is_away ? Answer::unavailable : Answer::refused;
    if (def != nullptr && !is_parcel &&
        never_fits(owner_.settings_for(*def), MessageView(batch.block->data()).body_size()))
      answer = Answer::too_large;
  }
  const Position position = run.letters().front().position;
  if (is_parcel && was_refused_for(batch, RefusalReason::maxlen))
    lines->note_rest(position, part.line, records_from_refusal(part));
  lines->on_answer(position, part.line, answer, clock_.steady_ms());
  if (LinkSource* const link = seats_.link_in(key.first)) link->on_answer(position, batch);
  if (answer == Answer::accepted || answer == Answer::too_large || batch.withdrawn || is_parcel)
    return;
  // The target's next leader would not know of the refusal, and would accept the successors.
  // After an outage, the same holds for the parts that are not published yet.
  for (auto at = sent_.upper_bound(key); at != sent_.end() && at->first.first == key.first; ++at)
    if (const auto later = at->second->parts().find(target); later != at->second->parts().end())
      if (at->second->strategy() == run.strategy() &&
          (answer == Answer::refused || later->second.target))
        later->second.batch->withdrawn = true;
}

/// The rules follow those for a publish with a confirm, because the source forgets the message.
bool TransferSender::awaits_metadata(const metadata::QueueDef& source,
                                     const std::string* exchange) {
  const metadata::Freshness freshness = cluster_.freshness();
  // An exclusive queue may end at any moment, and would take its waiting dead letters along.
  if (freshness.is_current || source.exclusive) return false;
  if (!outlives_its_node(source) && (source.auto_delete || !freshness.is_worth_waiting))
    return false;
  if (exchange == nullptr ? !freshness.knows_newer : exchange->empty() && cluster_.lacks_majority())
    return false;
  if (awaiting_metadata_.empty()) awaited_in_ = {freshness, cluster_.lacks_majority()};
  if (awaiting_metadata_.insert(source.uid).second && !freshness.is_worth_waiting)
    tell_kept(source, "this node may lack the latest bindings");
  return true;
}

/// A queue that is about to be deleted cannot leave its letters to a later leader.
bool TransferSender::holds_back(const metadata::QueueDef& def) const {
  return (holds_all_ && !owner_.awaits_letters_of(def.uid)) || wide_runs_.has_run_of(def.uid) ||
         (open_ && open_->source() == def.uid && open_->is_copying());
}

bool TransferSender::may_repeat(metadata::QueueUid source) const {
  const auto is_unrecognised = [this, source](const RunRef& run) {
    return run && run->source() == source && !run->is_recognised(owner_.has_lasting_transfers());
  };
  return is_unrecognised(open_) || std::ranges::any_of(answered_, is_unrecognised) ||
         std::any_of(sent_.lower_bound({source, 0}), sent_.lower_bound({source + 1, 0}),
                     [&](const auto& entry) { return is_unrecognised(entry.second); });
}

void TransferSender::follow_freshness() {
  if (!awaiting_metadata_.empty() &&
      awaited_in_ != std::pair(cluster_.freshness(), cluster_.lacks_majority()))
    waiting_.merge(std::exchange(awaiting_metadata_, {}));
}

bool TransferSender::is_down(metadata::QueueUid target) const {
  const TransferHost& host = queues_;
  const auto queue = host.find_target(target);
  return queue && outlives_its_node(queue->def()) && !queue->reachable();
}

bool TransferSender::drops_oldest(metadata::QueueUid target) const {
  const auto queue = queues_.endpoint(target);
  if (!queue || !queue->reachable()) return false;
  const QueueSettings settings = owner_.settings_for(queue->def());
  if (queue->def().type == metadata::QueueType::stream)
    return settings.retention.max_length_bytes >= 0;
  return settings.overflow == Overflow::drop_head &&
         (settings.max_length || settings.max_length_bytes);
}

metadata::QueueUid TransferSender::refuser_of_restored(metadata::QueueUid source) const {
  constexpr Millis kLatelyMs = 5'000;  // outlasts the pause of a target's line
  const auto found = restore_refusals_.find(source);
  if (found == restore_refusals_.end() || clock_.steady_ms() - found->second.second > kLatelyMs)
    return 0;
  return found->second.first;
}

void TransferSender::on_settled(const RunKey& key, metadata::QueueUid target) {
  const auto found = sent_.find(key);
  if (found == sent_.end()) return;  // The queue has since been deleted or led by another member.
  LetterRun& run = *found->second;
  tell_lines(key, target);
  if (!run.parts().at(target).batch->rejected.empty()) on_refused(run, target);
  end_wait(key);
}

/// The default strategy gives a letter up only for a target that is full or transient.
void TransferSender::on_refused(LetterRun& run, metadata::QueueUid target) {
  const LetterRun::Part& part = run.parts().at(target);
  const bool is_doubted =
      run.tenure() != 0 && was_refused_for(*part.batch, RefusalReason::old_tenure);
  if (is_doubted) doubted_tenures_.emplace(run.source(), run.tenure());
  if (run.strategy() == LetterStrategy::parcel) return run.fail_parcel();
  const bool spares_live = run.restore_mark() != 0 && drops_oldest(target);
  if (spares_live) restore_refusals_[run.source()] = {target, clock_.steady_ms()};
  const bool is_full = was_refused_for(*part.batch, RefusalReason::maxlen);
  const bool is_awaited = run.strategy() == LetterStrategy::awaited &&
                          (spares_live || is_doubted || (part.is_durable && !is_full));
  if (!is_awaited && run.strategy() != LetterStrategy::kept) return tell_dropped(run.source());
  if (is_down(target)) waits_.down.emplace(run.source(), target);
  if (Outbox* const source = outbox(run.source());
      source != nullptr && lines_of(run.source(), run.strategy()) == nullptr)
    for (const std::uint32_t number : part.batch->rejected)
      source->letter_routes().awaited.add(run.letters()[number].position, target);
  run.fail_refused(target);
}

void TransferSender::end_wait(const RunKey& key) {
  const auto found = sent_.find(key);
  if (found == sent_.end() || !found->second->end_wait()) return;
  // The run owns the batch that is being answered, so it must outlive this call in any case.
  answered_.push_back(std::move(found->second));
  sent_.erase(found);
  owner_.want_turn();
}

void TransferSender::answer() {
  flush();
  if (is_in_line_ || !report_some()) return;
  is_in_line_ = true;
  work_.add([this] { return is_in_line_ = report_some(); });
}

bool TransferSender::report_some() {
  while (!answered_.empty()) {
    if (!work_.budget().has_room()) return true;
    const RunRef run = std::move(answered_.front());
    answered_.pop_front();
    if (run->strategy() != LetterStrategy::unawaited) report(*run);
  }
  if (released_.empty()) return false;
  for (const auto source : std::exchange(released_, {}))
    if (const auto queue = queues_.served(source)) queue->retry_dead_letters();
  return false;
}

void TransferSender::report(const LetterRun& run) {
  if (LinkSource* const link = seats_.link_in(run.source()))
    return link->end_attempt(run.letters().front().position, !run.letters().front().has_failed);
  const auto queue = queues_.queue(run.source());
  if (!queue || outbox_of(*queue) == nullptr) return;
  const auto& letters = run.letters();
  work_.budget().pay((std::ssize(letters) + std::ssize(run.parts())) * kLetterAnswerCost);
  if (run.strategy() != LetterStrategy::parcel &&
      std::ranges::any_of(letters, &LetterRun::Letter::has_failed)) {
    tell_kept(queue->def(), "not all target queues accept them");
    Outbox::LetterRoutes& routes = outbox_of(*queue)->letter_routes();
    for (const auto& [target, part] : run.parts())
      for (const RecordRef& record : part.records)
        if (const auto [position, has_failed] = letters[record.number]; has_failed) {
          routes.reached.add(position, part.line);
          routes.awaited.remove(position, target);
        }
  }
  for (const auto [position, has_failed] : letters) queue->on_dead_letter(position, !has_failed);
}

void TransferSender::retry_unless(Waits& waits,
                                  const std::function<bool(metadata::QueueUid)>& goes_on) {
  std::erase_if(waits, [&](const auto& pair) {
    if (goes_on(pair.second)) return false;
    released_.insert(pair.first);
    return true;
  });
  if (!released_.empty()) owner_.want_turn();
}

/// Forgets the queue's dead letters in flight. The next leader sends them again, and a target
/// might not recognise a much later copy from this node. A deleted queue's parcels are
/// still delivered, and so are its dead letters with the default strategy.
void TransferSender::forget(metadata::QueueUid queue, Why why) {
  if (open_ && open_->source() == queue) flush();
  const auto first = sent_.lower_bound({queue, 0}), end = sent_.lower_bound({queue + 1, 0});
  for (auto at = first; at != end; ++at) {
    const LetterStrategy strategy = at->second->strategy();
    if (strategy == LetterStrategy::kept ||
        (strategy != LetterStrategy::unawaited && why == Why::deposed))
      for (const auto& [target, part] : at->second->parts()) part.batch->withdrawn = true;
  }
  sent_.erase(first, end);
  std::erase_if(answered_, [queue](const RunRef& run) { return run->source() == queue; });
  told_.erase(queue);
  doubted_tenures_.erase(doubted_tenures_.lower_bound({queue, 0}),
                         doubted_tenures_.lower_bound({queue + 1, 0}));
  restore_refusals_.erase(queue);
}

/// Limits logging to once a minute for each queue.
bool TransferSender::may_tell(metadata::QueueUid queue) {
  Millis& told = told_[queue];
  if (told != 0 && clock_.steady_ms() - told < kTellAgain) return false;
  told = std::max<Millis>(clock_.steady_ms(), 1);
  return true;
}

void TransferSender::tell_dropped(metadata::QueueUid queue) {
  const auto source = queues_.served(queue);
  if (!source || !may_tell(queue)) return;
  log_.warning(LogArea::queue,
               "dead letters of queue '{}' in vhost '{}' are dropped: a queue that they go to is "
               "full, or is transient and down",
               source->def().name, source->def().vhost);
}

void TransferSender::tell_kept(const metadata::QueueDef& def, std::string_view why) {
  if (!may_tell(def.uid)) return;
  log_.warning(LogArea::queue, "{} '{}' in vhost '{}' are kept and published again later: {}",
               def.delays ? "delayed messages of exchange" : "dead letters of queue", def.name,
               def.vhost, why);
}

}  // namespace warren::broker
