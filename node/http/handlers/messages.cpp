// Publishing one message, and taking some from a queue.

#include "node/http/handlers/messages.h"

#include "base/encoding.h"
#include "base/lenient_values.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "base/turn/debts.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/definitions/definitions.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/clients/message_writer.h"
#include "node/clients/publish_admission.h"
#include "node/clients/rights.h"
#include "node/clients/subscriptions.h"
#include "node/http/handlers/api_caller.h"
#include "node/control/messages/message_row.h"
#include "node/http/handlers/handlers.h"
#include "node/http/handlers/queue_messages.h"
#include "node/http/server/call.h"
#include "node/message/conversion.h"
#include "node/message/frame_fit.h"
#include "node/message/mqtt_topic.h"
#include "node/message/text_properties.h"

#include <algorithm>

namespace warren::http {

namespace json = boost::json;
using access::Permission;
using access::ResourceKind;

namespace {

constexpr std::int64_t kGetMax = 10'000;           // messages in one answer
constexpr std::size_t kGetBytesMax = 64UL << 20;  // and their payloads and properties
constexpr std::size_t kPropertyGrowth = 8;
constexpr Debts::Kind kUnsentGetAnswers{"HTTP answers with messages that have left their queues", Debts::kEndless};

Result<void> read_properties(const json::object& from, amqp::BasicProperties& out) {
  std::string wrong;
  for (const auto& [name, property] : amqp::kTextProperties) {
    const auto* given = from.if_contains(name);
    if (given == nullptr || given->is_null()) continue;
    if (given->is_string() && given->as_string().size() <= 255)
      out.*property = std::string(given->as_string());
    else
      wrong = name;
  }
  const auto number = [&](const char* name, std::int64_t most) -> std::optional<std::int64_t> {
    const auto* given = from.if_contains(name);
    if (given == nullptr || given->is_null()) return std::nullopt;
    if (const auto n = lenient_integer(*given); n && *n >= 0 && *n <= most) return n;
    wrong = name;
    return std::nullopt;
  };
  if (const auto n = number("delivery_mode", 2)) out.delivery_mode = static_cast<std::uint8_t>(*n);
  if (const auto n = number("priority", 255)) out.priority = static_cast<std::uint8_t>(*n);
  if (const auto n = number("timestamp", INT64_MAX)) out.timestamp = static_cast<std::uint64_t>(*n);
  if (const auto* headers = from.if_contains("headers"); headers != nullptr && headers->is_object()) {
    auto table = broker::json_to_table(headers->as_object());
    if (!table) return table.error();
    out.headers = std::move(*table);
  }
  if (!wrong.empty()) return make_error(Errc::invalid_argument, "the property " + wrong + " has an invalid value");
  if (out.expiration)
    if (auto valid = amqp::parse_expiration(*out.expiration); !valid) return valid.error();
  return {};
}

/// Answers when every queue has the message, or when the broker goes before.
class Settled final : public broker::BatchPublisher {
 public:
  explicit Settled(CallRef call) : call_(std::move(call)) {}
  ~Settled() override {
    if (sent) call_->fail(503, "unavailable", "the broker stopped before all queues had accepted the message");
  }
  void on_dispatched(const broker::PublishBatchRef&) override {}
  void on_settled(broker::PublishBatch& batch) override {
    if (batch.rejected.empty())
      call_->ok(json::object{{"routed", routed}});
    else
      call_->fail(400, "bad_request", "a queue refused the message");
  }

  bool routed{false};
  bool sent{false};  ///< until then the handler answers, or runs again after a permission check

