#pragma once
// The client's side of a connection in the stream protocol: frames, the login, and the answers to
// requests. It knows no socket and no clock. Pure.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "node/migration/streams/old_stream.h"
#include "node/wire/amqp091/output.h"
#include "node/wire/stream/frame_writer.h"

namespace warren::migration {

class StreamClient {
 public:
  struct Login {
    std::string user, password, vhost, connection_name;
  };
  struct Address {
    std::string host, port;
    bool operator==(const Address&) const = default;
  };
  struct Events {
    /// Gets the advertised addresses of the connection's node, and of the stream's leader.
    std::function<void(const Address& own, const Address& leader)> open;
    /// The chunk's checksum and entries have been checked.
    std::function<void(std::uint8_t subscription, OldChunk)> chunk;
    std::function<void(std::size_t count)> confirmed;
  };
  /// Reads the fields of a response behind its correlation id.
  using Answer = std::function<void(ByteReader&)>;

  StreamClient(Login login, std::string stream, Events events);

  void on_bytes(std::string_view bytes);
  amqp::Output& output() { return output_; }
  const std::string& error() const { return error_; }
  void fail(const std::string& why);

  /// Begins a request, which the caller completes and gives to send().
  stream_wire::FrameWriter request(stream_wire::Key key, Answer answer);
  /// The same for a response whose code must be `ok`. `answer` reads behind the code.
  stream_wire::FrameWriter demand(stream_wire::Key key, const char* subject, Answer answer = {});
  void send(stream_wire::FrameWriter frame) { output_.append(frame.bytes()); }
  /// Sends one frame. Requires: all publications have a filter value, or none has.
  void publish(std::uint8_t publisher, std::span<const Publication> publications);

 private:
  void on_frame(ByteReader& in);
  void authenticate();
  void open();
  void locate(const Address& own);
  void on_deliver(ByteReader& in);

  const Login login_;
  const std::string stream_;
  const Events events_;
  amqp::Output output_;
  std::string input_, error_;
  std::uint32_t correlation_{0};
  std::map<std::uint32_t, Answer> answers_;
  bool is_tuned_{false};
};

}  // namespace warren::migration
