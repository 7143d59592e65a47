// The routes that inspect, remove and move queued messages. The queue's node works in batches, so
// that neither its work nor an answer is ever large.

#include "node/http/handlers/queue_messages.h"

#include <fmt/format.h>

#include "base/encoding.h"
#include "base/json_text.h"
#include "base/lenient_values.h"
#include "base/plumbing/json_reader.h"
#include "node/clients/rights.h"
#include "node/control/messages/queue_work.h"
#include "node/http/handlers/api_caller.h"
#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"
#include "node/message/search_tally.h"

namespace warren::http {

namespace json = boost::json;
using access::Permission;
using access::ResourceKind;

namespace {

constexpr std::size_t kShownMax = 1'000;         // messages in an answer, and ids in a request
constexpr std::size_t kShownBytesMax = 8 << 20;  // of their payloads
constexpr Millis kLookingMax = 5'000;            // the time limit of a search with few matches

/// Owner: the call that it answers.
class MessageList : public std::enable_shared_from_this<MessageList> {
 public:
  MessageList(CallRef call, json::object args, std::size_t limit, Millis within_ms)
      : call_(std::move(call)),
        args_(std::move(args)),
        left_(limit),
        until_(call_->node.loop().steady_ms() + within_ms) {}

  void begin() {
    ask([self = shared_from_this()] {
      if (self->error_) return self->call_->fail(*self->error_);
      Response response;
      response.body = R"({"messages":[)";
      response.more = [self](std::string& out, const auto& wake) { return self->write(out, wake); };
      self->call_->respond(std::move(response));
    });
  }

 private:
  void ask(std::function<void()> then) {
    args_["limit"] = left_;
    const bool is_new =
        args_.contains("newest") || args_.contains("offset") || args_.contains("time");
    call_->attempt(is_new ? "search_messages" : "browse_messages", args_,
                   [self = shared_from_this(), then = std::move(then)](Call::Outcome came) {
                     self->error_ = std::move(came.error);
                     self->rows_ = std::move(came.rows);
                     self->at_ = 0;
                     const auto* result = came.result.if_object();
                     const auto* next = result == nullptr ? nullptr : result->if_contains("next");
                     if (!self->error_)
                       self->args_["from"] = next == nullptr ? json::value() : *next;
                     if (result != nullptr) self->take_result(*result);
                     then();
                   });
  }

  /// A search ends at the message that was the newest when it began, however fast the queue grows.
  void take_result(const json::object& result) {
    tally_.add(result);
    const json::value* until = result.if_contains("until");
    if (until != nullptr && !text_view_in(args_, "text").empty()) args_["until"] = *until;
  }

  Next write(std::string& out, const std::function<void()>& wake) {
    if (at_ < rows_.size() && left_ > 0) {
      const json::value& row = rows_[at_++];
      if (!std::exchange(first_, false)) out.push_back(',');
      const std::size_t before = out.size();
      append_json(out, row);
      bytes_ += out.size() - before;
      --left_;
      return Next::more;
    }
    const bool more = !args_["from"].is_null();
    const bool enough =
        left_ == 0 || bytes_ >= kShownBytesMax || call_->node.loop().steady_ms() >= until_;
    if (more && !enough && !error_ && call_->serving()) {
      ask(wake);
      return Next::later;
    }
    out += R"(],"next":)";
    append_json(out, args_["from"]);
    out += fmt::format(R"(,"until":{},"examined":{},"left":{},"unread":{})",
                       text_view_in(args_, "until").empty() ? "null" : json_text(args_["until"]),
                       tally_.examined, tally_.left, json_text(tally_.unread));
    if (error_) {
      out += R"(,"error":)";
      append_json(out, json::value(error_->text));
    }
    out.push_back('}');
    return Next::end;
  }