 private:
  CallRef call_;
};

/// Repeats a publish that had to wait. The argument says whether the client has given it up.
using PublishAgain = std::function<void(bool)>;

broker::PublishAdmission::RequestCallback repeat_or_fail(const CallRef& call, const PublishAgain& again, int status,
                                                         const char* error, const char* why) {
  return [=](bool repeats) {
    if (!call->answered()) repeats ? again(call->request.is_given_up) : call->fail(status, error, why);
  };
}

/// If the result is false, the request is repeated in its turn, or is answered with 503.
bool is_body_admitted(const CallRef& call, std::size_t bytes, const PublishAgain& again) {
  const broker::WaitReason reason = broker::PublishAdmission::request_body(
      call->broker(), call->at("vhost"), bytes,
      repeat_or_fail(call, again, 503, "unavailable", "the node has too many messages in flight; this one was not published"));
  if (reason == broker::WaitReason::none) return true;
  if (!call->answered()) call->give_up_in_time("the node has too many messages in flight; this one may still arrive");
  return false;
}

/// If the result is false, the request is repeated in its turn, or is answered with 429 or 503.
bool is_message_admitted(const CallRef& call, const PublishAgain& again) {
  const broker::WaitReason reason = broker::PublishAdmission::request_message(
      call->broker(), call->user.name, call->at("vhost"),
      repeat_or_fail(call, again, 429, "too_many_requests",
                     "the user or the virtual host is over its publish rate limit; the message was not published"));
  if (reason == broker::WaitReason::alarm)
    call->fail(503, "unavailable", "publishing is blocked: " + call->broker().alarms().reason());
  return reason == broker::WaitReason::none;
}

bool has_client_left(const Call& call) { return call.request.has_hung_up && call.request.has_hung_up(); }

struct Publication {
  std::string_view exchange, key, props, payload;
  std::optional<broker::NativeSection> native{};
  std::string_view topic{};  ///< of an MQTT message, if its key does not determine it
};

/// `is_given_up` says that the client has left while a fault kept its request waiting.
void send_publication(const CallRef& call, const Publication& message, bool is_given_up, const PublishAgain& again) {
  auto& broker = call->broker();
  if (const auto frame_max = call->node.settings().connections.frame_max; !amqp::fits_frame(message.props, frame_max))
    return call->fail(400, "bad_request",
                      fmt::format("the properties do not fit into a frame of {} bytes (frame_max)", frame_max));
  if (broker.vhost(call->at("vhost")) == nullptr) return call->not_found();
  if (!is_message_admitted(call, again)) return;
  ApiCaller api(call);
  const auto settled = std::make_shared<Settled>(call);
  broker::MessageWriter writer(api.caller, std::shared_ptr<broker::BatchPublisher>(settled));
  writer.number_messages();
  writer.order().watch_request([call] { return call->answered() || has_client_left(*call); }, is_given_up);
  const auto refuse = [&](const Error& error) {
    if (error.code != Errc::exhausted) return call->fail(error);
    call->fail(503, "unavailable", "publishing is blocked: " + error.text);
  };
  if (auto routed = writer.route(message.exchange, message.key, broker::IfUnroutable::report, message.topic); !routed)
    return refuse(routed.error());
  if (writer.waits_for_bindings()) {
    broker.env().await_freshness([call, again, is_given_up, since = broker.steady_ms()] {
      if (!call->serving() || call->answered()) return;
      const bool is_late = call->broker().steady_ms() - since >= broker::OrderGuard::kLateMs;
      again(is_given_up || (is_late && has_client_left(*call)));
    });
    return call->give_up_in_time("this node may lack the cluster's latest bindings; the message may still arrive");
  }
  if (auto begun = writer.begin(message.props, message.payload.size(), message.native ? &*message.native : nullptr); !begun)
    return refuse(begun.error());
  settled->sent = true;
  writer.append(message.payload);
  settled->routed = writer.finish() != broker::MessageWriter::Outcome::returned;
  writer.flush();
  if (!call->node.cluster().other_names().empty())
    call->give_up_in_time("not all queues have confirmed the message, since a node does not answer; it may still arrive");
}

void publish_message(const CallRef& call, bool is_given_up) {
  const PublishAgain again = [call](bool has_left) { publish_message(call, has_left); };
  if (auto serves = broker::check_primary(call->broker().catalogue()); !serves) return call->fail(serves.error());
  if (!is_body_admitted(call, call->request.body.size(), again)) return;
  json::object body;
  if (!call->read_body(body)) return;
  const std::string exchange = exchange_name(call->at("name"));
  auto& broker = call->broker();
  if (!exchange.empty() && broker.catalogue().find_exchange(call->at("vhost"), exchange) == nullptr) return call->not_found();
  for (const char* key : {"routing_key", "payload", "payload_encoding"})
    if (!body.contains(key) || !body[key].is_string())
      return call->fail(400, "bad_request", std::string("key_missing: ") + key);
  const std::string key = text_in(body, "routing_key", "");
  std::string_view payload = body["payload"].as_string();
  std::optional<std::string> decoded;
  if (const auto encoding = text_in(body, "payload_encoding", ""); encoding == "base64") {
    decoded = from_base64(payload);
    if (!decoded) return call->fail(400, "bad_request", "the payload is not base64");
    payload = *decoded;
  } else if (encoding != "string") {
    return call->fail(400, "bad_request", "unsupported payload_encoding '" + encoding + "'");
  }
  if (payload.size() > broker.options().max_message_size)
    return call->fail(400, "bad_request", "the payload is larger than max_message_size");
  amqp::BasicProperties properties;
  if (const auto* given = body.if_contains("properties"); given != nullptr && given->is_object())
    if (auto valid = read_properties(given->as_object(), properties); !valid) return call->fail(valid.error());
  const std::string props = amqp::encode_properties(properties);
  send_publication(call, {exchange, key, props, payload}, is_given_up, again);
}

/// Returns the properties with the changes that `set_headers` and `remove_headers` ask for.
Result<std::string> with_edited_headers(const std::string& props, const json::object& body) {
  auto changed = broker::json_to_table(object_in(body, "set_headers"));
  if (!changed) return changed.error();
  const json::array& removed = array_in(body, "remove_headers");
  if (changed->empty() && removed.empty()) return props;
  auto properties = amqp::decode_properties(props);
  if (!properties) return properties.error();
  FieldTable headers = std::move(properties->headers).value_or(FieldTable());
  for (const json::value& name : removed) headers.erase(name.get_string());
  for (const auto& [name, value] : *changed) headers.set(name, value);
  properties->headers = std::move(headers);
  return amqp::encode_properties(*properties);
}

bool is_valid_edit(const json::object& body) {
  const auto is_text = [](const json::value& value) { return value.is_string(); };
  return std::ranges::all_of(body, [&](const json::key_value_pair& field) {
    if (field.key() == "set_headers") return field.value().is_object();
    if (field.key() != "remove_headers") return is_text(field.value());
    return field.value().is_array() && std::ranges::all_of(field.value().get_array(), is_text);
  });
}

/// The writer checks only the routing key, which lacks the end of a long topic.
Result<void> may_publish_topic(const CallRef& call, const Publication& message) {
  if (message.topic.size() <= message.key.size()) return {};
  const std::string key = mqtt::to_routing_key(message.topic);
  const std::string_view whole(key);
  return broker::may_publish(call->broker(), {call->user}, call->at("vhost"), message.exchange, {&whole, 1});
}

/// An edited copy has no native section, because that describes the original.
void send_copy(const CallRef& call, const FetchedMessageRef& message,
               const std::shared_ptr<const json::object>& edit, bool is_given_up) {
  const PublishAgain again = [=](bool has_left) { send_copy(call, message, edit, has_left); };
  if (auto serves = broker::check_primary(call->broker().catalogue()); !serves) return call->fail(serves.error());
  if (!is_body_admitted(call, message->record.size() + call->request.body.size(), again)) return;
  const broker::MessageView original = message->view();
  Publication copy{original.exchange(), original.routing_key(), original.props(), original.body(),
                   broker::native_of(original)};
  if (edit->empty()) {
    copy.topic = broker::routing::mqtt_topic_of(original, copy.key);
    if (auto allowed = may_publish_topic(call, copy); !allowed) return call->fail(allowed.error());
    return send_publication(call, copy, is_given_up, again);
  }
  const auto props = with_edited_headers(broker::basic_properties(original), *edit);
  if (!props) return call->fail(props.error());
  copy.props = *props;
  copy.native.reset();
  if (edit->contains("routing_key")) copy.key = text_view_in(*edit, "routing_key");
  if (edit->contains("payload")) copy.payload = text_view_in(*edit, "payload");
  send_publication(call, copy, is_given_up, again);
}

}  // namespace

void publish(const CallRef& call) { publish_message(call, call->request.is_given_up); }

void publish_copy(const CallRef& call) {
  const auto edit = std::make_shared<json::object>();
  if (!call->read_body(*edit)) return;
  if (!is_valid_edit(*edit))
    return call->fail(400, "bad_request",
                      "routing_key and payload must be texts, set_headers an object, and remove_headers a list of names");
  fetch_message(call, [call, edit](const FetchedMessageRef& message) {
    send_copy(call, message, edit, call->request.is_given_up);
  });
}

// ---- get ----------------------------------------------------------------------------------------

namespace {

/// A get under way: one message after the other, settled at the end.
struct Taking : std::enable_shared_from_this<Taking> {
  /// The broker owns this part, because no queue may outlive it.
  struct Held {
    explicit Held(const CallRef& request) : api(request), taken(api.caller) {}
    ApiCaller api;
    broker::Subscriptions taken;
  };

