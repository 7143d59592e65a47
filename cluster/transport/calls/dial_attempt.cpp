#include "cluster/transport/calls/dial_attempt.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/async_call.h"
#include "cluster/transport/sockets/encryption.h"
#include "cluster/transport/sockets/tls.h"
#include "proto/control.grpc.pb.h"

namespace warren::transport {
namespace {

Millis epoch_ms(std::chrono::system_clock::time_point time = std::chrono::system_clock::now()) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

/// gRPC reports the system's error only as text.
Cause cause_of_failed_connect(const std::string& why) {
  return why.find("Connection refused") != std::string::npos ? Cause::port_closed
                                                             : Cause::unspecified;
}

}  // namespace

std::string own_host() {
  char own[256] = "this host";
  ::gethostname(own, sizeof own - 1);
  return own;
}

/// The messages of one handshake, kept until its last callback.
struct DialAttempt::Exchange {
  Exchange(Cookie cookie, PeerIdentity self, std::string where)
      : machine(std::move(cookie), std::move(self), std::move(where)) {}
  ClientHandshake machine;
  std::shared_ptr<CertificatePin> pin{std::make_shared<CertificatePin>()};
  std::shared_ptr<Session> session{std::make_shared<Session>()};
  std::unique_ptr<control::v1::Control::Stub> stub;
  grpc::ClientContext hello_context, prove_context;
  control::v1::HelloRequest hello;
  control::v1::HelloReply hello_reply;
  control::v1::ProveRequest prove;
  control::v1::ProveReply prove_reply;
};

DialAttempt::DialAttempt(DialRequest request, DialCandidate candidate,
                         std::chrono::system_clock::time_point deadline, Done done)
    : request_(std::move(request)),
      candidate_(std::move(candidate)),
      deadline_(deadline),
      done_(std::move(done)),
      wires_(encryption_policy().wires(request_.self.version_max)) {}

void DialAttempt::start() {
  PeerIdentity identity = request_.self;
  identity.wall_clock_ms = epoch_ms();
  const auto exchange =
      std::make_shared<Exchange>(request_.cookies[cookie_], std::move(identity),
                                 fmt::format("{} port {}", request_.host, candidate_.at.port));
  std::unique_lock guard(lock_);
  exchange_ = exchange;
  const bool is_cancelled = is_cancelled_;
  guard.unlock();
  if (is_cancelled) return finish({make_error(Errc::cancelled, "the dial has ended")});

  Session& session = *exchange->session;
  session.address = candidate_.at.address;
  session.port = candidate_.at.port;
  session.channel = open_channel(session.address, session.port, request_.patience,
                                 channel_credentials(wires_[wire_], exchange->pin));
  exchange->stub = control::v1::Control::NewStub(session.channel);
  exchange->hello = hello_request(exchange->machine);
  exchange->hello_context.set_deadline(deadline_);
  exchange->stub->async()->Hello(&exchange->hello_context, &exchange->hello, &exchange->hello_reply,
                                 [self = shared_from_this(), exchange](const grpc::Status& status) {
                                   self->on_hello(exchange, status);
                                 });
}

void DialAttempt::cancel() {
  std::unique_lock guard(lock_);
  is_cancelled_ = true;
  const auto exchange = exchange_.lock();
  guard.unlock();
  if (exchange) exchange->hello_context.TryCancel();
}

bool DialAttempt::is_wanted(const PeerIdentity& node) const {
  return node.node_name == request_.node_name ||
         (!request_.node_id.empty() && node.node_id == request_.node_id);
}

void DialAttempt::on_hello(const std::shared_ptr<Exchange>& exchange, const grpc::Status& status) {
  if (!status.ok()) {
    const Error error = from_status(status);
    return error.code == Errc::unavailable ? try_next_wire(error.text) : fail(error);
  }
  exchange->session->skew_ms = exchange->hello_reply.server().wall_clock_ms() - epoch_ms();
  const HelloAnswer answer = hello_answer(exchange->hello_reply);
  has_met_wanted_ = is_wanted(answer.server);
  // The new holder of a former address gets nothing that is made with the cookie.
  if (!has_met_wanted_ && !candidate_.is_named)
    return fail(make_error(Errc::unavailable, "another node has this address"));
  // This node's own port was only a guess, and the host has turned out to be its own.
  if (!has_met_wanted_ && answer.server.node_name == request_.self.node_name &&
      candidate_.at.port != request_.port && candidate_.at.port != request_.default_port)
    return finish({make_error(Errc::unavailable, "this node has answered itself")});
  const Result<std::string> proof = exchange->machine.on_hello(answer, exchange->pin->digest());
  if (!proof) return fail(proof.error());
  const Result<> allowed =
      encryption_policy().check_server(answer.server, exchange->machine.terms());
  if (!allowed) return try_next_wire(allowed.error().text);
  exchange->prove.set_certificate_digest(exchange->pin->digest());
  exchange->prove.set_session_id(exchange->hello_reply.session_id());
  exchange->prove.set_proof(*proof);
  exchange->prove_context.set_deadline(deadline_);
  exchange->stub->async()->Prove(&exchange->prove_context, &exchange->prove, &exchange->prove_reply,
                                 [self = shared_from_this(), exchange](const grpc::Status& proved) {
                                   self->on_prove(*exchange, proved);
                                 });
}

void DialAttempt::try_next_wire(const std::string& why) {
  if (first_failure_.text.empty()) {
    const std::size_t last = why.rfind(": ");
    first_failure_ = make_error(
        Errc::unavailable,
        fmt::format("cannot connect to {}: {} port {} ({}): {}; check that the node runs "
                    "(rabbitmqctl -n {} status on its host) and that no firewall closes the port{}",
                    request_.node_name, request_.host, candidate_.at.port, candidate_.at.address,
                    last == std::string::npos ? why : why.substr(last + 2), request_.node_name,
                    tls_remedy(why)),
        cause_of_failed_connect(why));
  }
  if (++wire_ < wires_.size() && may_have_connected(why)) return start();
  fail(first_failure_);
}

void DialAttempt::on_prove(const Exchange& exchange, const grpc::Status& status) {
  if (status.error_code() == grpc::StatusCode::UNAUTHENTICATED) {
    if (cookie_ == 0) first_refusal_ = exchange.machine.on_refused();
    // While the cookie is being changed, the other side may have either.
    return ++cookie_ < request_.cookies.size() ? start() : fail(first_refusal_);
  }
  if (!status.ok()) return fail(from_status(status));
  Result<ClientSession> proved = exchange.machine.on_prove(exchange.prove_reply.proof());
  if (!proved) return fail(proved.error());
  exchange.session->proved = std::move(*proved);
  has_met_wanted_ ? finish({exchange.session}) : ask_for_port(exchange.session);
}

/// Another node of that host has answered, and it knows which nodes run there.
void DialAttempt::ask_for_port(const std::shared_ptr<Session>& session) {
  constexpr std::size_t kAnswerBytesMax = 64 << 10;
  const Error absent = make_error(
      Errc::unavailable,
      fmt::format("{} port {} ({}) is node {}, not {}, and no node of that name runs on its host; "
                  "check that {} names the right host in /etc/hosts or the DNS of {}, and that "
                  "the node was not renamed",
                  request_.host, session->port, session->address, session->proved.server.node_name,
                  request_.node_name, request_.host, own_host()),
      Cause::other_node_answered);
  async_call(session, "locate_node", {{"name", request_.node_name}},
             std::max<Millis>(epoch_ms(deadline_) - epoch_ms(), 1), kAnswerBytesMax,
             [self = shared_from_this(), absent](const CallOutcome& call) {
               if (!call.answer && call.answer.error().code != Errc::not_found)
                 return self->fail(call.answer.error());
               const auto* result = call.answer ? call.answer->result.if_object() : nullptr;
               const auto told = integer_in(result, "port");
               if (told <= 0 || told > UINT16_MAX || told == self->candidate_.at.port)
                 return self->finish({absent, DialFailure::other_node});
               self->finish({absent, DialFailure::stranger, static_cast<std::uint16_t>(told)});
             });
}

void DialAttempt::fail(const Error& why) {
  const bool is_refusal = why.code != Errc::unavailable && why.code != Errc::timeout;
  if (is_refusal && has_met_wanted_) return finish({why, DialFailure::conclusive});
  if (!candidate_.is_named) return finish({why, DialFailure::stranger});
  finish({why, is_refusal ? DialFailure::refused : DialFailure::no_answer});
}

void DialAttempt::finish(Outcome outcome) { std::exchange(done_, nullptr)(std::move(outcome)); }

}  // namespace warren::transport
