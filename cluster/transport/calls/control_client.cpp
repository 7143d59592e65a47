#include "cluster/transport/calls/control_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <chrono>

#include "base/net/first_to_accept.h"
#include "cluster/transport/auth/call_seal.h"
#include "cluster/transport/calls/call_args.h"
#include "cluster/transport/auth/crypto.h"
#include "cluster/transport/auth/hello.h"
#include "cluster/transport/calls/reply_reader.h"
#include "cluster/transport/sockets/certificate_failure.h"
#include "cluster/transport/sockets/encryption.h"
#include "cluster/transport/sockets/grpc_wire.h"

namespace warren::transport {
namespace {

using Time = GrpcWire::Time;

constexpr std::size_t kAnswerMaxBytes = std::size_t{16} << 30;
constexpr Millis kHandshakeDefaultMs = 10'000;
constexpr Millis kForEverMs = 10LL * 365 * 24 * 3600 * 1000;

Time in_ms(Millis ms) { return SocketStream::Clock::now() + std::chrono::milliseconds(ms); }

/// Errors: those of resolve_host(); unavailable if the tool may connect to none of the addresses.
Result<std::vector<net::Endpoint>> endpoints_of(const ControlTarget& target) {
  Result<std::vector<std::string>> addresses = resolve_host(target.host);
  if (!addresses) return addresses.error();
  // The operator must still be able to stop the local node after a mistake in the settings.
  if (const auto failure = certificate_failure()) {
    std::erase_if(*addresses, [](const std::string& address) { return !is_own_address(address); });
    if (addresses->empty()) {
      return make_error(Errc::unavailable,
                        fmt::format("this tool cannot verify the certificate of {}, so it does not connect: {}; "
                                    "correct or unset RABBITMQ_CLUSTER_TLS_*", target.host, failure->text));
    }
  }
  std::vector<net::Endpoint> endpoints;
  for (const std::string& address : *addresses) endpoints.push_back({address, target.port});
  if (target.other_port != 0 && target.other_port != target.port)
    for (const std::string& address : *addresses) endpoints.push_back({address, target.other_port});
  return endpoints;
}

}  // namespace

struct ControlClient::Impl {
  std::string address;  // the address of the host that answered
  std::uint16_t port{0};
  Wire kind{Wire::tls};
  CertificatePin pin;
  std::unique_ptr<GrpcWire> wire;
  ClientSession session;
  std::uint64_t counter{0};

  ~Impl() { wipe(session.key); }

