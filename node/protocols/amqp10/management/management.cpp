#include "node/protocols/amqp10/management/management.h"

#include <fmt/format.h>

#include <utility>

#include "base/uri.h"
#include "node/protocols/amqp10/management/resources.h"

namespace warren::amqp10 {

namespace {

using management::Call;
using management::refusal;

void renew_token(const Call& call, const Value& body, const Management::Renew& renew) {
  if (!body.as_binary() && !body.as_text())
    return call.reply(refusal(400, "the token must be a binary"));
  if (!renew) return call.reply(refusal(400, "this connection cannot renew its token"));
  // A token with fewer permissions may end the connection, and this object with it.
  const Management::Renew own = renew;  // NOLINT(performance-unnecessary-copy-initialization)
  own(std::string(body.payload()),
      [alive = call.caller.alive(), reply = call.reply](const Result<void>& renewed) {
        if (alive.expired()) return;
        if (renewed) return reply(management::Response{});
        reply(make_error(Errc::unauthenticated, "the new token was refused"));
      });
}

void execute_request(const Call& call, const management::Request& request,
                     const Management::Renew& renew) {
  using namespace management;
  const auto segments =
      request.path.starts_with('/') ? path_segments(request.path.substr(1)) : std::nullopt;
  if (!segments) return call.reply(refusal(400, "the path of the request is malformed"));
  const std::vector<std::string>& path = *segments;
  const auto is = [&](std::string_view method, std::string_view first, std::size_t size) {
    return request.method == method && path.size() == size && path[0] == first;
  };
  if (is("GET", "queues", 2)) return get_queue(call, path[1]);
  if (is("PUT", "queues", 2)) return put_queue(call, path[1], request.body);
  if (is("DELETE", "queues", 2)) return delete_queue(call, path[1]);
  if (is("DELETE", "queues", 3) && path[2] == "messages") return purge_queue(call, path[1]);
  if (is("PUT", "exchanges", 2)) return put_exchange(call, path[1], request.body);
  if (is("DELETE", "exchanges", 2)) return delete_exchange(call, path[1]);
  if (is("POST", "bindings", 1)) return post_binding(call, request.body);
  if (is("GET", "bindings", 1)) return get_bindings(call, request.query);
  if (is("DELETE", "bindings", 2))
    return delete_binding(call, request.path.substr(request.path.rfind('/') + 1));
  if (is("PUT", "auth", 2) && path[1] == "tokens") return renew_token(call, request.body, renew);
  call.reply(refusal(400, fmt::format("unsupported request {} {}", request.method.substr(0, 16),
                                      request.path.substr(0, 1024))));
}

}  // namespace

Management::Management(broker::Caller& session, Renew renew)
    : caller_(*session.connection(), session.number()),
      topology_(caller_),
      session_alive_(session.alive()),
      renew_(std::move(renew)) {}

void Management::request(std::string_view payload, Done done) {
  if (payload.size() > kRequestBytesMax)
    return done(make_error(Errc::exhausted, fmt::format("a management request may have at most {} "
                                                        "bytes",
                                                        kRequestBytesMax)));
  if (waiting_.size() > kWaitingMax)
    return done(make_error(Errc::exhausted, "too many management requests are unanswered"));
  waiting_.push_back({std::string(payload), std::move(done)});
  run_waiting();
}

void Management::run_waiting() {
  if (std::exchange(in_loop_, true)) return;
  const auto alive = caller_.alive();
  while (!busy_ && !waiting_.empty() && !session_alive_.expired()) {
    busy_ = true;
    const std::string payload = std::move(waiting_.front().payload);
    run(payload);
    if (alive.expired()) return;
  }
  in_loop_ = false;
}

void Management::run(std::string_view payload) {
  const auto request = management::read_request(payload);
  if (!request) return finish(request.error());
  const auto reply = [this, id = std::string(request->id.encoded())](
                         const Result<management::Response>& response) {
    if (!response) return finish(response.error());
    finish(management::encode_response(id, *response));
  };
  execute_request({caller_, topology_, reply}, *request, renew_);
}

void Management::finish(Result<std::string> response) {
  const Done done = std::move(waiting_.front().done);
  waiting_.pop_front();
  busy_ = false;
  if (session_alive_.expired()) return;
  const auto alive = caller_.alive();
  done(std::move(response));
  if (!alive.expired()) run_waiting();
}

}  // namespace warren::amqp10