  CallRef call;
  std::weak_ptr<Held> held;
  metadata::QueueUid uid{0};
  std::int64_t left{0};
  std::size_t truncate{SIZE_MAX}, bytes{0};
  bool base64{false};
  broker::Settle how{broker::Settle::requeue};
  json::array messages;
  std::optional<AnswerCharge> charge;
  /// It has no charge of its own, because the answer must not be refused once the messages are settled.
  std::optional<Listing> listing;

  void next() {
    const auto own = held.lock();
    // The messages are in memory as values and as text.
    const MemoryAccount& memory = *call->node.listings().account;
    const bool has_room = charge->set(3 * bytes) && (bytes == 0 || 3 * bytes < memory.share());
    if (!own || left == 0 || bytes >= kGetBytesMax || !has_room || call->answered()) return finish();
    --left;
    const auto got = [self = shared_from_this()](const Result<broker::Subscriptions::Got>& one) {
      if (!one && one.error().code == Errc::not_found) self->lost();
      if (!one || one->delivery == nullptr) return self->finish();
      self->take(*one);
      // Not from inside the queue's own call.
      self->call->node.loop().post([self] {
        if (self->call->node.app() == nullptr) return;
        self->call->node.loop().refresh();
        self->next();
        self->call->node.loop().want_turn();
      });
    };
    if (const auto asked = own->taken.get(call->at("name"), false, got); !asked) got(asked.error());
  }

