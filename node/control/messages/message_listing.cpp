#include "node/control/messages/message_listing.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/encoding.h"
#include "node/control/messages/message_cursor.h"
#include "node/control/messages/message_row.h"
#include "node/control/messages/queue_work.h"
#include "node/control/messages/text_search.h"
#include "node/queues/stream/stream_start.h"

namespace warren::server {

namespace json = boost::json;

namespace {

constexpr std::int64_t kListedMessagesMax = 1'000;
constexpr std::size_t kListedPayloadsMax = 256 << 10;  // bytes in one call
constexpr std::int64_t kListedPayloadMax = 128 << 10;  // bytes of one message
constexpr std::size_t kRecordPieceMax = 256 << 10;
constexpr std::size_t kSearchTextMax = 255;

class MessageListing final : public QueueWork {
 public:
  MessageListing(const AdminCall& call, const metadata::QueueDef& queue,
                 const MessageCursor::Start& start)
      : QueueWork(call, queue.uid, "browse_messages"),
        cursor_(MessageCursor::make(start)),
        until_(start.until),
        is_stream_(broker::is_stream(queue)),
        text_(call.text("text")),
        part_{static_cast<std::size_t>(std::max<std::int64_t>(0, call.number("payload_from", 0))),
              static_cast<std::size_t>(std::clamp<std::int64_t>(
                  call.number("truncate", kListedPayloadMax), 0, kListedPayloadMax))},
        rows_left_(std::clamp<std::int64_t>(call.number("limit", 100), 1, kListedMessagesMax)) {}

 private:
  /// A message under examination. The block keeps its bytes, also if it leaves the queue.
  struct Candidate {
    Candidate(const broker::Delivery& found, const json::object* held_by, std::string_view text)
        : delivery(found), block(*found.block), search(found.message, text) {
      if (held_by != nullptr) holder = held_by->empty() ? json::value() : json::value(*held_by);
    }

    const broker::Delivery delivery;
    const BlockRef block;
    std::optional<json::value> holder;
    TextSearch search;
  };

  bool step(broker::ServedQueue& queue) override {
    if (!until_) until_ = end_position_of(queue);
    // Each call finishes at least one message, so a search ends however large the bodies are.
    const bool is_late = time_is_over() && examined_ != 0;
    if (candidate_) return is_late ? end(queue, candidate_->delivery.position) : examine();
    if (const auto next = cursor_->next();
        next && (rows_left_ == 0 || bytes_ >= kListedPayloadsMax || time_is_over()))
      return end(queue, *next);
    const auto visit = [this](const broker::Delivery& delivery, const json::object* holder) {
      candidate_.emplace(delivery, holder, text_);
    };
    switch (cursor_->advance(queue, visit)) {
      case MessageCursor::Step::more: return !candidate_ || examine();
      case MessageCursor::Step::reading: return wait_for_it();
      case MessageCursor::Step::end: break;
    }
    return end(queue, 0);
  }

  bool examine() {
    using enum TextSearch::Outcome;
    switch (candidate_->search.step()) {
      case running: return true;
      case found: show(*candidate_); break;
      case absent: break;
      case other_compression: count_unread("other_compression", 1); break;
      case damaged: count_unread("damaged", 1); break;
      case too_large: count_unread("too_large", 1); break;
    }
    ++examined_;
    candidate_.reset();
    return true;
  }

  void count_unread(const char* reason, std::uint64_t count) {
    if (count == 0) return;
    json::value& sum = unread_[reason];
    sum = (sum.is_null() ? 0 : sum.get_uint64()) + count;
  }

  void show(const Candidate& candidate) {
    const broker::Delivery& delivery = candidate.delivery;
    json::object row = message_row(delivery.message, part_);
    row["id"] = id_of(uid_, delivery.position);
    row["delivery_count"] = delivery.delivery_count;
    if (is_stream_) row["offset"] = delivery.position - 1;
    if (candidate.holder)
      row["holder"] = *candidate.holder;
    else
      row["redelivered"] = delivery.redelivered;
    bytes_ += row["payload"].get_string().size();
    if (const std::int64_t from = call_.number("record_from", -1); from >= 0) {
      const std::string_view record = delivery.message.record();
      const std::string_view piece =
          record.substr(std::min(static_cast<std::size_t>(from), record.size()), kRecordPieceMax);
      row["record"] = to_base64(piece);
      row["record_bytes"] = record.size();
      bytes_ += piece.size();
    }
    --rows_left_;
    call_.sink->row(row);
  }

  /// `next` is 0 at the end of the queue.
  bool end(broker::ServedQueue& queue, broker::Position next) {
    count_unread("other_compression", cursor_->skipped());
    call_.sink->done(
        json::object{{"next", next == 0 ? json::value() : json::value(id_of(uid_, next))},
                     {"until", id_of(uid_, *until_)},
                     {"examined", examined_},
                     {"left", next == 0 ? 0 : cursor_->left(queue)},
                     {"unread", std::move(unread_)}});
    return false;
  }

  const std::unique_ptr<MessageCursor> cursor_;
  std::optional<broker::Position> until_;
  const bool is_stream_;
  const std::string text_;
  const PayloadPart part_;
  std::int64_t rows_left_;
  std::size_t bytes_{0};
  std::optional<Candidate> candidate_;
  std::uint64_t examined_{0};
  json::object unread_;
};

Result<MessageCursor::Start> start_of_listing(const AdminCall& call,
                                              const metadata::QueueDef& queue) {
  const auto refusal = [](std::string text) {
    return make_error(Errc::invalid_argument, std::move(text));
  };
  MessageCursor::Start start{{}, {}, {}, call.flag("newest"), call.flag("unacked")};
  if (call.text("text").size() > kSearchTextMax)
    return refusal("the text to look for has at most 255 bytes");
  if (start.is_backward && start.is_unacked)
    return refusal("unacknowledged messages are listed only from the oldest one");
  const bool has_offset = call.args.contains("offset"), has_time = call.args.contains("time");
  if ((has_offset || has_time) && !broker::is_stream(queue))
    return refusal("only a stream can be listed from an offset or a time");
  if (has_offset && has_time) return refusal("give either an offset or a time");
  if (call.number("offset", 0) < 0 || call.number("time", 0) < 0)
    return refusal("an offset or a time cannot be negative");
  if (has_offset) start.position = static_cast<broker::Position>(call.number("offset", 0)) + 1;
  if (has_time) start.time_ms = call.number("time", 0);
  for (const auto& [key, into] : {std::pair{"from", &start.position}, {"until", &start.until}}) {
    const std::string id = call.text(key);
    if (!id.empty()) *into = position_of(id, queue.uid);
    if (!id.empty() && !*into) return refusal(fmt::format("'{}' is not a message id", id));
  }
  return start;
}

}  // namespace

void list_messages_here(const AdminCall& call, const metadata::QueueDef& queue) {
  const auto start = start_of_listing(call, queue);
  if (!start) return call.sink->fail(start.error());
  std::make_shared<MessageListing>(call, queue, *start)->go_on();
}

}  // namespace warren::server
