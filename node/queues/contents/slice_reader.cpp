#include "node/queues/contents/slice_reader.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "cluster/replica/reads/entry_loader.h"
#include "node/queues/queue/delays/stored_route.h"
#include "node/queues/queue/once/link_source.h"
#include "node/queues/queue/once/received_transfers.h"
#include "node/queues/queue/returns/blame.h"
#include "node/queues/queue/returns/refusal_mark.h"

namespace warren::broker {

namespace {

constexpr Bound<int> kRunsReadPerStep{"runs of a read", 16, 1};
constexpr std::size_t kBytesReadPerStep = 128 << 10;
/// Of the stored routes in a window, which has at least one message.
constexpr Bound<std::size_t> kWindowRouteBytes{"routes of a window", 512 << 10, 16};

ContentsSlice::Returned returned_for_slice(Position p, const codec::Returns& returns) {
  using State = ContentsSlice::Returned::State;
  const std::uint32_t count = blamed_count(returns.count, returns.blame);
  if (!returns.dead()) return {p, count, returns.until, State::ready};
  if (returns.is_committed()) return {p, count, 0, State::ready};
  // A refused publish must never be delivered, and a slice has no other state for a dead letter.
  if (marks_refusal(returns)) return {p, count, 0, State::rejected};
  // A message that has expired or overflowed does so again where it is loaded.
  switch (returns.death_reason()) {
    case DeathReason::rejected: return {p, count, 0, State::rejected};
    case DeathReason::delivery_limit: return {p, count, 0, State::beyond_limit};
    default: return {p, count, 0, State::ready};
  }
}

SliceTransfers::Decision decision_for_slice(Position p, const codec::Returns& returns) {
  using Cause = SliceTransfers::Decision::Cause;
  const TransferId id = returns.transfer_at(p);
  SliceTransfers::Decision decision{p, 1, id.tenure, id.number};
  if (!returns.dead() || marks_refusal(returns)) return decision;
  if (returns.death_reason() == DeathReason::expired) decision.cause = Cause::expired;
  if (returns.death_reason() == DeathReason::maxlen) decision.cause = Cause::dropped;
  return decision;
}

/// The channel of a link is no source in another cluster.
std::vector<SliceTransfers::Receipt> receipts_for_slice(const ReceivedTransfers& received) {
  std::vector<SliceTransfers::Receipt> receipts;
  for (const auto& [key, numbers] : received.numbers()) {
    if (is_link_source(key.first) || numbers.empty()) continue;
    SliceTransfers::Receipt receipt{key.first, key.second};
    numbers.each([&](const Range& range) { receipt.numbers.push_back({range.first, range.end}); });
    receipts.push_back(std::move(receipt));
  }
  return receipts;
}

Result<ContentsStep> waits_or_fails(const Error& error) {
  if (error.code == Errc::unavailable) return ContentsStep::waits;
  return error;
}

}  // namespace

SliceReader::SliceReader(const ReadRequest& request) : request_(request), at_(request.from) {
  slice_.from = slice_.next = request.from;
}

Result<void> SliceReader::begin(ContentsSource& source) {
  if (request_.mirror) {
    slice_.anchor = source.last_live_below(request_.from);
    if (slice_.anchor != 0) {
      const auto fingerprint = fingerprint_at(source, slice_.anchor);
      if (!fingerprint) return fingerprint.error();
      slice_.anchor_fingerprint = *fingerprint;
    }
  }
  const ContentsSummary summary = source.summary();
  slice_.stream = summary.stream;
  outcome_.end = slice_.source_end = summary.end;
  outcome_.messages = summary.messages;
  limit_ = request_.until != 0 ? request_.until : summary.end;
  if (request_.mirror && !summary.stream) describe_window(source);
  if (const ReceivedTransfers* received = source.received();
      received != nullptr && request_.transfers && request_.until == 0)
    slice_.transfers.receipts = receipts_for_slice(*received);
  begun_ = true;
  return {};
}

/// The window ends early where it would list too many ranges, returned messages or routes.
void SliceReader::describe_window(ContentsSource& source) {
  ContentsSlice::Positions& window = slice_.window;
  window = {std::min(request_.live_from, request_.from), request_.from};
  const ContentsSource::Returned& returned = source.returned();
  std::uint64_t left = kWindowRanges, route_room = kWindowRouteBytes;
  for (auto run = returned.next_from(window.first); run; run = returned.next_from(run->end())) {
    const std::uint64_t each = route_bytes_of(run->returns);
    const std::uint64_t fit = each == 0 ? left : std::min(left, (route_room + each - 1) / each);
    if (run->count > fit) {
      window.end = std::min(window.end, run->first + fit);
      break;
    }
    left -= run->count;
    route_room -= std::min(route_room, run->count * each);
  }
  std::size_t ranges = 0;
  for (Range range = source.live_from(window.first); range.end != 0 && range.first < window.end;
       range = source.live_from(range.end)) {
    if (++ranges > kWindowRanges) {
      window.end = range.first;
      break;
    }
    const Position end = std::min(range.end, window.end);
    if (!slice_.live.empty() && slice_.live.back().end == range.first)
      slice_.live.back().end = end;
    else
      slice_.live.push_back({range.first, end});
  }
  add_returned(source, {window.first, window.end});
  outcome_.live_next = window.end < request_.from ? window.end : 0;
}

std::size_t SliceReader::route_bytes_of(const codec::Returns& returns) const {
  return request_.find_target ? route_in(returns).size() : 0;
}

void SliceReader::add_returned(ContentsSource& source, Range range) {
  for (const codec::ReturnedRun& run : source.returned().runs_in(range))
    for (Position p = run.first; p < run.end() && !run.returns.is_parcel(); ++p) {
      slice_.returned.push_back(returned_for_slice(p, run.returns));
      if (request_.find_target) routes_.add(p, route_in(run.returns), request_.find_target);
      if (request_.transfers && run.returns.tenure != 0 && !run.returns.is_committed())
        slice_.transfers.add(decision_for_slice(p, run.returns));
    }
}

Result<ContentsStep> SliceReader::step(ContentsSource& source) {
  if (!begun_)
    if (const auto begun = begin(source); !begun) return waits_or_fails(begun.error());
  const ContentsSummary summary = source.summary();
  slice_.source_first = summary.first;
  slice_.delivered_below = summary.delivered_below;
  const std::size_t earlier_route_bytes = route_bytes_;
  std::size_t read_bytes = 0;
  for (int runs = 0; runs < kRunsReadPerStep; ++runs) {
    if (read_bytes + route_bytes_ - earlier_route_bytes >= kBytesReadPerStep) break;
    const Range live = source.live_from(at_);
    outcome_.more = live.end != 0 && live.first < limit_;
    if (!outcome_.more) slice_.tracking = source.tracking(slice_.next);
    if (!outcome_.more || slice_bytes() >= request_.max_bytes) return ContentsStep::done;
    at_ = live.first;
    auto run = source.run_of(at_, previous_);
    if (!run && replica::is_being_read(run.error())) return ContentsStep::waits;
    // The slice ends where it would have to wait, so that no time-out discards what has been read.
    if (!run && run.error().code == Errc::unavailable && !records_.empty())
      return ContentsStep::done;
    if (!run) return waits_or_fails(run.error());
    if (run->count == 0) {  // the stream has lost its last chunk
      at_ = live.end;
      continue;
    }
    read_bytes += run->records.size();
    previous_ = run->entry;
    const auto has_room = copy_run(source, std::move(*run));
    if (!has_room) return has_room.error();
    if (!*has_room) return ContentsStep::done;
  }
  return ContentsStep::more;
}

Result<bool> SliceReader::copy_run(ContentsSource& source, StoredRun run) {
  const auto fits = [this](std::size_t bytes) {
    return records_.empty() || records_.size() + bytes <= request_.max_bytes;
  };
  if (slice_.stream && !fits(run.records.size())) return false;  // a chunk stays whole
  at_ = std::max(at_, run.first);
  const Position end = slice_.stream ? run.end() : std::min(run.end(), limit_);
  RunWalk walk(std::move(run));
  for (Range live = source.live_from(at_); live.end != 0 && live.first < end;
       live = source.live_from(at_)) {
    const Position wanted_end = std::min(live.end, end);
    const char* first = nullptr;
    std::size_t bytes = 0;
    Position p = live.first;
    while (p < wanted_end) {
      const auto message = walk.advance_to(p);
      if (!message) return message.error();
      if (!slice_.stream && (bytes != 0 || !records_.empty()) &&
          slice_bytes() + bytes + message->record_size() > request_.max_bytes)
        break;
      if (const auto returns = request_.find_target ? source.returned().find(p) : std::nullopt)
        route_bytes_ += route_bytes_of(*returns);
      if (first == nullptr) first = message->raw();
      bytes += message->record_size();
      p += message->positions();
    }
    if (p == live.first) return false;
    if (slice_.stream || slice_.stretches.empty() || slice_.next != live.first)
      slice_.stretches.push_back({live.first, 0, 0, walk.run().wall_ms,
                                  walk.run().begins_segment && live.first == walk.run().first});
    slice_.stretches.back().count += static_cast<std::uint32_t>(p - live.first);
    slice_.stretches.back().bytes += bytes;
    records_.append(first, bytes);
    add_returned(source, {live.first, p});
    at_ = slice_.next = p;
    if (p < wanted_end) return false;
  }
  at_ = std::max(at_, end);
  return true;
}

ReadOutcome SliceReader::finish() {
  // A mirror compares its records with these, and every other reader takes them as they were
  // published.
  for (std::size_t at = 0; !request_.mirror && at < records_.size();
       at += MessageView(records_.data() + at).record_size())
    set_restore_mark(records_.data() + at, 0);
  slice_.records = records_;
  slice_.routes = routes_.finish();
  outcome_.slice = encode_slice(slice_);
  outcome_.next = slice_.next;
  outcome_.count = slice_.messages();
  return std::move(outcome_);
}

}  // namespace warren::broker
