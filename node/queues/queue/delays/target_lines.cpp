#include "node/queues/queue/delays/target_lines.h"

#include <algorithm>

#include "base/assert.h"
#include "base/bound.h"
#include "node/queues/queue/delays/stored_route.h"

namespace warren::broker {
namespace {

// An attempt costs nothing while a queue is unavailable, but a full queue may dead-letter it.
constexpr Millis kShortestLinePause = 25, kUnknownLinePause = 100;
constexpr Bound<Millis> kLongestLinePause{"longest pause of a line", 3'200, 100};
constexpr Bound<Millis> kOutageLinePause{"pause of a line", 800, 100};
constexpr Bound<Millis> kSlowAttempt{"slow attempt", 250, 1};

bool has_stop_at(std::span<const TargetLines::Stop> route, TargetLines::Target target) {
  return std::ranges::binary_search(route, target, {}, &TargetLines::Stop::target);
}

}  // namespace

bool TargetLines::is_in(const Message& message, Target target) {
  return std::ranges::binary_search(message.lines, target);
}

TargetLines::Line& TargetLines::enter(Position p, Target target) {
  Message& message = messages_.at(p);
  if (!is_in(message, target)) {
    message.lines.insert(std::ranges::lower_bound(message.lines, target), target);
    ++places_;
  }
  Line& line = lines_[target];
  line.sent.erase(p);
  line.waiting.insert({message.due_ms, p});
  return line;
}

void TargetLines::leave(Position p, Target target) {
  Message& message = messages_.at(p);
  if (!is_in(message, target)) return;
  message.lines.erase(std::ranges::lower_bound(message.lines, target));
  --places_;
  Line& line = lines_.at(target);
  line.sent.erase(p);
  line.waiting.erase({message.due_ms, p});
  if (line.waiting.empty() && line.sent.empty()) {
    agenda_.erase({line.paused_until, target});
    lines_.erase(target);
  } else {
    agenda_.emplace(line.paused_until, target);
  }
}

void TargetLines::count_owed(const Stop& stop, bool adds) {
  if (stop.has_accepted) return;
  std::uint64_t& owed = owed_[stop.queue_uid];
  WARREN_ASSERT(adds || owed >= stop.messages);
  owed = adds ? owed + stop.messages : owed - stop.messages;
  if (owed == 0) owed_.erase(stop.queue_uid);
}

void TargetLines::replace_route(Message& message, std::vector<Stop> route) {
  for (const Stop& stop : route) count_owed(stop, true);
  for (const Stop& stop : message.route) count_owed(stop, false);
  message.route = std::move(route);
}

std::uint64_t TargetLines::owed_to(std::uint64_t queue_uid) const {
  const auto found = owed_.find(queue_uid);
  return found == owed_.end() ? 0 : found->second;
}

void TargetLines::add(Position p, Millis due_ms, std::string_view stored_route) {
  messages_[p].due_ms = due_ms;
  adopt_route(p, stored_route);
}

void TargetLines::adopt_route(Position p, std::string_view stored_route) {
  Message& message = messages_.at(p);
  auto stored = StoredRoute::decode(stored_route);
  if (!stored) return;
  replace_route(message, std::move(stored->stops));
  message.has_arrived = stored->has_arrived;
  message.is_inherited = true;
}

bool TargetLines::awaits(const Message& message, const Stop& stop) {
  return !stop.has_accepted &&
         (message.takes_new_targets || is_in(message, stop.target) || is_in(message, ~stop.target));
}

void TargetLines::watch(Position p, Message& message, Millis now) {
  if (message.slow_at != 0) return;
  message.slow_at = now + kSlowAttempt;
  watched_.emplace_hint(watched_.end(), message.slow_at, p);
}

void TargetLines::unwatch(Position p, Message& message) {
  watched_.erase({std::exchange(message.slow_at, 0), p});
}

std::optional<Millis> TargetLines::next_slow_time() const {
  return watched_.empty() ? std::nullopt : std::optional(watched_.begin()->first);
}

Position TargetLines::take_slow() {
  const Position p = watched_.begin()->second;
  unwatch(p, messages_.at(p));
  return p;
}

void TargetLines::end_attempt(Position p) {
  Message& message = messages_.at(p);
  message.is_under_way = message.takes_new_targets = false;
  std::vector<Stop> awaited = message.route;
  std::erase_if(awaited, [&](const Stop& stop) { return !awaits(message, stop); });
  awaited.shrink_to_fit();
  replace_route(message, std::move(awaited));
  for (const Target target : message.lines) agenda_.emplace(lines_.at(target).paused_until, target);
  unwatch(p, message);
}

std::string TargetLines::route_to_store(Position p) const {
  const Message& message = messages_.at(p);
  StoredRoute route{message.has_arrived, message.route};
  std::erase_if(route.stops, [&](const Stop& stop) { return !awaits(message, stop); });
  return route.stops.empty() ? std::string() : route.encode();
}

Millis TargetLines::remove(Position p) {
  set_route(p, {}, false);
  const auto node = messages_.extract(p);
  unwatch(p, node.mapped());
  return node.mapped().due_ms;
}

std::vector<Position> TargetLines::next(Millis now, std::size_t most) {
  std::vector<Position> positions;
  while (positions.empty() && !agenda_.empty() && agenda_.begin()->first <= now) {
    const Line& line = lines_.at(agenda_.begin()->second);
    for (const auto& [due_ms, p] : line.waiting) {
      if (positions.size() == most || line.sent.size() + positions.size() >= line.window ||
          messages_.at(p).is_under_way)
        break;
      positions.push_back(p);
    }
    if (positions.empty()) agenda_.erase(agenda_.begin());
  }
  return positions;
}

std::optional<Millis> TargetLines::next_time() const {
  return agenda_.empty() ? std::nullopt : std::optional(agenda_.begin()->first);
}

bool TargetLines::awaits_unavailable(Position p) const {
  return std::ranges::any_of(messages_.at(p).lines,
                             [this](Target target) { return lines_.at(target).is_unavailable; });
}

bool TargetLines::lacks(Position p, Target target) const {
  const Message& message = messages_.at(p);
  return message.takes_new_targets || is_in(message, target);
}

std::optional<Millis> TargetLines::unknown_since(Target target, Millis now) const {
  const auto found = lines_.find(target);
  return found == lines_.end() ? now : found->second.unknown_since;
}

void TargetLines::note_available(Target target) {
  const auto found = lines_.find(target);
  if (found == lines_.end() || !std::exchange(found->second.is_unavailable, false)) return;
  agenda_.erase({std::exchange(found->second.paused_until, 0), target});
  agenda_.emplace(0, target);
}

void TargetLines::set_route(Position p, std::vector<Stop> route, bool may_start_over) {
  Message& message = messages_.at(p);
  may_start_over = may_start_over && !message.has_arrived;
  if (std::exchange(message.is_inherited, false)) {
    const auto is_new = [&](const Stop& stop) { return !has_stop_at(message.route, stop.target); };
    if (!may_start_over || !std::ranges::all_of(route, is_new)) std::erase_if(route, is_new);
  }
  replace_route(message, std::move(route));
  std::ranges::sort(message.route, {}, &Stop::target);
  for (std::size_t i = message.lines.size(); i-- > 0;) {
    const Target line = message.lines[i];
    if (!has_stop_at(message.route, line) && !has_stop_at(message.route, ~line)) leave(p, line);
  }
  if (may_start_over && message.lines.empty()) message.takes_new_targets = true;
}

TargetLines::Verdict TargetLines::offer(Position p, Target target, Millis now) {
  Message& message = messages_.at(p);
  watch(p, message, now);
  if (!has_stop_at(message.route, target)) return Verdict::skip;
  if (is_in(message, ~target)) target = ~target;
  if (!message.takes_new_targets && !is_in(message, target)) return Verdict::skip;
  if (!lines_.contains(target)) return Verdict::send;
  Line& line = enter(p, target);
  if (now < line.paused_until || line.sent.size() >= line.window ||
      line.waiting.begin()->position != p)
    return Verdict::wait;
  line.waiting.erase(line.waiting.begin());
  line.sent.insert(p);
  return Verdict::send;
}

void TargetLines::note_rest(Position p, Target target, std::uint32_t messages) {
  std::vector<Stop>& route = messages_.at(p).route;
  const auto stop = std::ranges::lower_bound(route, target, {}, &Stop::target);
  if (stop == route.end() || stop->target != target || messages >= stop->messages) return;
  count_owed(*stop, false);
  stop->messages = messages;
  count_owed(*stop, true);
  if (const auto line = lines_.find(target); line != lines_.end()) line->second.pause = 0;
}

void TargetLines::on_answer(Position p, Target target, Answer answer, Millis now) {
  Message& message = messages_.at(p);
  if (answer == Answer::accepted) {
    message.has_arrived = true;
    auto stop = std::ranges::lower_bound(message.route, target, {}, &Stop::target);
    for (; stop != message.route.end() && stop->target == target; ++stop) {
      count_owed(*stop, false);
      stop->has_accepted = true;
    }
    watch(p, message, now);
  }
  if (answer == Answer::too_large) leave(p, target);
  if (answer == Answer::too_large || is_in(message, ~target)) target = ~target;
  if (answer == Answer::accepted) {
    if (!is_in(message, target)) return;
    Line& line = lines_.at(target);
    ++line.window;
    line.pause = 0;
    line.unknown_since.reset();
    line.is_unavailable = false;
    return leave(p, target);
  }
  const bool is_new = !lines_.contains(target);
  Line& line = enter(p, target);
  line.window = 1;
  line.is_unavailable = answer == Answer::unavailable;
  if (is_new) line.unknown_since = now;
  if (answer != Answer::unknown) line.unknown_since.reset();
  if (now >= line.paused_until) {
    agenda_.erase({line.paused_until, target});
    if (answer == Answer::unknown)
      line.pause = kUnknownLinePause;
    else if (is_new || answer == Answer::unavailable)
      line.pause = kOutageLinePause;
    else
      line.pause = std::clamp<Millis>(2 * line.pause, kShortestLinePause, kLongestLinePause);
    // Rounding lets the lines of one message share an attempt.
    line.paused_until = (now + line.pause) / kShortestLinePause * kShortestLinePause;
  }
  agenda_.emplace(line.paused_until, target);
}

void TargetLines::dispose(Remains& remains) {
  remains.take(messages_);
  for (auto& [target, line] : lines_) remains.take(line.waiting);
  *this = {};
}

std::size_t TargetLines::memory_bytes() const {
  constexpr std::size_t kTreeNode = 5 * sizeof(void*);
  return messages_.size() * (kTreeNode + sizeof(Message)) +
         lines_.size() * (2 * kTreeNode + sizeof(Line)) +
         places_ * (kTreeNode + sizeof(DueIndex::Entry) +
                    2 * sizeof(Stop));  // a stop is also in the ledger
}

/// A line that awaits no answer must be on the agenda, or its messages would wait forever.
void TargetLines::check_invariants() const {
  std::size_t places = 0;
  std::map<std::uint64_t, std::uint64_t> owed;
  for (const auto& [p, message] : messages_) {
    places += message.lines.size();
    for (const Target target : message.lines) {
      const Line& line = lines_.at(target);
      WARREN_ASSERT(line.sent.contains(p) != line.waiting.contains({message.due_ms, p}));
    }
    for (const Stop& stop : message.route)
      if (!stop.has_accepted) owed[stop.queue_uid] += stop.messages;
  }
  WARREN_ASSERT(places == places_ && owed == owed_);
  for (const auto& [target, line] : lines_) {
    places -= line.sent.size() + line.waiting.size();
    WARREN_ASSERT(!line.sent.empty() || agenda_.contains({line.paused_until, target}) ||
                  messages_.at(line.waiting.begin()->position).is_under_way);
  }
  WARREN_ASSERT(places == 0);
}

}  // namespace warren::broker
