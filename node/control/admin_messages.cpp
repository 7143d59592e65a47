// Control methods that inspect, remove or move individual messages of a queue. Each call works
// until its time is up, and returns the position at which the next call continues.

#include <fmt/format.h>

#include "node/broker/oversight/queue_protection.h"
#include "node/control/admin.h"
#include "node/control/admin_copies.h"
#include "node/control/message_row.h"
#include "node/control/messages/arrival.h"
#include "node/control/messages/key_listing.h"
#include "node/control/messages/queue_work.h"
#include "node/control/messages/send_back.h"
#include "node/message/copy_record.h"
#include "node/queues/queue/queue.h"

namespace warren::server {

namespace json = boost::json;
using broker::Peeked;
using broker::Position;

namespace {

constexpr std::int64_t kRowsMax = 1'000;          // rows or ids in one call
constexpr std::size_t kBytesMax = 256 * 1024;     // of the payloads that one call shows
constexpr std::int64_t kPayloadMax = 128 * 1024;  // of one message
constexpr std::size_t kUnderWay = 64;             // messages in flight to the target queue
constexpr std::size_t kWordMax = 255;

// ---- inspection ---------------------------------------------------------------------------------

class Look final : public QueueWork {
 public:
  Look(const AdminCall& call, metadata::QueueUid uid, Position from)
      : QueueWork(call, uid, "browse_messages"),
        next_(from),
        word_(call.text("text")),
        unacked_(call.flag("unacked")),
        left_(std::clamp<std::int64_t>(call.number("limit", 100), 1, kRowsMax)) {
    for (char& c : word_)
      if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    part_.from =
        static_cast<std::size_t>(std::max<std::int64_t>(0, call.number("payload_from", 0)));
    part_.most = static_cast<std::size_t>(
        std::clamp<std::int64_t>(call.number("truncate", kPayloadMax), 0, kPayloadMax));
  }

 private:
  bool step(broker::ServedQueue& queue) override {
    if (left_ == 0 || bytes_ >= kBytesMax || time_is_over()) return end(true);
    auto* const held = unacked_ ? dynamic_cast<broker::Queue*>(&queue)
                                : nullptr;  // a stream has no unacknowledged messages to show
    if (unacked_ && held == nullptr) return end(false);
    switch (unacked_ ? look_at_held(*held)
                     : queue.look(next_, [this](const auto& d) { show(d, nullptr); })) {
      case Peeked::shown: return true;
      case Peeked::reading: return wait_for_it();
      case Peeked::none: break;
    }
    return end(false);
  }

  Peeked look_at_held(broker::Queue& queue) {
    constexpr std::size_t kAtOnce = 16;
    if (held_.empty()) {
      held_ = queue.browser().held_from(next_, kAtOnce);
      std::reverse(held_.begin(), held_.end());
      if (held_.empty()) return Peeked::none;
      // The consumers' details are copied now, because the consumers may be gone by the next step.
      for (const auto& held : held_) {
        json::object& who = holders_[held.holder];
        if (held.consumer != nullptr)
          who = {{"channel", held.consumer->channel_name},
                 {"consumer_tag", held.consumer->tag},
                 {"user", held.consumer->user}};
      }
    }
    const auto& held = held_.back();
    const Peeked looked =
        queue.browser().look_at_held(held, [&](const auto& d) { show(d, &holders_[held.holder]); });
    if (looked == Peeked::reading) return looked;
    next_ = held.position + 1;
    held_.pop_back();
    if (held_.empty()) holders_.clear();
    return Peeked::shown;  // or it was settled meanwhile
  }

  void show(const broker::Delivery& delivery, const json::object* holder) {
    next_ = delivery.position + 1;
    if (!message_has(delivery.message, word_)) return;
    json::object row = message_row(delivery.message, part_);
    row["id"] = id_of(uid_, delivery.position);
    row["delivery_count"] = delivery.delivery_count;
    if (holder == nullptr)
      row["redelivered"] = delivery.redelivered;
    else
      row["holder"] = holder->empty() ? json::value() : json::value(*holder);
    bytes_ += row["payload"].get_string().size();
    --left_;
    call_.sink->row(row);
  }

  bool end(bool more) {
    call_.sink->done(json::object{{"next", more ? json::value(id_of(uid_, next_)) : nullptr}});
    return false;
  }

