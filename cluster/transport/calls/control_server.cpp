#include "cluster/transport/calls/control_server.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <charconv>
#include <chrono>

#include "base/assert.h"
#include "base/net/address_book.h"
#include "base/plumbing/json_reader.h"
#include "cluster/transport/calls/call_args.h"
#include "cluster/transport/auth/call_seal.h"
#include "cluster/transport/calls/call_stream.h"
#include "cluster/transport/auth/cookie_rotation.h"
#include "cluster/transport/calls/dial.h"
#include "cluster/transport/calls/doctor.h"
#include "cluster/transport/calls/member_survey.h"
#include "cluster/transport/calls/rotation_service.h"
#include "cluster/transport/sockets/encryption.h"
#include "cluster/transport/sockets/node_certificate.h"
#include "cluster/transport/sockets/inter_node_acceptor.h"
#include "cluster/transport/sockets/grpc_common.h"
#include "cluster/transport/sockets/node_registry.h"
#include "cluster/transport/sockets/renewal_status.h"
#include "cluster/transport/sockets/tls.h"
#include "proto/control.grpc.pb.h"

namespace warren::transport {
namespace {

constexpr int kIdleConnectionMs = 300'000;
constexpr int kKeepaliveTimeMs = 30'000;
constexpr int kKeepaliveTimeoutMs = 10'000;
constexpr int kStreamsPerConnection = 64;
constexpr std::size_t kMethodMaxBytes = 128;
constexpr std::size_t kProofFieldMaxBytes = 64;

std::string header(const grpc::CallbackServerContext& context, const char* key) {
  const auto& all = context.client_metadata();
  const auto found = all.find(key);
  if (found == all.end() || found->second.size() > kProofFieldMaxBytes) return {};
  return {found->second.data(), found->second.size()};
}

/// Ends a call at once with a status.
grpc::ServerWriteReactor<control::v1::CallReply>* refuse(const grpc::Status& status) {
  class Refusal final : public grpc::ServerWriteReactor<control::v1::CallReply> {
   public:
    explicit Refusal(const grpc::Status& status) { Finish(status); }
    void OnDone() override { delete this; }
  };
  return new Refusal(status);
}

/// The names of the other members. Owner: any thread.
class MemberNames {
 public:
  void set(std::vector<std::string> names) {
    const std::lock_guard guard(lock_);
    names_ = std::move(names);
  }
  std::vector<std::string> get() const {
    const std::lock_guard guard(lock_);
    return names_;
  }

 private:
  mutable std::mutex lock_;
  std::vector<std::string> names_;
};

class ControlService final : public control::v1::Control::CallbackService {
 public:
  /// `port` is known once the server listens.
  ControlService(Handler& handler, Logger& log, SessionTable& sessions, InterNodeAcceptor& door,
                 const ControlServerOptions& options, const std::atomic<std::uint16_t>& port,
                 const MemberNames& members)
      : handler_(handler),
        sessions_(sessions),
        door_(door),
        options_(options),
        port_(port),
        members_(members),
        rotation_(std::make_shared<RotationService>(sessions, log, options.on_cookies)) {}

  void close() { rotation_->close(); }

  grpc::ServerUnaryReactor* Hello(grpc::CallbackServerContext* context,
                                  const control::v1::HelloRequest* request,
                                  control::v1::HelloReply* reply) override {
    auto* reactor = context->DefaultReactor();
    const std::string address = peer_address(context->peer());
    const PeerIdentity client = from_proto(request->client());
    const Wire wire = wire_of(context->auth_context().get());
    Result<> allowed = check_revocation(*context);
    if (allowed)
      allowed = check_wire(client, address, wire);
    else if (check_identity(client))
      sessions_.note_refusal(client.node_name, address, allowed.error());
    const Result<HelloAnswer> answer =
        allowed ? sessions_.hello(address, client, request->nonce(), wire) : allowed.error();
    if (!answer) {
      reactor->Finish(to_status(answer.error()));
      return reactor;
    }
    to_proto(answer->server, *reply->mutable_server());
    reply->set_nonce(answer->nonce);
    reply->set_session_id(answer->session_id);
    reply->set_version(answer->version);
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }

  grpc::ServerUnaryReactor* Prove(grpc::CallbackServerContext* context,
                                  const control::v1::ProveRequest* request,
                                  control::v1::ProveReply* reply) override {
    auto* reactor = context->DefaultReactor();
    const std::string& seen = request->certificate_digest();
    const Result<std::string> proof =
        sessions_.prove(peer_address(context->peer()), request->session_id(), request->proof(),
                        is_own_certificate(seen) ? seen : std::string());
    if (proof) {
      door_.trust(context->peer());
      reply->set_proof(*proof);
      reply->set_session_ttl_ms(static_cast<std::uint32_t>(options_.limits.session_idle_ms));
    }
    reactor->Finish(proof ? grpc::Status::OK : to_status(proof.error()));
    return reactor;
  }

  grpc::ServerWriteReactor<control::v1::CallReply>* Call(
      grpc::CallbackServerContext* context, const control::v1::CallRequest* request) override {
    const std::string counter_text = header(*context, kCounterKey);
    std::uint64_t counter = 0;
    std::from_chars(counter_text.data(), counter_text.data() + counter_text.size(), counter);
    const std::string session = header(*context, kSessionKey);
    const Result<PeerIdentity> peer = sessions_.authorise(session, counter, header(*context, kProofKey),
                                                          request->method(), proved_part(*request));
    if (!peer) return refuse(to_status(peer.error()));
    if (const Result<> valid = check_revocation(*context); !valid) return refuse(to_status(valid.error()));
    door_.trust(context->peer());
    Result<std::shared_ptr<CallSeal>> seal = sessions_.seal(session, counter);
    if (!seal) return refuse(to_status(seal.error()));
    control::v1::CallRequest opened;
    if (*seal != nullptr) {
      const std::optional<std::string> text = (*seal)->open(request->sealed());
      if (!text || !opened.ParseFromString(*text))
        return refuse({grpc::StatusCode::INVALID_ARGUMENT,
                       "this session requires encrypted calls, and this call is not encrypted"});
      request = &opened;
    }
    if (request->method().empty() || request->method().size() > kMethodMaxBytes) {
      return refuse({grpc::StatusCode::INVALID_ARGUMENT, "bad method name"});
    }
    Result<boost::json::object> args = parse_call_args(request->args_json());
    if (!args) return refuse({grpc::StatusCode::INVALID_ARGUMENT, args.error().text});
    if (++calls_ > options_.calls_max) {
      --calls_;
      return refuse(
          {grpc::StatusCode::RESOURCE_EXHAUSTED,
           fmt::format("{} control calls are already under way; try again", options_.calls_max)});
    }
    auto state = std::make_shared<CallState>(
        *peer, request->deadline_ms(), options_.call_backlog_max_bytes, sessions_.self().node_name,
        std::move(*seal), AnswerCharge(options_.answers));
    auto* reactor = new CallReactor(state, calls_);
    Actor caller;
    if (peer->role == "ctl") caller = {kCliUser, peer_address(context->peer()), "cli", peer->node_name};
    auto sink = std::make_shared<StreamSink>(state, wanted_columns(*args), std::move(caller));
    if (request->method() == "locate_node") {
      locate(*args, *sink, *peer, peer_address(context->peer()));
    } else if (request->method() == "cluster_doctor") {
      examine(*args, std::move(sink));
    } else if (request->method() == "rotate_cookie") {
      rotation_->call(*args, sink,
                      [this](const auto& done) { survey_cookies(workers_, doctor_options(), members_.get(), done); });
    } else {
      handler_.call(request->method(), std::move(*args), std::move(sink));
    }
    return reactor;
  }

 private:
  Result<> check_wire(const PeerIdentity& client, const std::string& address, Wire wire) {
    const PeerIdentity self = sessions_.self();
    const Result<std::uint32_t> version = agree_version(self, client);
    if (!version || !check_identity(client)) return {};  // the session table refuses these
    const bool is_local = wire == Wire::clear && is_own_address(address);
    Result<> allowed = encryption_policy().check_client(self.node_name, client, {*version, wire}, is_local);
    if (!allowed && allowed.error().code == Errc::unsupported)
      sessions_.note_refusal(client.node_name, address, allowed.error());
    return allowed;
  }