  const CallRef call_;
  json::object args_;
  std::size_t left_;
  const Millis until_;
  json::array rows_;  ///< of the last portion
  std::size_t at_{0}, bytes_{0};
  bool first_{true};
  SearchTally tally_;
  std::optional<Error> error_;
};

/// Collects the record of a message piece by piece.
class MessageFetch : public std::enable_shared_from_this<MessageFetch> {
 public:
  MessageFetch(CallRef call, bool has_unacked, std::function<void(const FetchedMessageRef&)> then)
      : call_(std::move(call)), then_(std::move(then)), has_unacked_(has_unacked) {}

  /// `is_second_look` says that the message was not in the other state.
  void ask(bool is_second_look = false) {
    const json::object args{{"vhost", call_->at("vhost")},
                            {"name", call_->at("name")},
                            {"from", call_->at("message")},
                            {"limit", 1},
                            {"truncate", 0},
                            {"unacked", is_unacked_},
                            {"record_from", message_.record.size()}};
    call_->attempt("browse_messages", args,
                   [self = shared_from_this(), is_second_look](const Call::Outcome& came) {
                     self->came(came, is_second_look);
                   });
  }

 private:
  void came(const Call::Outcome& outcome, bool is_second_look) {
    if (outcome.error) return call_->fail(*outcome.error);
    if (!call_->serving()) return call_->fail(503, "unavailable", "the broker has stopped");
    const json::object* row = outcome.rows.empty() ? nullptr : outcome.rows.front().if_object();
    if (row != nullptr && text_view_in(*row, "id") == call_->at("message")) return add_piece(*row);
    if (row == nullptr && !text_in(object_of(outcome.result), "next").empty())
      return call_->fail(503, "unavailable", "the queue did not read the message in time");
    if (is_second_look || !has_unacked_)
      return call_->fail(404, "Object Not Found", "the message is no longer in the queue");
    is_unacked_ = !is_unacked_;
    ask(true);
  }

  void add_piece(const json::object& row) {
    const auto piece = from_base64(text_view_in(row, "record"));
    if (!piece || piece->empty())
      return call_->fail(503, "unavailable",
                         "the queue's leader runs a release that cannot copy a message");
    const std::size_t size = number_in(row, "record_bytes");
    if (!message_.charge.set(size))
      return call_->fail(503, "unavailable", "the node has no memory for this message now");
    message_.record.reserve(size);
    message_.record += *piece;
    if (message_.record.size() < size) return ask();
    if (!broker::MessageView::valid(message_.record))
      return call_->fail(500, "internal_error", "the queue's node sent a malformed message");
    then_(std::make_shared<const FetchedMessage>(std::move(message_)));
  }

  const CallRef call_;
  const std::function<void(const FetchedMessageRef&)> then_;
  const bool has_unacked_;
  bool is_unacked_{false};
  FetchedMessage message_{{}, AnswerCharge(call_->node.listings().account)};
};

/// Moves or drops portion after portion, and answers with the sums. With the argument `within`, it
/// ends after one portion, and says how to continue.
class MessageMove : public std::enable_shared_from_this<MessageMove> {
 public:
  MessageMove(CallRef call, json::object args, const char* word, metadata::QueueUid source = 0)
      : call_(std::move(call)), args_(std::move(args)), word_(word), source_(source) {}

  void go_on() {
    call_->attempt("move_messages", args_,
                   [self = shared_from_this()](const Call::Outcome& came) { self->came(came); });
  }

 private:
  void came(const Call::Outcome& outcome) {
    if (outcome.error && outcome.error->code == Errc::conflict)
      return call_->fail(409, "conflict", outcome.error->text);
    if (outcome.error) return call_->fail(*outcome.error);
    const auto* result = outcome.result.if_object();
    if (result == nullptr)
      return call_->fail(500, "internal_error", "the queue's node gave no answer");
    moved_ += number_in(*result, "moved");
    missing_ += number_in(*result, "missing");
    const auto* more = result->if_contains("more");
    is_uncertain_ |= result->contains("uncertain");
    if (more == nullptr || *more != true) return answer(nullptr);
    for (const char* key : {"from", "until"}) args_[key] = number_in(*result, key);
    if (auto* ids = args_.if_contains("ids")) {
      auto& left = ids->get_array();
      const auto done = std::min<std::size_t>(number_in(*result, "at"), left.size());
      left.erase(left.begin(), left.begin() + done);
    }
    args_.contains("within") ? answer(remaining_choice()) : go_on();
  }

