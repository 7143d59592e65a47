#include "node/control/messages/dead_letter_batches.h"

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <map>
#include <set>
#include <span>

#include "node/broker/definitions/admission.h"
#include "node/control/messages/arrival.h"
#include "node/control/messages/last_death.h"
#include "node/control/messages/queue_work.h"
#include "node/control/messages/send_back_report.h"
#include "node/control/messages/taken_messages.h"
#include "node/queues/contents/served_contents.h"
#include "node/queues/queue/queue.h"
#include "node/queues/queue/transfers.h"

namespace warren::server {

namespace json = boost::json;
using broker::Position;
using broker::ServedContents;

namespace {

static_assert(kDeadLetterBatch <= broker::Transfers::kKept);

constexpr std::int64_t kListedLettersMax = 1'000;
constexpr std::size_t kListedBytesMax = 8 << 20;  // of the records that one call reads
constexpr Millis kBatchTimeMax = 15'000;          // enough for a target to elect a leader

/// Works through a list of positions, and frees the bodies that it has read for that.
class LetterWork : public QueueWork {
 public:
  LetterWork(const AdminCall& call, const std::shared_ptr<broker::Queue>& queue,
             std::vector<Position> positions, const char* cause)
      : QueueWork(call, queue->def().uid, cause, kBatchTimeMax),
        positions_(std::move(positions)),
        queue_(queue) {}

 protected:
  /// Handles the message at position(). Returns false if it must be tried again.
  virtual bool visit(broker::Queue& queue, const broker::MessageView& message) = 0;
  virtual bool has_enough() const { return time_is_over(); }
  /// Returns false if it must be tried again.
  virtual bool answer(broker::Queue& queue) = 0;

  Position position() const { return positions_[at_]; }

  const std::vector<Position> positions_;
  std::size_t at_{0};
  const std::weak_ptr<broker::Queue> queue_;  ///< as of the leadership under which the call began

 private:
  bool step(broker::ServedQueue& served) final {
    const auto queue = queue_.lock();
    if (queue.get() != &served || !ServedContents::can_read(*queue)) {
      on_queue_lost();
      call_.sink->fail(Errc::unavailable, "the queue's leader has changed");
      return false;
    }
    if (at_ == positions_.size() || has_enough()) {
      if (!answer(*queue)) return wait_for_it();
      ServedContents::free_bodies(*queue, positions_);
      return false;
    }
    if (queue->browser().next_ready(position()) == position()) {
      const auto message = ServedContents::open_first(*queue, std::span(positions_).subspan(at_));
      if (!message || !visit(*queue, message)) return wait_for_it();
    }
    ++at_;
    return true;
  }
};

class LetterListing final : public LetterWork {
 public:
  using LetterWork::LetterWork;

 private:
  bool visit(broker::Queue& queue, const broker::MessageView& message) override {
    const LastDeath death = last_death(message, queue.def().name).value_or(LastDeath());
    json::object row(7);
    row["id"] = id_of(uid_, position());
    row["queue"] = death.queue;
    row["reason"] = death.reason;
    row["count"] = death.queue.empty() ? 0 : death.count;
    row["exchange"] = death.exchange;
    row["routing_key"] = death.routing_key;
    row["payload_bytes"] = message.body_size();
    call_.sink->row(row);
    bytes_ += message.record_size();
    return true;
  }

  bool has_enough() const override { return bytes_ >= kListedBytesMax || time_is_over(); }

  bool answer(broker::Queue& queue) override {
    if (at_ == 0 && !positions_.empty()) {
      call_.sink->fail(Errc::timeout,
                       fmt::format("message {} cannot be read", id_of(uid_, position())));
      return true;
    }
    json::object result{
        {"at", at_}, {"until", call_.number("until", 0)}, {"ready", queue.depth().ready}};
    const auto next = at_ == 0 ? std::nullopt : queue.browser().next_ready(positions_[at_ - 1] + 1);
    if (next && *next < static_cast<Position>(call_.number("until", 0))) {
      result["next"] = id_of(uid_, *next);
      result["warnings"].emplace_array().emplace_back(
          "more messages follow; continue with --from " + id_of(uid_, *next));
    }
    call_.sink->done(result);
    return true;
  }

  std::size_t bytes_{0};
};

/// It lives until every target has answered, even if the call has ended before.
class LetterSending final : public LetterWork {
 public:
  using LetterWork::LetterWork;

 private:
  static LetterOutcome outcome_of(Arrival arrival) {
    switch (arrival) {
      case Arrival::stored: return LetterOutcome::sent;
      case Arrival::refused: return LetterOutcome::refused;
      case Arrival::queue_gone: return LetterOutcome::no_queue;
      case Arrival::unknown: return LetterOutcome::unconfirmed;
      case Arrival::unreachable: break;
    }
    return LetterOutcome::unreachable;
  }

