#include "node/queues/queue/delays/target_lines.h"

#include <algorithm>

namespace warren::broker {
namespace {

// An attempt costs nothing while a queue is unavailable, but a full queue may dead-letter it.
constexpr Millis kShortestLinePause = 25, kOutageLinePause = 800, kLongestLinePause = 3'200;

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

void TargetLines::end_attempt(Position p) {
  Message& message = messages_.at(p);
  message.is_under_way = message.takes_new_targets = false;
  std::erase_if(message.route, [&](const Stop& stop) {
    return !is_in(message, stop.target) && !is_in(message, ~stop.target);
  });
  message.route.shrink_to_fit();
  for (const Target target : message.lines) agenda_.emplace(lines_.at(target).paused_until, target);
}

Millis TargetLines::remove(Position p) {
  set_route(p, {}, false);
  return messages_.extract(p).mapped().due_ms;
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

void TargetLines::set_route(Position p, std::vector<Stop> route, bool may_start_over) {
  Message& message = messages_.at(p);
  message.route = std::move(route);
  std::ranges::sort(message.route, {}, &Stop::target);
  const auto leads_to = [&](Target target) {
    return std::ranges::binary_search(message.route, target, {}, &Stop::target);
  };
  for (std::size_t i = message.lines.size(); i-- > 0;) {
    const Target line = message.lines[i];
    if (!leads_to(line) && !leads_to(~line)) leave(p, line);
  }
  if (may_start_over && message.lines.empty()) message.takes_new_targets = true;
}

TargetLines::Verdict TargetLines::offer(Position p, Target target, Millis now) {
  const Message& message = messages_.at(p);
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

void TargetLines::on_answer(Position p, Target target, Answer answer, Millis now) {
  const Message& message = messages_.at(p);
  if (answer == Answer::too_large) leave(p, target);
  if (answer == Answer::too_large || is_in(message, ~target)) target = ~target;
  if (answer == Answer::accepted) {
    if (!is_in(message, target)) return;
    Line& line = lines_.at(target);
    ++line.window;
    line.pause = 0;
    return leave(p, target);
  }
  const bool is_new = !lines_.contains(target);
  Line& line = enter(p, target);
  line.window = 1;
  if (now >= line.paused_until) {
    agenda_.erase({line.paused_until, target});
    line.pause = is_new || answer == Answer::unavailable
                     ? kOutageLinePause
                     : std::clamp(2 * line.pause, kShortestLinePause, kLongestLinePause);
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
         places_ * (kTreeNode + sizeof(DueIndex::Entry) + sizeof(Stop));
}

}  // namespace warren::broker
