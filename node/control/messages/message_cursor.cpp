#include "node/control/messages/message_cursor.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "node/queues/queue/queue.h"
#include "node/queues/stream/stream_inspection.h"

namespace warren::server {

using broker::Peeked;
using broker::Position;

namespace {

broker::Queue* as_plain_queue(broker::ServedQueue& queue) {
  return dynamic_cast<broker::Queue*>(&queue);
}

const broker::StreamIndex& index_of_stream(broker::ServedQueue& queue) {
  return broker::StreamInspection(dynamic_cast<broker::StreamQueue&>(queue)).index();
}

/// The position of the first ready message at or after `from`, or else the end. No body is read.
Position first_ready_from(broker::ServedQueue& queue, Position from) {
  broker::Queue* plain = as_plain_queue(queue);
  if (plain != nullptr) return plain->browser().next_ready(from).value_or(plain->next_position());
  return std::clamp(from, index_of_stream(queue).first(), index_of_stream(queue).next());
}

/// The position of the last ready message at or before `until`; 0 if there is none.
Position last_ready_until(broker::ServedQueue& queue, Position until) {
  until = std::min(until, end_position_of(queue) - 1);
  Position found = first_ready_from(queue, 1);
  if (found > until) return 0;
  for (Position above = until + 1, probe = until; found + 1 < above;
       probe = found + (above - found) / 2) {
    const Position next = first_ready_from(queue, probe);
    if (next < above)
      found = next;
    else
      above = probe;
  }
  return found;
}

class ForwardCursor final : public MessageCursor {
 public:
  ForwardCursor(Position from, std::optional<Position> until) : next_(from), until_(until) {}

  Step advance(broker::ServedQueue& queue, const Visit& visit) override {
    const Position end = end_of(queue);
    const bool is_stream = as_plain_queue(queue) == nullptr;
    if (is_stream) next_ = first_ready_from(queue, next_);
    if (next_ >= end) return Step::end;
    Position found = end;
    const Peeked looked = queue.look(next_, [&](const broker::Delivery& delivery) {
      found = std::min(delivery.position, end);
      if (found < end) visit(delivery, nullptr);
    });
    if (looked == Peeked::reading) return Step::reading;
    if (is_stream) skipped_ += found - next_;
    next_ = found + 1;
    return found < end ? Step::more : Step::end;
  }
  std::optional<Position> next() const override { return next_; }
  std::uint64_t left(broker::ServedQueue& queue) const override {
    const Position end = end_of(queue);
    return std::min<std::uint64_t>(queue.depth().ready,
                                   end - std::min(end, first_ready_from(queue, next_)));
  }

 private:
  Position end_of(broker::ServedQueue& queue) const {
    return std::min(end_position_of(queue), until_.value_or(~Position{0}));
  }

  Position next_;
  const std::optional<Position> until_;
};

/// Bodies are stored and read ahead in ascending order. This cursor therefore reads a window of
/// messages forward, keeps them, and visits them in reverse.
class BackwardCursor final : public MessageCursor {
 public:
  explicit BackwardCursor(Position from) : next_(from) {}

  Step advance(broker::ServedQueue& queue, const Visit& visit) override {
    if (reader_) return read_window(queue);
    if (!window_.empty()) {
      Kept kept = std::move(window_.back());
      window_.pop_back();
      kept.delivery.block = &kept.block;
      next_ = window_.empty() ? window_first_ - 1 : kept.delivery.position - 1;
      visit(kept.delivery, nullptr);
      return Step::more;
    }
    next_ = last_ready_until(queue, next_);
    if (next_ == 0) return Step::end;
    window_first_ = next_ - std::min(next_, window_positions_) + 1;
    window_bytes_ = 0;
    reader_.emplace(window_first_, next_ + 1);
    return Step::more;
  }
  std::optional<Position> next() const override { return next_; }
  std::uint64_t left(broker::ServedQueue& queue) const override {
    const Position end = std::min(next_, end_position_of(queue) - 1) + 1;
    return std::min<std::uint64_t>(queue.depth().ready,
                                   end - std::min(end, first_ready_from(queue, 1)));
  }

 private:
  static constexpr Position kWindowPositionsMax = 1'024;
  static constexpr std::size_t kWindowBytesMax = 4 << 20;
  struct Kept {
    broker::Delivery delivery;
    BlockRef block;
  };

  /// A window that is too large is given up, and the next one is half as long.
  Step read_window(broker::ServedQueue& queue) {
    const Step step = reader_->advance(queue, [this](const broker::Delivery& delivery, auto*) {
      window_.push_back({delivery, *delivery.block});
      window_bytes_ += delivery.message.record_size();
    });
    if (window_bytes_ > kWindowBytesMax && window_positions_ > 1) {
      window_positions_ = std::max<Position>(1, window_.size() / 2);
      window_.clear();
      reader_.reset();
    } else if (step == Step::end) {
      skipped_ += reader_->skipped();
      reader_.reset();
      if (window_.empty()) next_ = window_first_ - 1;
      if (window_bytes_ < kWindowBytesMax / 4)
        window_positions_ = std::min(2 * window_positions_, kWindowPositionsMax);
    }
    return step == Step::reading ? step : Step::more;
  }

