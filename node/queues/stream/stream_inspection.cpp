// StreamQueue: what operators and readers ask about it, and the operations that it refuses.
#include "node/queues/stream/stream_inspection.h"

#include <algorithm>

#include "base/assert.h"
#include "node/queues/queue/faults/assured_answer.h"

namespace warren::broker {

const StreamReader* StreamQueue::find_reader(HolderId holder) const {
  if (const auto lent = lent_.all().find(holder); lent != lent_.all().end())
    return &lent->second.reader;
  const auto served = readers_.all().find(holder);
  return served == readers_.all().end() ? nullptr : &served->second;
}

void StreamQueue::get(HolderId, bool, std::function<void(const GetResult&)> done) {
  done({std::nullopt, 0, over() ? over_ : QueueError::unsupported});
}

void StreamQueue::request(HolderId holder, const LeaderRequest& request, const OnReply& done) {
  if (over()) return done ? done({over_}) : void();
  guard([&] { take_request(holder, request, assure_answer<LeaderReply>(host_, done)); });
}

void StreamQueue::take_request(HolderId holder, const LeaderRequest& request, const OnReply& done) {
  if (std::holds_alternative<RoomQuery>(request))
    return done(log_.takes(PublishBatch(nullptr), {}) ? LeaderReply{.has_room = true}
                                                      : LeaderReply{QueueError::unsupported});
  if (const auto* place = std::get_if<PlaceReport>(&request)) {
    if (const auto report = decode_loan_report(place->report))
      lent_.on_report(holder, *report, place->held);
    idle_since_ = host_.wall_ms();
  } else if (const auto* step_down = std::get_if<StepDown>(&request)) {
    requests_.groups.step_down(holder, step_down->notices);
  } else if (const auto* query = std::get_if<FactsQuery>(&request)) {
    if (closed_) return done({QueueError::gone});
    if (auto fence = taken_.packs.fence(*query, *index_, host_.wall_ms())) {
      last_ = log_.append(std::move(*fence), {}, nullptr);
      requests_.queries.note_fence(host_.steady_ms());
    }
    requests_.queries.add(holder, *query, done, last_);
  } else {
    if (find_reader(holder) == nullptr) return done({QueueError::unsupported});
    requests_.ends.add(holder, index_->next(), done);
  }
  want_pump();
}

/// A stream that is paused or damaged has nothing more to give either.
bool StreamQueue::has_reached(const Reader& reader, Position end) const {
  const bool is_damaged = readers_.has_failed() && !lent_.all().contains(reader.spec.holder);
  if (paused_ || is_damaged || reader.wanted >= end) return true;
  return reader.walk.at_end() && reader.entry == 0 && index_->following(reader.through) == 0;
}

void StreamQueue::purge(const PendingRequest&, std::function<void(Asked<std::uint64_t>)> done) {
  done({0, QueueError::unsupported});
}

/// A deletion must count the messages that await their commit, because they will be confirmed.
QueueDepth StreamQueue::depth() const {
  if (over()) return {};
  const std::uint64_t uncommitted = waiting_.empty() ? 0 : next_ - std::min(next_, index_->next());
  return {index_->messages() + uncommitted, readers_.subscribed() + lent_.all().size()};
}

QueueStats StreamQueue::stats() const {
  QueueStats stats;
  stats.counters = counters_;
  if (over()) return stats;
  stats.ready = stats.persistent = index_->messages();
  stats.ready_bytes = stats.persistent_bytes = stats.stored_bytes = index_->bytes();
  stats.consumers = depth().consumers;
  stats.memory_bytes = sizeof *this + index_->memory_bytes() + readers_.memory_bytes();
  stats.idle_since = idle_since_;
  stats.progress = {index_->first_ms(), Stall::none, Parking::stream};
  stats.account.since_ms = opening_.wall_ms;
  stats.account.initial = opening_.next - opening_.first;
  stats.account.received = index_->next() - opening_.next;
  stats.account.discarded[DeathReason::maxlen] = index_->first() - opening_.first;
  if (paused_) stats.state = "paused";
  if (readers_.has_failed()) stats.state = "crashed";
  return stats;
}

Peeked StreamQueue::look(Position from, const std::function<void(const Delivery&)>& show) {
  Peeked result = Peeked::none;
  if (!readers_.has_failed()) run([&] { result = look_at(from, show); });
  return result;
}

Peeked StreamQueue::look_at(Position from, const std::function<void(const Delivery&)>& show) {
  from = std::max(from, index_->first());
  if (from >= index_->next()) return Peeked::none;
  if (from != look_.from) look_ = {from, from > look_.from ? look_.passed : 0};
  for (LogIndex passed = std::max(look_.passed, index_->entry_for(from) - 1);;) {
    const LogIndex entry = index_->following(passed);
    if (entry == 0 || entry > durable_) return Peeked::none;
    // The next message of a listing is usually in the next chunk.
    const bool is_cached = readers_.cache().find(entry) != nullptr;
    const LogIndex probe = is_cached ? entry : look_.search.probe(*index_, entry);
    const CachedChunk* chunk = readers_.cache().find(probe);
    readers_.cache().set_spared(chunk == nullptr);
    if (chunk == nullptr) {
      ask_log(probe);
      return Peeked::reading;
    }
    const bool is_early = chunk->count != 0 && chunk->end() <= from;
    if (!look_.search.advances_to(*index_, {entry, probe, durable_}, is_early)) continue;
    passed = probe;
    if (is_early) look_.passed = probe;
    if (chunk->end() <= from) continue;
    Delivery delivery;
    ChunkWalk walk(*chunk, std::max(from, chunk->first));
    if (!walk.take_message({}, def_.name, delivery)) continue;
    show(delivery);
    return Peeked::shown;
  }
}

std::vector<ConsumerInfo> StreamQueue::consumers_after(std::uint64_t& cursor,
                                                       std::size_t most) const {
  std::vector<ConsumerInfo> out;
  auto own = readers_.all().upper_bound(cursor);
  auto lent = lent_.all().upper_bound(cursor);
  while (out.size() < most && (own != readers_.all().end() || lent != lent_.all().end())) {
    if (lent == lent_.all().end() || (own != readers_.all().end() && own->first < lent->first)) {
      const auto& [holder, reader] = *own++;
      cursor = holder;
      if (reader.sink != nullptr)
        out.push_back({reader.spec, true, "up", static_cast<std::uint32_t>(reader.held.size())});
    } else {
      const auto& [holder, loan] = *lent++;
      cursor = holder;
      out.push_back(
          {loan.reader.spec, true, "up", static_cast<std::uint32_t>(loan.unacknowledged)});
    }
  }
  return out;
}

void StreamQueue::set_paused(bool paused) {
  paused_ = paused;
  want_pump();
}

void StreamQueue::check_invariants() const {
  index_->check_invariants();
  for (const auto& [holder, reader] : readers_.all()) {
    reader.held.check_invariants();
    WARREN_ASSERT(reader.spec.prefetch == 0 || reader.sink == nullptr ||
                  reader.held.size() <= reader.spec.prefetch);
  }
}

std::optional<StreamInspection::ReaderPlace> StreamInspection::reader_from(HolderId from) const {
  const auto found =
      std::find_if(stream_.readers_.all().lower_bound(from), stream_.readers_.all().end(),
                   [](const auto& one) { return one.second.sink != nullptr; });
  const auto lent = stream_.lent_.all().lower_bound(from);
  const bool has_served = found != stream_.readers_.all().end();
  const bool is_lent =
      lent != stream_.lent_.all().end() && (!has_served || lent->first < found->first);
  if (!is_lent && !has_served) return std::nullopt;
  const StreamReader& reader = is_lent ? lent->second.reader : found->second;
  ReaderPlace place{&reader.spec, std::nullopt,
                    is_lent ? lent->second.unacknowledged : reader.held.size()};
  const LogIndex entry = reader.entry != 0 ? reader.entry : index().following(reader.through);
  if (!reader.walk.at_end())
    place.next = reader.walk.next();
  else if (entry == 0)
    place.next = std::max(reader.wanted, index().next());
  else if (reader.wanted > 1 || (reader.since == 0 && entry <= index().first_entry()))
    place.next = std::max(reader.wanted, index().first());
  return place;
}

}  // namespace warren::broker
