#include "node/queues/stream/follow_state.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/varint.h"

namespace warren::broker {

namespace {

constexpr std::uint8_t kFollowStateVersion = 1;

template <class Step>
auto numbers_of_step(Step& step) {
  return std::array{&step.number, &step.count, &step.old_first, &step.here_first, &step.ms};
}

template <class State>
auto numbers_of_state(State& state) {
  return std::array{&state.migration,     &state.began_ms, &state.version,
                    &state.old_next,      &state.old_ms,   &state.first_outgoing,
                    &state.offered_below, &state.own_from, &state.outbox_first,
                    &state.differs_from,  &state.copied,   &state.returned,
                    &state.duplicates};
}

Position first_unread(std::uint64_t stored_offset) {
  return std::min(stored_offset, kNoticePositions) + 2;
}

std::optional<std::uint64_t> offset_before(Position position) {
  return position < 2 ? std::nullopt : std::optional(position - 2);
}

}  // namespace

std::string encode_step(const FollowStep& step) {
  std::string bytes(1, static_cast<char>(step.kind));
  for (const std::uint64_t* number : numbers_of_step(step)) put_varint(bytes, *number);
  ByteWriter(bytes).str8(step.name);
  return bytes;
}

std::optional<FollowStep> decode_step(std::string_view bytes) {
  ByteReader in(bytes);
  FollowStep step{static_cast<FollowStep::Kind>(in.u8())};
  for (std::uint64_t* number : numbers_of_step(step)) *number = take_varint(in);
  step.name = in.str8();
  if (!in.ok() || !in.at_end() || step.kind > FollowStep::Kind::publisher ||
      step.count >= UINT32_MAX ||
      std::max({step.old_first, step.here_first, step.ms}) >= kNoticePositions)
    return std::nullopt;
  return step;
}

void FollowState::apply(const FollowStep& step) {
  using Kind = FollowStep::Kind;
  ++version;
  const Positions here{step.here_first, step.here_first + step.count};
  switch (step.kind) {
    case Kind::begin: return begin(step);
    case Kind::end:
      follows = false;
      own_from = step.here_first;
      return;
    case Kind::copy:
      settle(step.number);
      if (step.count == 0) return;
      if (step.old_first == 0) return note_difference(here.first);  // kept without an echo
      (step.number == 0 ? copied : returned) += step.count;
      old_next = step.old_first + step.count;
      old_ms = step.ms;
      return add_span({{step.old_first, old_next}, here});
    case Kind::adopt: outbox_first += step.number; return add_own(here);
    case Kind::offer:
      offered_below = std::max(offered_below, step.number);
      duplicates += step.count;
      return;
    case Kind::rewind:
      old_next = 1;
      spans.clear();
      return note_difference(1);
    case Kind::reader:
    case Kind::publisher:
      Numbers& numbers = step.kind == Kind::reader ? readers : publishers;
      if (numbers.size() < kNamesMax || numbers.contains(step.name))
        numbers[step.name] = step.number;
  }
}

void FollowState::begin(const FollowStep& step) {
  if (migration != step.number) {
    FollowState fresh;
    fresh.migration = step.number;
    fresh.version = version;
    fresh.outbox_first = outbox_first;
    *this = std::move(fresh);
  }
  if (!std::exchange(follows, true)) add_own({own_from, step.here_first});
  began_ms = step.ms;
  for (auto& [name, id] : publishers) id = 0;  // a fence may have kept it from taking effect
}

void FollowState::add_own(Positions positions) {
  if (positions.first >= positions.end) return;
  if (!own.empty() && own.back().end == positions.first)
    own.back().end = positions.end;
  else
    own.push_back(positions);
}

void FollowState::note_difference(Position position) {
  if (differs_from == 0 || position < differs_from) differs_from = position;
}

/// The first span stays exact, because it usually holds the whole history.
void FollowState::add_span(const Span& span) {
  if (span.old.first != span.here.first) note_difference(std::min(span.old.first, span.here.first));
  if (!spans.empty() &&
      spans.back().here.end + span.old.first == spans.back().old.end + span.here.first) {
    spans.back().old.end = span.old.end;
    spans.back().here.end = span.here.end;
    return;
  }
  spans.push_back(span);
  if (spans.size() <= kSpansMax) return;
  spans[1] = {{spans[1].old.first, spans[2].old.end},
              {std::min(spans[1].here.first, spans[2].here.first),
               std::max(spans[1].here.end, spans[2].here.end)},
              false};
  spans.erase(spans.begin() + 2);
}

void FollowState::settle(std::uint64_t count) {
  first_outgoing += count;
  while (count != 0 && !own.empty()) {
    const std::uint64_t part = std::min(count, own.front().end - own.front().first);
    count -= part;
    own.front().first += part;
    if (own.front().first == own.front().end) own.erase(own.begin());
  }
  outbox_first += count;
}

std::uint64_t FollowState::own_count() const {
  std::uint64_t count = 0;
  for (const Positions& positions : own) count += positions.end - positions.first;
  return count;
}

std::optional<std::uint64_t> FollowState::offset_here(std::uint64_t old_offset) const {
  if (differs_from == 0 && own.empty()) return old_offset;
  const Position unread = first_unread(old_offset);
  if (spans.empty() || unread < spans.front().old.first) return std::nullopt;
  Position first = own.empty() ? kNoticePositions : own.front().first, end = 0;
  for (const Span& span : spans) {
    end = std::max(end, span.here.end);
    if (span.old.end <= unread) continue;
    const bool is_inside = span.is_exact && span.old.first < unread;
    first = std::min(first, span.here.first + (is_inside ? unread - span.old.first : 0));
  }
  return offset_before(std::min(first, end));
}

std::optional<std::uint64_t> FollowState::offset_on_old(std::uint64_t offset) const {
  const Position unread = first_unread(offset);
  Position read_below = 0;
  for (const Span& span : spans) {
    if (span.here.end > unread) {
      if (span.is_exact && span.here.first < unread)
        read_below = span.old.first + (unread - span.here.first);
      break;
    }
    read_below = span.old.end;
  }
  return offset_before(read_below);
}

std::string encode_follow_state(const FollowState& state) {
  std::string bytes{static_cast<char>(kFollowStateVersion), static_cast<char>(state.follows)};
  const auto put = [&bytes](FollowState::Positions positions) {
    put_varint(bytes, positions.first);
    put_varint(bytes, positions.end);
  };
  for (const std::uint64_t* number : numbers_of_state(state)) put_varint(bytes, *number);
  put_varint(bytes, state.own.size());
  for (const FollowState::Positions& positions : state.own) put(positions);
  put_varint(bytes, state.spans.size());
  for (const FollowState::Span& span : state.spans) {
    put(span.old);
    put(span.here);
    bytes.push_back(static_cast<char>(span.is_exact));
  }
  for (const FollowState::Numbers* numbers : {&state.readers, &state.publishers}) {
    put_varint(bytes, numbers->size());
    for (const auto& [name, number] : *numbers) {
      ByteWriter(bytes).str8(name);
      put_varint(bytes, number);
    }
  }
  return bytes;
}

std::optional<FollowState> decode_follow_state(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.u8() != kFollowStateVersion) return std::nullopt;
  const auto take = [&in] { return FollowState::Positions{take_varint(in), take_varint(in)}; };
  FollowState state;
  state.follows = in.u8() != 0;
  for (std::uint64_t* number : numbers_of_state(state)) *number = take_varint(in);
  for (std::uint64_t n = take_varint(in); n > 0 && in.ok(); --n) state.own.push_back(take());
  for (std::uint64_t n = take_varint(in); n > 0 && in.ok(); --n)
    state.spans.push_back({take(), take(), in.u8() != 0});
  for (FollowState::Numbers* numbers : {&state.readers, &state.publishers})
    for (std::uint64_t n = take_varint(in); n > 0 && in.ok(); --n) {
      const std::string_view name = in.str8();
      numbers->emplace(name, take_varint(in));
    }
  if (!in.ok() || !in.at_end()) return std::nullopt;
  return state;
}

}  // namespace warren::broker