  json::object remaining_choice() const {
    if (const auto* ids = args_.if_contains("ids")) return {{"ids", *ids}};
    return {{"all", true},
            {"from", server::id_of(source_, number_in(args_, "from"))},
            {"until", server::id_of(source_, number_in(args_, "until"))}};
  }

  void answer(json::value next) {
    json::object sums{{word_, moved_}, {"missing", missing_}};
    if (is_uncertain_) sums["uncertain"] = true;
    if (args_.contains("within")) sums["next"] = std::move(next);
    call_->ok(std::move(sums));
  }

  const CallRef call_;
  json::object args_;
  const char* word_;
  const metadata::QueueUid source_;
  std::uint64_t moved_{0}, missing_{0};
  bool is_uncertain_{false};
};

/// Copies the fields that limit a move to one portion into `args`.
Result<void> read_move_portion(const json::object& body, metadata::QueueUid source,
                               json::object& args) {
  if (const auto* within = body.if_contains("within")) {
    if (!within->is_int64() || within->get_int64() < 0)
      return make_error(Errc::invalid_argument, "within must be a number of milliseconds");
    args["within"] = *within;
  }
  for (const char* key : {"from", "until"}) {
    if (!body.contains(key)) continue;
    const auto position = server::position_of(text_view_in(body, key), source);
    if (!position || *position == 0 || !args.contains("all"))
      return make_error(
          Errc::invalid_argument,
          fmt::format("{} needs all: true, and must be the id of a message of this queue", key));
    args[key] = *position;
  }
  return {};
}

}  // namespace

void fetch_message(const CallRef& call, std::function<void(const FetchedMessageRef&)> then) {
  const auto queue = open_queue(call);
  if (!queue || !permitted(call, Permission::read, ResourceKind::queue, call->at("name"))) return;
  const bool has_unacked = queue->def().type != metadata::QueueType::stream;
  std::make_shared<MessageFetch>(call, has_unacked, std::move(then))->ask();
}

void download_message(const CallRef& call) {
  fetch_message(call, [call](const FetchedMessageRef& message) {
    Response response;
    response.content_type = "application/octet-stream";
    response.headers.emplace_back("content-disposition", "attachment");
    response.more = [message, left = message->view().body()](std::string& out,
                                                             const auto&) mutable {
      constexpr std::size_t kPieceBytes = 16 << 10;
      const std::string_view piece = left.substr(0, kPieceBytes);
      out += piece;
      left.remove_prefix(piece.size());
      return left.empty() ? Next::end : Next::more;
    };
    call->respond(std::move(response));
  });
}

bool read_message_choice(const CallRef& call, json::object& body, json::object& args) {
  const auto queue = open_queue(call);
  if (!queue || !permitted(call, Permission::read, ResourceKind::queue, call->at("name")) ||
      !call->read_body(body))
    return false;
  args = {{"vhost", call->at("vhost")}, {"name", call->at("name")}};
  const auto* all = body.if_contains("all");
  const auto* ids = body.if_contains("ids");
  const bool every = all != nullptr && *all == true;
  if (every == (ids != nullptr) ||
      (!every && (!ids->is_array() || ids->get_array().size() > kShownMax)))
    return call->fail(400, "bad_request",
                      "name the messages: either ids, at most 1000, or all: true"),
           false;
  if (every)
    args["all"] = true;
  else
    args["ids"] = *ids;
  return true;
}

void browse_messages(const CallRef& call) {
  const auto queue = open_queue(call);
  if (!queue || !permitted(call, Permission::read, ResourceKind::queue, call->at("name"))) return;
  const std::string state = call->request.parameter("state");
  if (!state.empty() && state != "ready" && state != "unacked")
    return call->fail(400, "bad_request", "state is ready or unacked");
  json::object args{{"vhost", call->at("vhost")},
                    {"name", call->at("name")},
                    {"from", call->request.parameter("from")},
                    {"until", call->request.parameter("until")},
                    {"text", call->request.parameter("text")},
                    {"unacked", state == "unacked"}};
  if (call->request.flag("newest")) args["newest"] = true;
  std::size_t limit = 100;
  for (const char* name : {"limit", "truncate", "payload_from", "offset", "time", "within"}) {
    const std::string text = call->request.parameter(name);
    if (text.empty()) continue;
    if (text.size() > 18 || text.find_first_not_of("0123456789") != std::string::npos)
      return call->fail(400, "bad_request", std::string(name) + " is not a number");
    args[name] = std::stoll(text);
  }
  if (const auto* wanted = args.if_contains("limit"))
    limit = std::min<std::size_t>(static_cast<std::size_t>(wanted->get_int64()), kShownMax);
  if (limit == 0) return call->fail(400, "bad_request", "limit must be above 0");
  const auto within_ms = std::min<Millis>(
      args.contains("within") ? args["within"].get_int64() : kLookingMax, kLookingMax);
  std::make_shared<MessageList>(call, std::move(args), limit, within_ms)->begin();
}

void list_message_groups(const CallRef& call) {
  if (!open_queue(call, true) ||
      !permitted(call, Permission::read, ResourceKind::queue, call->at("name")))
    return;
  json::object args{{"vhost", call->at("vhost")}, {"name", call->at("name")}, {"both", true}};
  if (const std::string text = call->request.parameter("limit"); !text.empty())
    args["limit"] = lenient_integer(json::value(text)).value_or(0);  // The method refuses 0.
  call->pass_on("list_message_groups", args);
}

void remove_messages(const CallRef& call) {
  json::object body, args;
  if (!read_message_choice(call, body, args)) return;
  if (!args.contains("all"))
    return std::make_shared<MessageMove>(call, std::move(args), "removed")->go_on();
  change_topology<std::uint64_t>(
      call, [&](auto& topology, const auto& done) { topology.purge(call->at("name"), done); },
      [call](const auto& removed) {
        call->ok({{"removed", *removed}, {"missing", 0}});
      });
}

void move_messages(const CallRef& call) {
  json::object body, args;
  if (!read_message_choice(call, body, args)) return;
  const auto* target = body.if_contains("target");
  if (target == nullptr || !target->is_string() || target->get_string().empty())
    return call->fail(400, "bad_request", "target is the queue that gets them");
  const std::string name(target->get_string());
  const auto to = call->broker().endpoint(call->at("vhost"), name);
  if (!to)
    return call->fail(404, "Object Not Found", "there is no queue '" + name + "' to move them to");
  if (auto may = broker::may_use_queue(call->broker(), {call->user}, to->def()); !may)
    return call->fail(400, "bad_request", "RESOURCE_LOCKED - " + may.error().text);
  const std::string_view key(name);
  if (auto may =
          broker::may_publish(call->broker(), {call->user}, call->at("vhost"), "", {&key, 1});
      !may)
    return call->fail(may.error());
  args["target"] = name;
  args["refuse_drops"] = body["allow_drops"] != true;
  const metadata::QueueUid source = open_queue(call)->def().uid;
  if (auto valid = read_move_portion(body, source, args); !valid) return call->fail(valid.error());
  std::make_shared<MessageMove>(call, std::move(args), "moved", source)->go_on();
}

}  // namespace warren::http