  /// The port of another node of this host, for tools that only know the host.
  void locate(const boost::json::object& args, CallSink& sink, const PeerIdentity& peer,
              const std::string& address) {
    const auto* name = args.if_contains("name");
    if (name == nullptr || !name->is_string())
      return sink.fail(Errc::invalid_argument, "name is missing");
    const auto entry = find_node(std::string(name->get_string()), options_.registry);
    if (!entry) {
      if (peer.role == "node") sessions_.note_astray(peer, address, std::string(name->get_string()));
      return sink.fail(Errc::not_found, "no such node runs on this host");
    }
    sink.done(boost::json::object{{"name", entry->name}, {"port", entry->port}});
  }

  DoctorOptions doctor_options() const {
    DoctorOptions options;
    options.self = sessions_.self();
    options.cookies = sessions_.cookies();
    options.own_port = port_;
    options.warnings = options_.warnings;
    options.registry = options_.registry;
    options.default_port = options_.default_port;
    options.clock_skew_ms = options_.limits.clock_skew_ms;
    options.addresses = options_.addresses;
    options.connect_timeout_ms = options_.connect_timeout_ms;
    return options;
  }

  /// Answered here, so that it works whatever the node itself is doing.
  void examine(const boost::json::object& args, std::shared_ptr<CallSink> sink) const {
    DoctorOptions options = doctor_options();
    options.other = text_in(args, "node");
  options.reverse = flag_in(args, "reverse", options.reverse);
    if (options.other.size() > kNameMaxBytes)
      return sink->fail(Errc::invalid_argument, "the node's name is too long");
    if (!options.other.empty() && options.other.find('@') == std::string::npos)
      options.other += "@" + host_part(options.self.node_name);
    const auto members = options.other.empty() ? members_.get() : std::vector<std::string>();
    survey_links(workers_, options, members, [options, sink](const std::vector<DoctorCheck>& checks) {
      sink->done(doctor_report(options, checks));
    });
  }

  Handler& handler_;
  SessionTable& sessions_;
  InterNodeAcceptor& door_;
  const ControlServerOptions& options_;
  const std::atomic<std::uint16_t>& port_;
  const MemberNames& members_;
  const std::shared_ptr<RotationService> rotation_;
  std::shared_ptr<Workers> workers_{std::make_shared<Workers>()};
  std::atomic<std::size_t> calls_{0};
};

/// A node without the operator's certificates reads a Hello in clear text, if only to say why it refuses.
InterNodeAcceptor::Acceptors add_acceptors(grpc::ServerBuilder& builder, const PeerIdentity& self) {
  const auto add = [&builder](Wire wire) {
    return builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, server_credentials(wire));
  };
  if (encryption_policy().verifies_certificates) return {nullptr, add(Wire::tls)};
  return {add(Wire::clear), self.version_max >= kEncryptedVersion ? add(Wire::tls) : nullptr};
}

std::string endpoint(const std::string& address, std::uint16_t port) {
  const bool v6 = address.find(':') != std::string::npos;
  return v6 ? fmt::format("[{}]:{}", address, port) : fmt::format("{}:{}", address, port);
}

InterNodeAcceptor::PeerHooks peer_hooks_of(const std::vector<std::shared_ptr<RpcModule>>& modules) {
  InterNodeAcceptor::PeerHooks hooks;
  hooks.take_direct = [modules](int fd, std::string_view greeting) {
    return std::ranges::any_of(modules, [&](const auto& each) { return each->take_direct(fd, greeting); });
  };
  hooks.watch_idle = [modules](int fd, const std::string& address, std::uint16_t port) {
    return std::ranges::any_of(modules, [&](const auto& each) { return each->watch_idle(fd, address, port); });
  };
  hooks.unwatch_idle = [modules](const std::string& address, std::uint16_t port) {
    for (const auto& each : modules) each->unwatch_idle(address, port);
  };
  return hooks;
}

}  // namespace