  void take(const broker::Subscriptions::Got& got) {
    const auto& delivery = *got.delivery;
    call->heard_ms = call->node.loop().steady_ms();
    const std::string_view body = delivery.message.body();
    const std::string_view cut = body.substr(0, truncate);
    const bool text = !base64 && is_utf8(cut);
    // Headers take several times their size as JSON values.
    const std::string props = broker::basic_properties(delivery.message);
    bytes += cut.size() + props.size() * kPropertyGrowth;
    messages.push_back(json::object{
        {"payload_bytes", body.size()}, {"redelivered", delivery.redelivered},
        {"exchange", json::string(delivery.message.exchange())},
        {"routing_key", json::string(delivery.message.routing_key())}, {"message_count", got.remaining},
        {"properties", server::properties_json(props)},
        {"payload", text ? std::string(cut) : to_base64(cut)},
        {"payload_encoding", text ? "string" : "base64"}});
  }

  /// What was taken so far returns by itself: its node lost it, or the way to us.
  void lost() {
    if (const auto queue = call->broker().queues().endpoint(uid))
      call->fail(404, "Object Not Found", call->broker().home_down_text(queue->def()));
  }

  void finish() {
    const auto own = held.lock();
    if (call->node.app() == nullptr || !own) return;
    call->broker().clients().let_go(own);
    if (call->broker().queues().endpoint(uid)) {
      // Nobody saw them when the time was over before.
      own->taken.settle(0, true, call->answered() ? broker::Settle::unseen : how);
      own->taken.release();
      if (!call->answered() && (how == broker::Settle::ack || is_rejection(how)) && !messages.empty()) {
        if (call->request.owe_answer) call->request.owe_answer(call->app().debts().incur(kUnsentGetAnswers));
        AuditLine("get_messages").add("vhost", call->at("vhost")).add("name", call->at("name"))
            .add_number("removed", static_cast<std::int64_t>(messages.size())).write(call->node.log(), actor_of(*call));
      }
    }
    call->heard_ms.reset();  // The messages may be removed, so no timeout may replace the answer.
    // Unlike Call::work(), this goes on while the broker stops.
    call->node.loop().background_tasks().add("http list", [self = shared_from_this(), at = std::size_t{0}]() mutable { return self->list_message(at++); });
  }

