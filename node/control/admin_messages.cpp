// Control methods that inspect, remove or move individual messages of a queue. Each call works
// until its time is up, and returns the position at which the next call continues.

#include <fmt/format.h>

#include "node/broker/obeyed_settings.h"
#include "node/broker/oversight/queue_protection.h"
#include "node/control/admin.h"
#include "node/control/admin_copies.h"
#include "node/control/messages/arrival.h"
#include "node/control/messages/key_listing.h"
#include "node/control/messages/message_listing.h"
#include "node/control/messages/queue_work.h"
#include "node/control/messages/send_back.h"
#include "node/message/copy_record.h"
#include "node/queues/queue/queue.h"

namespace warren::server {

namespace json = boost::json;
using broker::Peeked;
using broker::Position;

namespace {

constexpr std::int64_t kRowsMax = 1'000;  // ids in one call
constexpr std::size_t kUnderWay = 64;     // messages in flight to the target queue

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

/// `search_messages` is the same method under the name that release 0.8.0 uses for some arguments.
void list_messages_as(const char* method, AdminCall& call) {
  constexpr Millis kLargestBodyMs = 10'000;
  const auto list = [&](const metadata::QueueDef& def) { list_messages_here(call, def); };
  at_home(call, method, list, call.text("text").empty() ? 0 : kLargestBodyMs);
}

void list_message_groups(AdminCall& call) {
  const auto list = [&](const metadata::QueueDef& def) { list_keys_here(call, def.uid); };
  at_home(call, "list_message_groups", list, kKeyListingMs);
}

bool drops_when_full(const broker::Broker& broker, const metadata::QueueDef& def) {
  const broker::QueueSettings settings = obeyed_settings(broker, def, broker.policies_for(def));
  return (settings.max_length || settings.max_length_bytes) &&
         settings.overflow == broker::Overflow::drop_head;
}

void move_messages(AdminCall& call) {
  const std::string target = call.text("target");
  const auto* target_def = call.broker().catalogue().find_queue(call.vhost(), target);
  if (!target.empty() && target_def == nullptr)
    return call.sink->fail(
        Errc::not_found,
        fmt::format("no queue '{}' in vhost '{}' to move them to", target, call.vhost()));
  if (target == call.text("name"))
    return call.sink->fail(Errc::invalid_argument, "a queue's messages cannot be moved to itself");
  if (call.flag("refuse_drops") && target_def != nullptr &&
      drops_when_full(call.broker(), *target_def))
    return call.sink->fail(
        Errc::conflict,
        fmt::format("queue '{}' has a length limit that drops its oldest messages; give "
                    "--allow-drops if it has room, or if they may go",
                    target));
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
  table["browse_messages"] = reading(
      Needs::app_and_vhost, [](AdminCall& call) { list_messages_as("browse_messages", call); });
  table["search_messages"] = reading(
      Needs::app_and_vhost, [](AdminCall& call) { list_messages_as("search_messages", call); });
  table["list_message_groups"] =
      reading(Needs::app_and_vhost, list_message_groups, Awaits::leaders);
  table["move_messages"] = {Needs::app_and_vhost, move_messages};
  add_dead_letter_methods(table);
}

}  // namespace warren::server