  Result<> open(Time deadline);
  Result<> handshake(const ControlTarget& target, const Cookie& cookie, PeerIdentity self,
                     Time deadline);
};

Result<> ControlClient::Impl::open(Time deadline) {
  auto socket = SocketStream::open(address, port, kind, pin, deadline);
  if (!socket) return socket.error();
  const std::string host = address.find(':') == std::string::npos ? address : "[" + address + "]";
  wire = std::make_unique<GrpcWire>(std::move(*socket), fmt::format("{}:{}", host, port));
  return {};
}

Result<> ControlClient::Impl::handshake(const ControlTarget& target, const Cookie& cookie,
                                        PeerIdentity self, Time deadline) {
  const auto no_answer = [&](const Error& error) {
    if (error.code == Errc::timeout)
      return make_error(Errc::timeout, fmt::format("no answer from {} port {} ({}) in time",
                                                   target.host, port, address));
    if (error.code != Errc::unavailable) return error;
    return make_error(Errc::unavailable,
                      fmt::format("cannot connect to {} port {} ({}): {}{}", target.host,
                                  port, address, error.text, tls_remedy(error.text)));
  };
  self.wall_clock_ms = std::chrono::duration_cast<std::chrono::milliseconds>(
                           std::chrono::system_clock::now().time_since_epoch())
                           .count();
  if (auto opened = open(deadline); !opened) return no_answer(opened.error());
  ClientHandshake machine(cookie, std::move(self),
                          fmt::format("{} port {}", target.host, port));
  const auto hello = wire->ask("/warren.control.v1.Control/Hello",
                               hello_request(machine).SerializeAsString(), deadline);
  if (!hello) return no_answer(hello.error());
  control::v1::HelloReply reply;
  if (!reply.ParseFromString(*hello))
    return make_error(Errc::corruption, "malformed handshake: not readable");
  const Result<std::string> proof = machine.on_hello(hello_answer(reply), pin.digest());
  if (!proof) return proof.error();
  if (auto allowed = encryption_policy().check_server(from_proto(reply.server()), machine.terms()); !allowed)
    return allowed;
  control::v1::ProveRequest request;
  request.set_session_id(reply.session_id());
  request.set_proof(*proof);
  request.set_certificate_digest(pin.digest());
  const auto answer =
      wire->ask("/warren.control.v1.Control/Prove", request.SerializeAsString(), deadline);
  if (!answer)
    return answer.error().code == Errc::unauthenticated ? machine.on_refused() : answer.error();
  control::v1::ProveReply proved;
  if (!proved.ParseFromString(*answer))
    return make_error(Errc::corruption, "malformed handshake: not readable");
  Result<ClientSession> opened = machine.on_prove(proved.proof());
  if (!opened) return opened.error();
  // The peer's name can be trusted only now that it has authenticated.
  if (!target.expected_node.empty() && target.expected_node != opened->server.node_name) {
    return make_error(Errc::conflict,
                      fmt::format("{} port {} is node {}, not {}", target.host, port,
                                  opened->server.node_name, target.expected_node));
  }
  session = std::move(*opened);
  return {};
}

ControlClient::ControlClient(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ControlClient::~ControlClient() = default;

Result<std::unique_ptr<ControlClient>> ControlClient::connect(const ControlTarget& target,
                                                              const Cookie& cookie,
                                                              const PeerIdentity& self,
                                                              Millis deadline_ms) {
  Result<std::vector<net::Endpoint>> left = endpoints_of(target);
  if (!left) return left.error();
  const Time deadline = in_ms(deadline_ms > 0 ? deadline_ms : kHandshakeDefaultMs);
  Error first;
  while (!left->empty()) {
    const net::Endpoint at = (*left)[left->size() == 1 ? 0 : net::first_to_accept(*left, deadline).value_or(0)];
    Error why;
    for (const Wire kind : encryption_policy().wires(self.version_max)) {
      auto impl = std::make_unique<Impl>();
      impl->address = at.address;
      impl->port = at.port;
      impl->kind = kind;
      const Result<> proved = impl->handshake(target, cookie, self, deadline);
      if (proved) return std::unique_ptr<ControlClient>(new ControlClient(std::move(impl)));
      const bool is_unanswered = proved.error().code == Errc::unavailable;
      if (why.text.empty() || kind == Wire::tls || !is_unanswered) why = proved.error();
      if (!is_unanswered || !may_have_connected(proved.error().text)) break;
    }
    // A node that has refused would do so at its other addresses too.
    const bool is_final = why.code != Errc::unavailable;
    std::erase_if(*left, [&](const net::Endpoint& each) { return is_final ? each.port == at.port : each == at; });
    if (first.text.empty() || (is_final && first.code == Errc::unavailable)) first = why;
  }
  return first;
}

const PeerIdentity& ControlClient::server() const { return impl_->session.server; }

Result<boost::json::value> ControlClient::call(const std::string& method,
                                               const boost::json::object& args, const OnRow& on_row,
                                               Millis deadline_ms) {
  control::v1::CallRequest request;
  request.set_method(method);
  request.set_args_json(encode_call_json(args));
  request.set_deadline_ms(static_cast<std::uint32_t>(std::min<Millis>(deadline_ms, UINT32_MAX)));
  const std::uint64_t counter = ++impl_->counter;
  // The blocking caller passes rows on as they arrive, so only the final result counts against the
  // limit.
  ReplyReader answer(kAnswerMaxBytes);
  answer.open_with(seal_request(impl_->session, counter, request, args.contains(kRawBytesKey)));
  const Time deadline = in_ms(deadline_ms > 0 ? deadline_ms : kForEverMs);
  const auto failed = [&](const Error& error) {
    if (error.code != Errc::timeout) return error;
    return make_error(Errc::timeout,
                      fmt::format("operation {} on node {} timed out. Timeout value used: {}",
                                  method, impl_->session.server.node_name, deadline_ms));
  };
  // A node closes connections that were silent for minutes; the session outlives them.
  if (impl_->wire->over())
    if (auto opened = impl_->open(deadline); !opened) return failed(opened.error());
  const auto metadata = signature(impl_->session, counter, request.method(), proved_part(request));
  if (auto begun = impl_->wire->begin("/warren.control.v1.Control/Call", metadata,
                                      request.SerializeAsString(), deadline);
      !begun)
    return failed(begun.error());
  for (bool usable = true; usable && !answer.complete();) {
    const auto message = impl_->wire->next(deadline);
    if (!message) return failed(message.error());
    if (!*message) break;
    control::v1::CallReply reply;
    if (!reply.ParseFromString(**message))
      return make_error(Errc::corruption, "the node's answer is not readable");
    usable = answer.take(reply, on_row);
  }
  return answer.finish();
}

}  // namespace warren::transport