struct ControlServer::Impl {
  Handler& handler;
  const Clock& clock;
  Logger& log;
  ControlServerOptions options;
  std::unique_ptr<SessionTable> sessions;
  std::unique_ptr<InterNodeAcceptor> door;
  std::unique_ptr<ControlService> service;
  std::unique_ptr<grpc::Server> server;
  std::atomic<std::uint16_t> port{0};
  MemberNames members{};
};

ControlServer::ControlServer(Handler& handler, const Clock& clock, Logger& log)
    : impl_(new Impl{handler, clock, log, {}, nullptr, nullptr, nullptr, nullptr, {}}) {}

ControlServer::~ControlServer() { stop(0); }

Result<std::uint16_t> ControlServer::start(ControlServerOptions options) {
  WARREN_ASSERT(impl_->server == nullptr);
  WARREN_ASSERT(!options.cookies.empty());
  quiet_grpc();
  impl_->options = std::move(options);
  impl_->options.cookies = with_staged(std::move(impl_->options.cookies));
  if (impl_->options.cookies.front().is_staged_one_unusable)
    impl_->log.warning(LogArea::cluster, "{}", impl_->options.cookies.front().warning);
  if (impl_->options.registry.empty()) impl_->options.registry = registry_directories();
  if (!impl_->options.addresses) impl_->options.addresses = std::make_shared<net::AddressBook>();
  const ControlServerOptions& chosen = impl_->options;
  impl_->sessions = std::make_unique<SessionTable>(chosen.cookies, chosen.identity, impl_->clock,
                                                   impl_->log, chosen.limits);
  impl_->door = std::make_unique<InterNodeAcceptor>(impl_->clock, impl_->log);
  impl_->service = std::make_unique<ControlService>(impl_->handler, impl_->log, *impl_->sessions,
                                                    *impl_->door, chosen, impl_->port, impl_->members);
  const std::string where = endpoint(chosen.address, chosen.port);
  const auto bound = impl_->door->open(chosen.address, chosen.port);
  if (!bound) {
    return make_error(bound.error().code,
                      fmt::format("cannot listen on {} (inter-node and CLI communication): {}",
                                  where, bound.error().text));
  }

  // No quota of memory: gRPC 1.51 crashes in ExecCtx::Run when a thread of the application allocates beyond it.
  grpc::ServerBuilder builder;
  builder.SetMaxReceiveMessageSize(static_cast<int>(chosen.message_max_bytes));
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, kIdleConnectionMs);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kStreamsPerConnection);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveTimeMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMs);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 1'000);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_FRAME_SIZE, kHttp2FrameBytes);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kStreamWindowBytes);
  InterNodeAcceptor::Acceptors acceptors = add_acceptors(builder, chosen.identity);
  builder.RegisterService(impl_->service.get());
  for (const auto& module : chosen.modules) {
    module->use_sessions(*impl_->sessions);
    builder.RegisterService(&module->service());
  }
  impl_->server = builder.BuildAndStart();
  if (impl_->server == nullptr)
    return make_error(Errc::io, fmt::format("gRPC does not start on {}", where));
  impl_->port = *bound;
  RenewalStatus::of_process().log_to(&impl_->log);
  impl_->door->start(std::move(acceptors), peer_hooks_of(chosen.modules));
  return impl_->port;
}

void ControlServer::stop(Millis grace_ms) {
  if (impl_->server == nullptr) return;
  RenewalStatus::of_process().log_to(nullptr);
  impl_->door->stop();
  impl_->service->close();
  impl_->server->Shutdown(std::chrono::system_clock::now() + std::chrono::milliseconds(grace_ms));
  impl_->server->Wait();
  impl_->server.reset();
}

void ControlServer::set_members(std::vector<std::string> names) { impl_->members.set(std::move(names)); }

std::uint16_t ControlServer::port() const { return impl_->port; }

SessionTable& ControlServer::sessions() {
  WARREN_ASSERT(impl_->sessions != nullptr);
  return *impl_->sessions;
}

}  // namespace warren::transport
