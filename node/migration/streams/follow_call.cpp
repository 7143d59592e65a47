#include "node/migration/streams/follow_call.h"

#include <memory>
#include <utility>

#include "node/message/contents_slice.h"

namespace warren::migration {

namespace {

/// Keeps itself alive until the last part of its request is answered.
struct FollowCall : std::enable_shared_from_this<FollowCall> {
  Env* env{nullptr};
  json::object item;
  std::string request;
  FollowReply reply;
  std::size_t sent{0};

  void send_part() {
    Body body{{}, request.substr(sent, broker::kLoadCallBytes)};
    item["offset"] = sent;
    item["size"] = body.bytes.size();
    sent += body.bytes.size();
    body.fields["queues"].emplace_array().emplace_back(item);
    env->call("follow_stream", std::move(body),
              [self = shared_from_this()](const Result<Body>& answer) { self->on_answer(answer); });
  }

  void on_answer(const Result<Body>& answer) {
    if (!answer) return reply(answer.error());
    for (const json::value& result : array_in(answer->fields, "queues"))
      if (const auto good = failure_in(object_of(result)); !good) return reply(good.error());
    if (sent < request.size()) return send_part();
    auto decoded = broker::decode_follow_answer(answer->bytes);
    if (!decoded) return reply(make_error(Errc::internal, "the stream's answer is damaged"));
    reply(std::move(*decoded));
  }
};

/// Keeps itself alive until every stream has answered. New streams may still be electing leaders.
struct FollowStart : std::enable_shared_from_this<FollowStart> {
  static constexpr Millis kPatienceMs = 20'000;
  static constexpr std::size_t kCallsMax = 32;
  Env* env{nullptr};
  broker::FollowRequest request;
  std::vector<metadata::QueueUid> streams;
  Done done;
  std::size_t calls{0};
  Millis advanced_at{0};

  void go_on() {
    if (streams.empty() && calls == 0) return done({});
    for (; !streams.empty() && calls < kCallsMax; streams.pop_back(), ++calls)
      follow_stream(*env, streams.back(), request,
                    std::bind_front(&FollowStart::on_answer, shared_from_this(), streams.back()));
  }

  void on_answer(metadata::QueueUid stream, const Result<broker::FollowAnswer>& answer) {
    --calls;
    if (!done) return;
    if (answer || answer.error().code == Errc::not_found)
      advanced_at = env->steady_ms();
    else if (env->steady_ms() - advanced_at < kPatienceMs)
      streams.push_back(stream);
    else
      return std::exchange(done, nullptr)(answer.error());
    go_on();
  }
};

}  // namespace

void follow_stream(Env& env, metadata::QueueUid stream, const broker::FollowRequest& request,
                   FollowReply reply) {
  const auto call = std::make_shared<FollowCall>();
  call->env = &env;
  call->request = broker::encode_follow_request(request);
  call->reply = std::move(reply);
  call->item["uid"] = stream;
  if (call->request.size() > broker::kLoadCallBytes) {
    call->item["upload"] = env.random() >> 1;
    call->item["total"] = call->request.size();
  }
  call->send_part();
}

const metadata::QueueDef* find_stream(const metadata::Catalogue& catalogue,
                                      const ObjectName& name) {
  const metadata::QueueDef* def = catalogue.find_queue(name.vhost, name.name);
  return def != nullptr && def->type == metadata::QueueType::stream ? def : nullptr;
}

broker::FollowRequest begin_request(const Record& record) {
  const broker::FollowStep step{.kind = broker::FollowStep::Kind::begin,
                                .number = record.id,
                                .ms = static_cast<std::uint64_t>(record.began_ms)};
  return {.changes = {{step}}};
}

void begin_following(Env& env, const Estate& estate, const Record& record, Done done) {
  const auto start = std::make_shared<FollowStart>();
  start->env = &env;
  start->request = begin_request(record);
  start->done = std::move(done);
  start->advanced_at = env.steady_ms();
  for (const auto& [name, queue] : estate.queues)
    if (queue.kind == QueueKind::stream)
      if (const metadata::QueueDef* def = find_stream(env.catalogue(), name))
        start->streams.push_back(def->uid);
  start->go_on();
}

}  // namespace warren::migration
