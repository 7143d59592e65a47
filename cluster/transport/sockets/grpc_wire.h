#pragma once
// A minimal gRPC client for the command-line tools: one HTTP/2 connection, one call at a time. It
// exists because loading the gRPC library takes longer than a health check may. Private to
// cluster/transport. Source: gRPC's PROTOCOL-HTTP2.md.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/transport/sockets/socket_stream.h"

struct nghttp2_session;

namespace warren::transport {

/// The kind of failure that a status code of gRPC stands for.
Errc errc_of_status(int code);

/// Owner: one thread.
class GrpcWire {
 public:
  using Time = SocketStream::Clock::time_point;
  /// Names are in lower case. The value of a name that ends in "-bin" may contain any bytes.
  using Metadata = std::vector<std::pair<std::string, std::string>>;

  /// `authority`: host and port, as the server sees them.
  GrpcWire(std::unique_ptr<SocketStream> socket, std::string authority);

  /// Starts a call and sends its only request message. A call that is still in progress is
  /// cancelled.
  /// Errors: as SocketStream's.
  Result<> begin(std::string_view path, const Metadata& metadata, std::string_view message,
                 Time deadline);
  /// Returns the next response message, or nothing after the last one. Errors: the server's status;
  /// timeout; unavailable if the connection broke or stays silent; exhausted; corruption.
  Result<std::optional<std::string>> next(Time deadline);
  /// Makes a unary call: one request and one response.
  Result<std::string> ask(std::string_view path, std::string_view message, Time deadline);
  /// Whether the connection is unusable, or has been idle for so long that the node may have closed
  /// it.
  bool over() const {
    return over_ || SocketStream::Clock::now() - heard_ > std::chrono::minutes(1);
  }

 private:
  struct Callbacks;  ///< of nghttp2
  struct End {
    void operator()(nghttp2_session* session) const;
  };

  Result<> flush(Time deadline);
  Result<> hear(Time deadline);
  Result<> take(Time deadline);
  void give_up();
  void on_end(std::uint32_t reason);

  std::unique_ptr<SocketStream> socket_;
  const std::string authority_;
  std::unique_ptr<nghttp2_session, End> http_;
  std::string in_;
  Time heard_;
  bool pinged_{false};
  bool over_{false};

  // the call under way
  std::int32_t stream_{0};
  std::string question_;
  std::size_t asked_{0};  ///< bytes of `question_` already sent
  std::string data_;
  int status_{-1};
  std::string text_;  ///< of the status
  bool ended_{true};
  Error failure_{Errc::internal, ""};
};

}  // namespace warren::transport
