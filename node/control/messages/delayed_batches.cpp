#include "node/control/messages/delayed_batches.h"

#include <algorithm>
#include <array>

#include "base/encoding.h"
#include "base/text.h"
#include "node/control/messages/queue_work.h"
#include "node/queues/queue/delays/delayed_search.h"
#include "node/queues/queue/queue.h"

namespace warren::server {

namespace json = boost::json;
using broker::DelayedAction;
using broker::DelayedSearch;

namespace {

std::string delay_place_text(broker::DelayPlace place) {
  return fmt::format("{}-{}-{}", static_cast<int>(place.stage()), place.due_ms(), place.position());
}

json::object delayed_message_row(broker::DelayPlace place, const broker::MessageView& message) {
  constexpr std::array kStages{"routing", "released", "waiting"};
  const std::string id = broker::message_id_of(message);
  json::object row{{"message_id", id},
                   {"place", delay_place_text(place)},
                   {"due_at", place.due_ms()},
                   {"published_at", static_cast<std::int64_t>(message.timestamp_ms())},
                   {"state", kStages.at(static_cast<std::size_t>(place.stage()))},
                   {"routing_key", json::string(message.routing_key())},
                   {"payload_bytes", message.body_size()}};
  if (printable(id) != id) row["message_id_base64"] = to_base64(id);
  return row;
}

class DelayedBatch final : public QueueWork {
 public:
  DelayedBatch(const AdminCall& call, const std::shared_ptr<broker::Queue>& queue,
               DelayedSearch::Request request)
      : QueueWork(call, queue->def().uid, kDelayedBatchMethod, kLongestMs),
        queue_(queue),
        search_(with_rows(std::move(request))) {}

 private:
  static constexpr Millis kLongestMs = 1'000;

  DelayedSearch::Request with_rows(DelayedSearch::Request request) {
    request.show = [this](broker::DelayPlace place, const broker::MessageView& message) {
      rows_.emplace_back(delayed_message_row(place, message));
    };
    return request;
  }

  bool step(broker::ServedQueue& served) override {
    const auto queue = queue_.lock();
    if (queue.get() != &served) return fail(Errc::unavailable, "its leader has changed");
    const DelayedSearch::Step result = search_.step(*queue);
    if (result == DelayedSearch::Step::damaged)
      return fail(Errc::corruption, "a stored message cannot be read; see the log of its leader");
    if (result == DelayedSearch::Step::done || time_is_over()) return answer(*queue);
    return result == DelayedSearch::Step::more || wait_for_it();
  }

  bool fail(Errc code, const char* why) const {
    call_.sink->fail(code, why);
    return false;
  }

  bool answer(broker::Queue& queue) {
    const DelayedSearch::Outcome& outcome = search_.outcome();
    if (!outcome.has_begun) {
      call_.sink->done(json::object{{"postponed", "its leader is still reading the messages"}});
      return false;
    }
    json::object result{{"handled", outcome.handled},
                        {"too_late", outcome.too_late},
                        {"total", outcome.total},
                        {"until", queue.next_position()}};
    result["messages"] = std::move(rows_);
    result["found"] = json::array(outcome.found_ids.begin(), outcome.found_ids.end());
    if (const auto next = search_.next()) result["next"] = delay_place_text(*next);
    queue.ask_settled([sink = call_.sink, result = std::move(result)](broker::Asked<bool> settled) {
      if (settled.error != broker::QueueError::none)
        return sink->fail(Errc::unavailable, "its leader has changed");
      sink->done(result);
    });
    return false;
  }

  const std::weak_ptr<broker::Queue> queue_;
  json::array rows_;
  DelayedSearch search_;
};

}  // namespace

std::optional<broker::DelayPlace> parse_delay_place(std::string_view text) {
  if (text.empty()) return broker::DelayPlace();
  std::array<std::uint64_t, 3> numbers{};
  for (std::uint64_t& number : numbers) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    const bool is_last = &number == &numbers.back();
    if (error != std::errc{} || !(is_last ? text.empty() : text.starts_with('-')))
      return std::nullopt;
    if (!is_last) text.remove_prefix(1);
  }
  const auto [stage, due_ms, position] = numbers;
  if (stage > static_cast<std::uint64_t>(broker::DelayStage::waiting)) return std::nullopt;
  return broker::DelayPlace(static_cast<broker::DelayStage>(stage), static_cast<Millis>(due_ms),
                            position);
}

void delayed_batch(AdminCall& call) {
  // A copy applies the changes of a batch in one turn, and the rows are encoded in one turn.
  constexpr std::int64_t kChanges = 512, kRows = 100;
  const auto queue =
      call.broker().queues().queue(static_cast<metadata::QueueUid>(call.number("uid", 0)));
  if (!queue) return call.sink->done(json::object{{"postponed", "it has no leader"}});
  if (queue->settings().passive)
    return call.sink->fail(Errc::conflict,
                           "it is inert or on a standby, and has no schedule until it is active");
  const std::string place = call.text("from");
  const bool is_only_first = place.starts_with(kOnlyPlaceMark);
  const auto from = parse_delay_place(std::string_view(place).substr(is_only_first ? 1 : 0));
  const std::int64_t action = call.number("action", -1);
  if (!from || action < 0 || action > static_cast<std::int64_t>(DelayedAction::release))
    return call.sink->fail(Errc::invalid_argument, "the batch has no valid place or action");
  DelayedSearch::Request request{.action = static_cast<DelayedAction>(action), .from = *from};
  request.is_only_first = is_only_first;
  request.until = static_cast<broker::Position>(call.number("until", INT64_MAX));
  const std::int64_t most = request.action == DelayedAction::list ? kRows : kChanges;
  request.limit =
      static_cast<std::uint64_t>(std::clamp<std::int64_t>(call.number("limit", most), 0, most));
  if (const auto* ids = call.args["ids"].if_array())
    for (const json::value& id : *ids) {
      if (!id.is_string()) return call.sink->fail(Errc::invalid_argument, "ids must be strings");
      request.ids.emplace(std::string_view(id.get_string()));
    }
  std::make_shared<DelayedBatch>(call, queue, std::move(request))->go_on();
}

}  // namespace warren::server