  Position next_;
  std::string word_;
  const bool unacked_;
  std::int64_t left_;
  PayloadPart part_;
  std::size_t bytes_{0};
  std::vector<broker::HeldBy> held_;  ///< in reverse order
  std::map<broker::HolderId, json::object> holders_;
};

// ---- removing and moving ------------------------------------------------------------------------

class Move final : public QueueWork {
 public:
  Move(const AdminCall& call, metadata::QueueUid uid, std::vector<Position> chosen)
      : QueueWork(call, uid, "move_messages"),
        target_(call.text("target")),
        chosen_(std::move(chosen)),
        all_(call.flag("all")),
        from_(static_cast<Position>(std::max<std::int64_t>(1, call.number("from", 1)))),
        end_(static_cast<Position>(std::max<std::int64_t>(0, call.number("until", 0)))),
        holder_(call.broker().next_holder()) {}

  ~Move() override {
    if (!call_.app_runs()) return;
    if (const auto queue = call_.broker().queues().queue(uid_)) queue->release(holder_);
  }

 private:
  bool step(broker::ServedQueue& served) override {
    auto* const queue = dynamic_cast<broker::Queue*>(&served);
    return queue == nullptr ? refuse_stream() : step(*queue);
  }
  bool refuse_stream() {
    call_.sink->fail(Errc::unsupported,
                     "messages of a stream stay where they are: they cannot be moved or dropped");
    return false;
  }
  bool step(broker::Queue& queue) {
    if (end_ == 0) end_ = queue.next_position();  // later messages stay
    const bool enough = time_is_over() || !refusal_.empty();
    if (enough || at_end(queue)) return end(queue, enough);
    if (under_way_ >= kUnderWay) {
      waits_ = true;
      return false;
    }
    const auto target = target_.empty() ? nullptr : call_.broker().endpoint(call_.vhost(), target_);
    if (!target_.empty() && (!target || !target->reachable())) {
      refusal_ = fmt::format("queue '{}' in vhost '{}' is gone, or cannot be reached", target_,
                             call_.vhost());
      return true;
    }
    const Position p = all_ ? from_ : chosen_[at_];
    const Peeked took = queue.browser().take(holder_, p, [&](const broker::Delivery& delivery) {
      target ? send(*target, delivery) : arrived(p, true);
    });
    if (took == Peeked::reading) return wait_for_it();
    if (took == Peeked::none) ++missing_;
    all_ ? ++from_ : ++at_;
    return true;
  }

  /// When all messages are chosen, the next one must be searched for, because positions have gaps.
  bool at_end(broker::Queue& queue) {
    if (!all_) return at_ == chosen_.size();
    const auto next = queue.browser().next_ready(from_);
    if (next) from_ = *next;
    return !next || from_ >= end_;
  }

  void send(broker::QueueEndpoint& target, const broker::Delivery& delivery) {
    const auto done = [this, self = shared_from_this(), p = delivery.position](Arrival arrival) {
      arrived(p, arrival == Arrival::stored);
    };
    broker::PublishBatchRef batch(
        new broker::PublishBatch(std::make_shared<ArrivalCheck>(call_, target.def().uid, done)));
    // The message's time to live begins anew.
    const auto now = static_cast<std::uint64_t>(call_.broker().wall_ms());
    batch->block = broker::copy_record(delivery.message, {.timestamp_ms = now});
    batch->count = 1;
    if (call_.broker().catalogue().has_flag(Feature::deduplication_window))
      batch->publisher_tag = broker::kExemptTag;
    const broker::RecordRef record{0, 0};
    ++under_way_;
    batch->expect();
    target.publish(*batch, {&record, 1});
    batch->answered();
  }

  void arrived(Position p, bool taken) {
    if (target_.empty())
      ++moved_;
    else
      --under_way_, moved_ += taken;
    const auto queue = !call_.app_runs() ? nullptr : call_.broker().queues().queue(uid_);
    const auto settle = [&] { queue->browser().settle(holder_, p, taken); };
    if (queue) call_.broker().queues().faults().guard(uid_, settle);
    if (!taken && refusal_.empty())
      refusal_ = fmt::format("queue '{}' did not take a message", target_);
    if (std::exchange(waits_, false)) go_on();
  }

