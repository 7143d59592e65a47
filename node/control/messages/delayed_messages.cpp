#include "node/control/messages/delayed_messages.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "base/encoding.h"
#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/routing/holding.h"
#include "node/control/messages/delayed_batches.h"
#include "node/queues/queue/delays/delayed_search.h"
#include "node/runtime/own_call.h"

namespace warren::server {

namespace json = boost::json;
using broker::DelayedAction;

namespace {

constexpr std::int64_t kDelayedRowsUsual = 100, kDelayedRowsMax = 1'000;

std::string delayed_exchange_name(const AdminCall& call) {
  return fmt::format("exchange '{}' in vhost '{}'", call.text("name"), call.vhost());
}

/// Asks the exchange's leader for one batch after another, and follows a change of leader.
/// Owner: the callback that it waits for.
class DelayedRequest : public std::enable_shared_from_this<DelayedRequest> {
 public:
  DelayedRequest(AdminCall call, DelayedAction action, metadata::QueueUid uid,
                 std::set<std::string> ids)
      : call_(std::move(call)), action_(action), uid_(uid), ids_(std::move(ids)) {}

  void ask_leader() {
    if (!call_.app_runs()) return give_up(Errc::unavailable, "the broker on this node has stopped");
    if (call_.sink->closed()) return give_up(Errc::cancelled, "the caller has gone");
    const metadata::Catalogue& catalogue = call_.broker().catalogue();
    const auto* def = catalogue.find_queue(uid_);
    if (def == nullptr) return give_up(Errc::not_found, "it has been deleted");
    report_progress();
    const auto* leader =
        catalogue.find_member(def->moves() ? call_.broker().queues().leader_of(uid_) : def->home);
    const auto self = shared_from_this();
    if (call_.broker().queues().queue(uid_))
      return call_own_node(call_.node, kDelayedBatchMethod, {batch_arguments(), {}}, kBatchMs,
                           [self](const Result<cluster_access::Body>& answer) {
                             answer ? self->on_batch(answer->fields)
                                    : self->on_error(answer.error());
                           });
    if (leader == nullptr || leader->name == call_.node.settings().node_name)
      return retry("it has no leader");
    call_.node.cluster().ask_members(
        {leader->name}, kDelayedBatchMethod, batch_arguments(), kBatchMs,
        [self](const std::vector<transport::NodeAnswer>& answers) {
          const auto& answer = answers.at(0).answer;
          if (!answer) return self->on_error(answer.error());
          if (!answer->result.is_object())
            return self->give_up(Errc::internal, "its leader gave no result");
          self->on_batch(answer->result.get_object());
        });
  }

 private:
  static constexpr Millis kBatchMs = 5'000, kRetryPauseMs = 100, kProgressMs = 500;
  /// The longest times without progress.
  static constexpr Millis kListingStallMs = 5'000, kChangeStallMs = 30'000;

  bool has_place() const { return call_.args.contains("place"); }
  bool lists() const { return action_ == DelayedAction::list; }
  /// A change begins with an empty listing, which finds the end of the queue. A batch that reaches
  /// the leader late can then not touch a message that was published after the answer.
  bool probes() const { return !lists() && until_ == 0; }
  Millis now() const { return call_.node.loop().steady_ms(); }

  json::object batch_arguments() const {
    json::object args{{"uid", static_cast<std::int64_t>(uid_)},
                      {"action", static_cast<int>(probes() ? DelayedAction::list : action_)},
                      {"from", has_place() ? kOnlyPlaceMark + from_ : from_}};
    if (!probes()) args["ids"] = json::array(ids_.begin(), ids_.end());
    if (until_ != 0)
      args["until"] = until_;
    else
      args["limit"] = probes() ? 0 : limit_ - handled_;
    return args;
  }

  void on_batch(const json::object& batch) {
    if (batch.contains("postponed")) return retry(text_in(batch, "postponed"));
    if (until_ == 0) total_ = integer_in(batch, "total");
    if (probes()) {
      until_ = integer_in(batch, "until", 1);
      return ask_leader();
    }
    handled_ += integer_in(batch, "handled");
    too_late_ += integer_in(batch, "too_late");
    for (const json::value& row : array_in(batch, "messages"))
      if (row.is_object()) call_.sink->row(row.get_object());
    for (const json::value& id : array_in(batch, "found"))
      if (id.is_string()) not_found_.erase(std::string(id.get_string()));
    const std::string before = std::exchange(from_, text_in(batch, "next"));
    if (from_.empty() || (lists() && handled_ >= limit_))
      return call_.sink->done(lists() ? end_of_page() : final_report());
    if (from_ == before) return retry("its leader is waiting for the disc");
    progressed_at_ = now();
    ask_leader();
  }

  void on_error(const Error& error) {
    if (error.code == Errc::conflict || error.code == Errc::invalid_argument)
      return give_up(error.code, error.text);
    is_uncertain_ |= until_ != 0;  // the batch may have been committed
    error.code == Errc::corruption ? give_up(error.code, error.text) : retry(error.text);
  }

  void retry(const std::string& why) {
    if (now() - progressed_at_ >= (lists() ? kListingStallMs : kChangeStallMs))
      return give_up(Errc::unavailable, why);
    later(call_.node, call_.sink, kRetryPauseMs,
          [self = shared_from_this()] { self->ask_leader(); });
  }

  /// An interrupted change has a result too, so the caller and the audit log learn its figures.
  void give_up(Errc code, std::string_view why) {
    std::string reason = fmt::format("{}: {}", delayed_exchange_name(call_), why);
    if (until_ == 0 && !has_reported_) return call_.sink->fail(code, std::move(reason));
    json::object report = figures();
    report["finished"] = false;
    report["reason"] = reason;
    call_.sink->done(report);
  }