  bool visit(broker::Queue& queue, const broker::MessageView& message) override {
    broker::Broker& broker = call_.broker();
    const auto death = last_death(message, queue.def().name);
    if (!death) return true;
    const auto target = broker.endpoint(queue.def().vhost, death->queue);
    if (!target || refusing_.contains(target->def().uid)) {
      outcomes_[at_] = target ? LetterOutcome::refused : LetterOutcome::no_queue;
      return true;
    }
    if (!broker.flow().has_room() || would_overtake(target->def().uid)) return false;
    BlockRef record;
    const auto taken = queue.browser().take(holder_, position(), [&](const broker::Delivery& one) {
      const broker::MessageSource source{uid_, one.position, one.message.timestamp_ms()};
      const auto now = static_cast<std::uint64_t>(broker.wall_ms());
      record = sent_back_record(one.message, *death, now, source);
    });
    if (record) send(*target, std::move(record));
    return taken != broker::Peeked::reading;
  }

  /// A commit for a target without a leader is logged only after the election. A commit that begins
  /// just after the election is logged at once, so it has to wait for the earlier ones.
  bool would_overtake(metadata::QueueUid target) {
    if (unconfirmed_.empty()) awaited_targets_.clear();
    if (!call_.broker().queues().leaderless().contains(target))
      return awaited_targets_.contains(target);
    awaited_targets_.insert(target);
    return false;
  }

  void send(broker::QueueEndpoint& target, BlockRef record) {
    outcomes_[at_] = LetterOutcome::unconfirmed;
    if (unconfirmed_.empty()) watch_queue();
    unconfirmed_.emplace(at_, nullptr);
    const auto done = [this, self = shared_from_this(), index = at_,
                       uid = target.def().uid](Arrival arrival) { settle(index, uid, arrival); };
    auto batch = send_taken(*this, queue_.lock(), holder_, target,
                            {{position(), std::move(record)}}, done, true);
    if (const auto open = unconfirmed_.find(at_); open != unconfirmed_.end())
      open->second = std::move(batch);
  }

  void settle(std::size_t index, metadata::QueueUid target, Arrival arrival) {
    if (unconfirmed_.erase(index) == 0) return;  // it was withdrawn
    if (unconfirmed_.empty()) timer_.cancel();
    const auto queue = call_.app_runs() ? queue_.lock() : nullptr;
    if (!queue) return;
    const bool stored = arrival == Arrival::stored;
    outcomes_[index] = outcome_of(arrival);
    if (!stored) refusing_.insert(target);
    call_.broker().queues().faults().guard(
        uid_, [&] { queue->browser().settle(holder_, positions_[index], stored); });
    call_.node.loop().want_turn();
  }

  /// Notices the loss of the queue after the call has ended.
  void watch_queue() {
    timer_.expires_after(std::chrono::milliseconds(100));
    timer_.async_wait([this, self = shared_from_this()](boost::system::error_code cancelled) {
      if (cancelled || unconfirmed_.empty()) return;
      const auto queue = call_.app_runs() ? call_.broker().queues().queue(uid_) : nullptr;
      if (!queue || queue != queue_.lock()) return on_queue_lost();
      watch_queue();
    });
  }

  /// The next leader sends these messages again, and a target would not recognise a much later
  /// copy.
  void on_queue_lost() override {
    for (const auto& [index, batch] : std::exchange(unconfirmed_, {}))
      if (batch) batch->withdrawn = true;
  }

  bool answer(broker::Queue& queue) override {
    if (!unconfirmed_.empty() && !time_is_over()) return false;
    json::array outcomes;
    for (std::size_t i = 0; i < at_; ++i) {
      // An earlier call, perhaps to a former leader, may have committed a message that is still on
      // its way. The caller would ask the target too early, and report the message as missing.
      const bool is_under_way = outcomes_[i] == LetterOutcome::missing &&
                                queue.browser().is_being_committed(positions_[i]);
      if (is_under_way && !time_is_over()) return false;
      outcomes.emplace_back(outcome_name(is_under_way ? LetterOutcome::unconfirmed : outcomes_[i]));
    }
    queue.ask_settled([sink = call_.sink, outcomes](const broker::Asked<bool>& settled) {
      if (settled.error != broker::QueueError::none)
        return sink->fail(Errc::unavailable, "the queue's leader has changed");
      if (outcomes.empty()) return sink->fail(Errc::timeout, "the queue hands out no message");
      sink->done(json::object{{"outcomes", outcomes}});
    });
    return true;
  }

