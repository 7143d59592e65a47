#include "cluster/transport/sockets/grpc_common.h"

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <grpc/support/log.h>

#include <chrono>
#include <cstdlib>
#include <mutex>

#include "base/error_cause.h"
#include "cluster/transport/sockets/grpc_wire.h"
#include "proto/control.grpc.pb.h"

namespace warren::transport {
namespace {

constexpr int kReplyMaxBytes = 64 << 20;

}  // namespace

void sign_call(grpc::ClientContext& context, const ClientSession& session, std::uint64_t number,
               const std::string& method, const std::string& request) {
  for (const auto& [name, value] : signature(session, number, method, request)) context.AddMetadata(name, value);
}

std::shared_ptr<grpc::Channel> open_channel(const std::string& address, std::uint16_t port,
                                            ChannelPatience patience,
                                            const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  quiet_grpc();
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetMaxReceiveMessageSize(kReplyMaxBytes);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // With it comes TCP_USER_TIMEOUT, so that unacknowledged bytes do not hold a dead peer up.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, patience.ping_every_ms);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, patience.ping_timeout_ms);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_FRAME_SIZE, kHttp2FrameBytes);
  const bool v6 = address.find(':') != std::string::npos;
  const std::string target =
      v6 ? fmt::format("ipv6:[{}]:{}", address, port) : fmt::format("ipv4:{}:{}", address, port);
  return grpc::CreateCustomChannel(target, credentials, arguments);
}

grpc::Status to_status(const Error& error) {
  using grpc::StatusCode;
  StatusCode code = StatusCode::INTERNAL;
  switch (error.code) {
    case Errc::invalid_argument: code = StatusCode::INVALID_ARGUMENT; break;
    case Errc::not_found: code = StatusCode::NOT_FOUND; break;
    case Errc::already_exists: code = StatusCode::ALREADY_EXISTS; break;
    case Errc::conflict: code = StatusCode::FAILED_PRECONDITION; break;
    case Errc::permission_denied: code = StatusCode::PERMISSION_DENIED; break;
    case Errc::unauthenticated: code = StatusCode::UNAUTHENTICATED; break;
    case Errc::unavailable: code = StatusCode::UNAVAILABLE; break;
    case Errc::timeout: code = StatusCode::DEADLINE_EXCEEDED; break;
    case Errc::cancelled: code = StatusCode::CANCELLED; break;
    case Errc::exhausted: code = StatusCode::RESOURCE_EXHAUSTED; break;
    case Errc::unsupported: code = StatusCode::UNIMPLEMENTED; break;
    case Errc::corruption: code = StatusCode::DATA_LOSS; break;
    case Errc::io: code = StatusCode::ABORTED; break;
    case Errc::internal: code = StatusCode::INTERNAL; break;
  }
  return {code, error.text, wire_name(error.cause)};
}

Error from_status(const grpc::Status& status) {
  return received_error(errc_of_status(status.error_code()), status.error_message(), status.error_details());
}

std::string peer_address(const std::string& peer) {
  const std::size_t scheme = peer.find(':');
  const std::size_t port = peer.rfind(':');
  if (scheme == std::string::npos || port <= scheme) return peer;
  std::string host = peer.substr(scheme + 1, port - scheme - 1);
  if (host.starts_with("%5B") && host.ends_with("%5D")) host = host.substr(3, host.size() - 6);
  if (host.starts_with("[") && host.ends_with("]")) host = host.substr(1, host.size() - 2);
  return host;
}

void keep_callback_threads() {
  static std::once_flag once;
  std::call_once(once, [] {
    struct Kept {
      std::shared_ptr<grpc::Channel> channel;
      std::unique_ptr<control::v1::Control::Stub> stub;
      grpc::ClientContext context;
      control::v1::HelloRequest request;
      control::v1::HelloReply reply;
    };
    // Never freed, on purpose. A channel without credentials fails every call at once and connects
    // to nothing, but its first call makes it take its share of the threads.
    static Kept* const kept = new Kept;
    kept->channel = grpc::CreateChannel("lame", nullptr);
    kept->stub = control::v1::Control::NewStub(kept->channel);
    kept->context.set_deadline(std::chrono::system_clock::now());
    kept->stub->async()->Hello(&kept->context, &kept->request, &kept->reply,
                               [](const grpc::Status&) {});
  });
}

void quiet_grpc() {
  static std::once_flag once;
  std::call_once(once, [] {
    // Debian builds Abseil with its debugging aids, which search a graph at every lock of gRPC.
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
    if (std::getenv("GRPC_VERBOSITY") == nullptr) gpr_set_log_function([](gpr_log_func_args*) {});
  });
}

}  // namespace warren::transport