  void report_progress() {
    if (lists() || now() < next_report_at_) return;
    next_report_at_ = now() + kProgressMs;
    has_reported_ = true;
    call_.sink->row(figures());
  }

  json::object figures() const {
    return {{action_ == DelayedAction::cancel ? "cancelled" : "released", handled_},
            {"too_late", too_late_},
            {"total", total_},
            {"uncertain", is_uncertain_}};
  }

  json::object final_report() const {
    json::object report = figures();
    report["finished"] = true;
    // A message that fell due during the request has left without being seen by a batch.
    if (ids_.empty() && !is_uncertain_) report["too_late"] = (has_place() ? 1 : total_) - handled_;
    json::array& ids = report["not_found"].emplace_array();
    for (const std::string& id : not_found_)
      ids.emplace_back(call_.flag("base64") ? to_base64(id) : id);
    return report;
  }

  json::object end_of_page() const {
    json::object page{{"total", total_}, {"next", nullptr}};
    if (from_.empty()) return page;
    page["next"] = from_;
    page["warnings"].emplace_array().emplace_back("more messages follow; continue with --from " +
                                                  from_);
    return page;
  }

  const AdminCall call_;
  const DelayedAction action_;
  const metadata::QueueUid uid_;
  const std::set<std::string> ids_;
  std::set<std::string> not_found_{ids_};
  const std::int64_t limit_{call_.number("limit", kDelayedRowsUsual)};
  std::string from_{call_.text(has_place() ? "place" : "from")};
  std::int64_t until_{0}, total_{0}, handled_{0}, too_late_{0};
  bool is_uncertain_{false}, has_reported_{false};
  Millis progressed_at_{now()}, next_report_at_{now() + kProgressMs};
};

/// An empty set stands for any id.
Result<std::set<std::string>> chosen_message_ids(const AdminCall& call, DelayedAction action) {
  constexpr std::size_t kIdsMax = 256, kIdBytesMax = 255;
  std::set<std::string> ids;
  if (const json::value* given = call.args.if_contains("message_ids")) {
    if (!given->is_array() || given->get_array().size() > kIdsMax)
      return make_error(Errc::invalid_argument, "message_ids must be a list of at most 256 ids");
    for (const json::value& value : given->get_array()) {
      const std::string text = value.is_string() ? std::string(value.get_string()) : "";
      const auto id = call.flag("base64") ? from_base64(text) : text;
      if (!id) return make_error(Errc::invalid_argument, "a message id is not valid base64");
      if (id->empty() || id->size() > kIdBytesMax)
        return make_error(Errc::invalid_argument, "a message id is a string of 1 to 255 bytes");
      ids.insert(*id);
    }
  }
  const std::array choices{!ids.empty(), call.args.contains("place"), call.flag("all")};
  if (action != DelayedAction::list && std::ranges::count(choices, true) != 1)
    return make_error(Errc::invalid_argument,
                      "name the messages: either message_ids or all, or one by its place");
  return ids;
}

/// Returns the queue of the exchange, if the request can be carried out.
Result<metadata::QueueUid> check_delayed_request(const AdminCall& call, DelayedAction action) {
  const metadata::Catalogue& catalogue = call.broker().catalogue();
  const std::string name = delayed_exchange_name(call);
  const auto* exchange = catalogue.find_exchange(call.vhost(), call.text("name"));
  if (exchange == nullptr) return make_error(Errc::not_found, "no " + name);
  const auto* queue = catalogue.find_delay(call.vhost(), exchange->name);
  if (queue == nullptr || !broker::routing::holding_of(*exchange).delays)
    return make_error(Errc::invalid_argument, name + " does not delay messages");
  if (const auto limit = call.number("limit", 1); limit < 1 || limit > kDelayedRowsMax)
    return make_error(Errc::invalid_argument, "limit must be a number from 1 to 1000");
  if (!parse_delay_place(call.text("from")))
    return make_error(Errc::invalid_argument, "from must be the value that the previous page gave");
  if (const std::string place = call.text("place");
      call.args.contains("place") && (place.empty() || !parse_delay_place(place)))
    return make_error(Errc::invalid_argument, "place must be that of a listed message");
  if (action != DelayedAction::list)
    if (const auto primary = broker::check_primary(catalogue); !primary) return primary.error();
  return queue->uid;
}

template <DelayedAction kAction>
void begin_delayed_request(AdminCall& call) {
  const auto uid = check_delayed_request(call, kAction);
  if (!uid) return call.sink->fail(uid.error());
  auto ids = chosen_message_ids(call, kAction);
  if (!ids) return call.sink->fail(ids.error());
  std::make_shared<DelayedRequest>(call, kAction, *uid, std::move(*ids))->ask_leader();
}

}  // namespace

void add_delayed_message_methods(AdminTable& table) {
  table["list_delayed_messages"] =
      reading(Needs::app_and_vhost, begin_delayed_request<DelayedAction::list>, Awaits::leaders);
  table["cancel_delayed_messages"] = {Needs::app_and_vhost,
                                      begin_delayed_request<DelayedAction::cancel>};
  table["release_delayed_messages"] = {Needs::app_and_vhost,
                                       begin_delayed_request<DelayedAction::release>};
  table[kDelayedBatchMethod] = {Needs::app, delayed_batch, Effect::changes, Awaits::nothing};
}

}  // namespace warren::server