  /// Answers once no message is in flight and all removed messages are settled.
  bool end(broker::Queue& queue, bool more) {
    if (under_way_ > 0) {
      waits_ = true;
      return false;
    }
    if (!refusal_.empty()) {
      call_.sink->fail(Errc::conflict,
                       fmt::format("{}; {} were moved before, all others are where they were",
                                   refusal_, moved_));
      return false;
    }
    json::object result{{"moved", moved_}, {"missing", missing_}, {"more", more},
                        {"at", at_},       {"from", from_},       {"until", end_}};
    queue.ask_settled(
        [sink = call_.sink, result = std::move(result)](const broker::Asked<bool>& settled) {
          if (settled.error != broker::QueueError::none)
            return sink->fail(
                Errc::unavailable,
                "the queue has moved to another node: check which messages are still there");
          sink->done(result);
        });
    return false;
  }

  const std::string target_;  ///< "" = the messages are dropped
  const std::vector<Position> chosen_;
  const bool all_;
  Position from_, end_;  ///< with `all_`: the remaining range
  std::size_t at_{0};    ///< index into `chosen_`
  const broker::HolderId holder_;
  std::size_t under_way_{0};
  std::uint64_t moved_{0}, missing_{0};
  bool waits_{false};
  std::string refusal_;
};

/// Calls `here` with the queue when it lives here, else passes the call on.
void at_home(AdminCall& call, const char* method,
             const std::function<void(const metadata::QueueDef&)>& here, Millis patience_ms = 0) {
  const auto* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr)
    return call.sink->fail(Errc::not_found, fmt::format("no queue '{}' in vhost '{}'",
                                                        call.text("name"), call.vhost()));
  const auto* home = call.broker().catalogue().find_member(
      def->moves() ? call.broker().queues().leader_of(def->uid) : def->home);
  if (home != nullptr && home->name != call.node.settings().node_name)
    return ask_there(call, home->name, method, patience_ms);
  if (call.broker().queues().served(def->uid) == nullptr)
    return call.sink->fail(Errc::unavailable, call.broker().home_down_text(*def));
  here(*def);
}

void browse_messages(AdminCall& call) {
  at_home(call, "browse_messages", [&](const metadata::QueueDef& def) {
    const std::string from = call.text("from");
    const auto position = from.empty() ? std::optional<Position>(1) : position_of(from, def.uid);
    if (!position)
      return call.sink->fail(Errc::invalid_argument, fmt::format("'{}' is not a message id", from));
    if (call.text("text").size() > kWordMax)
      return call.sink->fail(Errc::invalid_argument, "the text to look for has at most 255 bytes");
    std::make_shared<Look>(call, def.uid, *position)->go_on();
  });
}

void list_message_groups(AdminCall& call) {
  const auto list = [&](const metadata::QueueDef& def) { list_keys_here(call, def.uid); };
  at_home(call, "list_message_groups", list, kKeyListingMs);
}

void move_messages(AdminCall& call) {
  const std::string target = call.text("target");
  if (!target.empty() && call.broker().catalogue().find_queue(call.vhost(), target) == nullptr)
    return call.sink->fail(
        Errc::not_found,
        fmt::format("no queue '{}' in vhost '{}' to move them to", target, call.vhost()));
  if (target == call.text("name"))
    return call.sink->fail(Errc::invalid_argument, "a queue's messages cannot be moved to itself");
  at_home(call, "move_messages", [&](const metadata::QueueDef& def) {
    if (target.empty() && call.flag("all"))
      if (const auto allowed = broker::check_unprotected(call.broker(), def); !allowed)
        return call.sink->fail(allowed.error());
    std::vector<Position> chosen;
    if (const auto* ids = call.args.if_contains("ids"); ids != nullptr && ids->is_array())
      for (const auto& id : ids->get_array()) {
        const auto position = id.is_string() ? position_of(id.get_string(), def.uid) : std::nullopt;
        if (!position || chosen.size() == kRowsMax)
          return call.sink->fail(Errc::invalid_argument,
                                 "ids must be those of messages, at most 1000");
        chosen.push_back(*position);
      }
    std::make_shared<Move>(call, def.uid, std::move(chosen))->go_on();
  });
}

}  // namespace

void add_message_methods(AdminTable& table) {
  table["browse_messages"] = reading(Needs::app_and_vhost, browse_messages);
  table["list_message_groups"] =
      reading(Needs::app_and_vhost, list_message_groups, Awaits::leaders);
  table["move_messages"] = {Needs::app_and_vhost, move_messages};
  add_dead_letter_methods(table);
}

}  // namespace warren::server