  const broker::HolderId holder_{call_.broker().next_holder()};
  std::vector<LetterOutcome> outcomes_ = std::vector(positions_.size(), LetterOutcome::missing);
  std::set<metadata::QueueUid> refusing_;
  std::set<metadata::QueueUid> awaited_targets_;  ///< had no leader when a message was sent
  std::map<std::size_t, broker::PublishBatchRef> unconfirmed_;
  boost::asio::steady_timer timer_{call_.node.loop().io()};
};

/// Returns the call's queue if this node leads it. Otherwise the call is passed on, or fails.
std::shared_ptr<broker::Queue> led_letter_queue(const AdminCall& call, const char* method) {
  broker::Broker& broker = call.broker();
  const auto* def = broker.catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr || def->delays) {
    call.sink->fail(Errc::not_found,
                    fmt::format("no queue '{}' in vhost '{}'", call.text("name"), call.vhost()));
    return nullptr;
  }
  if (def->type == metadata::QueueType::stream) {
    call.sink->fail(Errc::invalid_argument,
                    "messages cannot leave a stream, so they cannot be sent back");
    return nullptr;
  }
  // A new leader does not know all its ready messages until it has taken over.
  if (auto queue = broker.queues().queue(def->uid); queue && ServedContents::can_read(*queue))
    return queue;
  const auto* leader = broker.catalogue().find_member(
      def->moves() ? broker.queues().leader_of(def->uid) : def->home);
  const bool passed_on = call.args.contains("of_cluster");
  if (leader == nullptr || leader->name == call.node.settings().node_name || passed_on) {
    call.sink->fail(Errc::unavailable, broker.home_down_text(*def));
    return nullptr;
  }
  call.node.cluster().ask_members(
      {leader->name}, method, call.args, call.within(kBatchTimeMax),
      [sink = call.sink](const std::vector<transport::NodeAnswer>& answers) {
        if (answers.empty()) return sink->fail(Errc::unavailable, "the queue's node is down");
        const auto& answer = answers.front().answer;
        if (!answer) return sink->fail(answer.error());
        for (const auto& row : answer->rows) sink->row(row);
        sink->done(answer->result);
      });
  return nullptr;
}

Result<std::vector<Position>> named_positions(const json::value& ids, metadata::QueueUid uid) {
  if (!ids.is_array() || ids.get_array().size() > kDeadLetterBatch)
    return make_error(Errc::invalid_argument, "ids must be a list of at most 256 message ids");
  std::vector<Position> positions;
  for (const json::value& id : ids.get_array()) {
    const auto position = id.is_string() ? position_of(id.get_string(), uid) : std::nullopt;
    if (!position) return make_error(Errc::invalid_argument, "ids must be those of messages");
    positions.push_back(*position);
  }
  return positions;
}

Result<std::vector<Position>> ready_positions(const AdminCall& call, broker::Queue& queue) {
  const std::string from = call.text("from");
  auto next = from.empty() ? std::optional<Position>(1) : position_of(from, queue.def().uid);
  if (next.value_or(0) == 0)
    return make_error(Errc::invalid_argument,
                      fmt::format("'{}' is not a message id of this queue", from));
  const std::int64_t limit = call.number("limit", 100);
  if (limit < 1 || limit > kListedLettersMax)
    return make_error(Errc::invalid_argument, "limit must be between 1 and 1000");
  const auto until = static_cast<Position>(call.number("until", 0));
  const broker::Browser browser = queue.browser();
  std::vector<Position> positions;
  for (next = browser.next_ready(next.value_or(1));
       next && *next < until && std::ssize(positions) < limit; next = browser.next_ready(*next + 1))
    positions.push_back(*next);
  return positions;
}

}  // namespace

void list_dead_letters(AdminCall& call) {
  const auto queue = led_letter_queue(call, "list_dead_letters");
  if (!queue) return;
  if (call.number("until", 0) <= 0) call.args["until"] = queue->next_position();
  const json::value* ids = call.args.if_contains("ids");
  auto positions =
      ids != nullptr ? named_positions(*ids, queue->def().uid) : ready_positions(call, *queue);
  if (!positions) return call.sink->fail(positions.error());
  std::make_shared<LetterListing>(call, queue, std::move(*positions), "list_dead_letters")->go_on();
}

void send_back_batch(AdminCall& call) {
  if (const auto primary = broker::check_primary(call.broker().catalogue()); !primary)
    return call.sink->fail(primary.error());
  const auto queue = led_letter_queue(call, "send_back_batch");
  if (!queue) return;
  auto positions = named_positions(call.args["ids"], queue->def().uid);
  if (!positions) return call.sink->fail(positions.error());
  std::make_shared<LetterSending>(call, queue, std::move(*positions), "send_back_batch")->go_on();
}

void count_sent_back(AdminCall& call) {
  const auto queue = led_letter_queue(call, "count_sent_back");
  if (!queue) return;
  const auto source = static_cast<metadata::QueueUid>(call.number("source", 0));
  const auto positions = named_positions(call.args["ids"], source);
  if (!positions) return call.sink->fail(positions.error());
  const broker::Browser browser = queue->browser();
  const auto arrived = std::ranges::count_if(
      *positions, [&](Position p) { return browser.has_received(source, p); });
  call.sink->done(json::object{{"arrived", arrived}});
}

}  // namespace warren::server