  /// Answers and returns false if there is no such message.
  bool list_message(std::size_t at) {
    if (at < messages.size()) {
      listing->add(std::move(messages[at].get_object()));
      return true;
    }
    // The answer keeps this object alive, and with it the charge.
    call->respond(std::shared_ptr<Listing>(shared_from_this(), &*listing));
    return false;
  }
};

}  // namespace

void get_messages(const CallRef& call) {
  if (auto serves = broker::check_primary(call->broker().catalogue()); !serves) return call->fail(serves.error());
  json::object body;
  if (!call->read_body(body)) return;
  auto queue = open_queue(call);
  if (!queue || !permitted(call, Permission::read, ResourceKind::queue, call->at("name"))) return;
  auto taking = std::make_shared<Taking>();
  const auto number = [&body](const char* key) -> std::optional<std::int64_t> {
    const auto* value = body.if_contains(key);
    if (value == nullptr) return std::nullopt;
    if (value->is_int64()) return value->as_int64();
    // Old tools send numbers as text.
    if (value->is_string() && !value->as_string().empty() && value->as_string().size() < 18 &&
        std::all_of(value->as_string().begin(), value->as_string().end(), [](char c) { return c >= '0' && c <= '9'; }))
      return std::stoll(std::string(value->as_string()));
    return std::nullopt;
  };
  const auto count = number("count");
  if (!count) return call->fail(400, "bad_request", "count is not a number");
  const std::string mode = text_in(body, "ackmode", "");
  if (mode == "ack_requeue_true")
    taking->how = broker::Settle::requeue;
  else if (mode == "reject_requeue_true")
    taking->how = broker::Settle::failed;
  else if (mode == "ack_requeue_false")
    taking->how = broker::Settle::ack;
  else if (mode == "reject_requeue_false")
    taking->how = broker::Settle::failed_reject;
  else
    return call->fail(400, "bad_request", "ackmode is missing or unknown");
  const std::string encoding = text_in(body, "encoding", "");
  if (encoding != "auto" && encoding != "base64") return call->fail(400, "bad_request", "encoding must be auto or base64");
  if (queue->def().type == metadata::QueueType::stream)
    return call->fail(400, "bad_request", "NOT_IMPLEMENTED - get from a stream");
  taking->base64 = encoding == "base64";
  if (const auto most = number("truncate"); most && *most >= 0) taking->truncate = static_cast<std::size_t>(*most);
  auto query = ListQuery::read(call->request);
  if (!query) return call->fail(query.error());
  if (query->page || !call->request.parameter("name").empty())
    return call->fail(400, "bad_request",
                      "page, pagination and name would hide messages that were taken; use count instead");
  taking->listing.emplace(std::move(*query), Listing::Order::as_given);
  const auto held = std::make_shared<Taking::Held>(call);
  call->broker().clients().keep(held);
  taking->held = held;
  taking->call = call;
  taking->charge.emplace(call->node.listings().account);
  taking->uid = queue->def().uid;
  taking->left = *count < 0 ? kGetMax : std::min(*count, kGetMax);  // scripts ask for all with -1
  expect_home(call, *queue);
  taking->next();
}

}  // namespace warren::http