  Position next_;
  Position window_first_{0}, window_positions_{8};
  std::size_t window_bytes_{0};
  std::optional<ForwardCursor> reader_;
  std::vector<Kept> window_;
};

/// Finds the first message of a stream that has arrived at a time or later, by bisection, and then
/// continues with another cursor.
class TimeCursor final : public MessageCursor {
 public:
  explicit TimeCursor(const Start& start) : start_(start) {}

  Step advance(broker::ServedQueue& queue, const Visit& visit) override {
    if (cursor_) {
      const Step step = cursor_->advance(queue, visit);
      skipped_ = cursor_->skipped();
      return step;
    }
    low_ = first_ready_from(queue, low_);
    high_ = std::min(high_, end_position_of(queue));
    if (low_ >= high_) {
      cursor_ = make({start_.is_backward ? low_ - 1 : low_, {}, start_.until, start_.is_backward});
      return Step::more;
    }
    const Position probe = low_ + (high_ - low_) / 2;
    // A backward listing includes the messages of that very millisecond too.
    const auto first_late_ms = static_cast<std::uint64_t>(*start_.time_ms) + start_.is_backward;
    bool is_early = false;
    const auto judge = [&](const broker::Delivery& delivery) {
      is_early = delivery.message.timestamp_ms() < first_late_ms;
    };
    if (queue.look(probe, judge) == Peeked::reading) return Step::reading;
    if (is_early)
      low_ = probe + 1;
    else
      high_ = probe;
    return Step::more;
  }
  std::optional<Position> next() const override { return cursor_ ? cursor_->next() : std::nullopt; }
  std::uint64_t left(broker::ServedQueue& queue) const override {
    return cursor_ ? cursor_->left(queue) : queue.depth().ready;
  }

 private:
  const Start start_;
  Position low_{1}, high_{~Position{0}};
  std::unique_ptr<MessageCursor> cursor_;
};

class UnackedCursor final : public MessageCursor {
 public:
  explicit UnackedCursor(Position from) : next_(from) {}

  Step advance(broker::ServedQueue& served, const Visit& visit) override {
    broker::Queue* queue = as_plain_queue(served);  // A stream has no such messages to show.
    if (queue == nullptr || (held_.empty() && !find_held(*queue))) return Step::end;
    const broker::HeldBy held = held_.back();
    const auto show = [&](const auto& delivery) { visit(delivery, &holders_[held.holder]); };
    if (queue->browser().look_at_held(held, show) == Peeked::reading) return Step::reading;
    next_ = held.position + 1;
    held_.pop_back();
    return Step::more;  // It may have been settled meanwhile.
  }
  std::optional<Position> next() const override { return next_; }
  std::uint64_t left(broker::ServedQueue& queue) const override {
    const Position end = end_position_of(queue);
    return std::min<std::uint64_t>(queue.stats().unacked, end - std::min(end, next_));
  }

 private:
  bool find_held(broker::Queue& queue) {
    constexpr std::size_t kAtOnce = 16;
    holders_.clear();
    held_ = queue.browser().held_from(next_, kAtOnce);
    std::reverse(held_.begin(), held_.end());
    // The consumers' details are copied now, because the consumers may be gone by the next step.
    for (const broker::HeldBy& held : held_)
      if (held.consumer != nullptr)
        holders_[held.holder] = {{"channel", held.consumer->channel_name},
                                 {"consumer_tag", held.consumer->tag},
                                 {"user", held.consumer->user}};
    return !held_.empty();
  }

  Position next_;
  std::vector<broker::HeldBy> held_;  ///< in reverse order
  std::map<broker::HolderId, boost::json::object> holders_;
};

}  // namespace

Position end_position_of(broker::ServedQueue& queue) {
  const broker::Queue* plain = as_plain_queue(queue);
  return plain != nullptr ? plain->next_position() : index_of_stream(queue).next();
}

std::unique_ptr<MessageCursor> MessageCursor::make(const Start& start) {
  if (start.is_unacked) return std::make_unique<UnackedCursor>(start.position.value_or(1));
  if (start.time_ms && !start.position) return std::make_unique<TimeCursor>(start);
  if (start.is_backward)
    return std::make_unique<BackwardCursor>(start.position.value_or(~Position{0}));
  return std::make_unique<ForwardCursor>(start.position.value_or(1), start.until);
}

}  // namespace warren::server
