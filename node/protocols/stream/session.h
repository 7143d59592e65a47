#pragma once
// A connection of the stream protocol: cuts the input into frames, logs the client in, gives each
// command to the part that handles it, and ends the connection. Pure.

#include <memory>
#include <optional>
#include <string>

#include "node/clients/client_session.h"
#include "node/protocols/stream/context.h"
#include "node/protocols/stream/input_age.h"
#include "node/wire/stream/publish_splitter.h"

namespace warren::stream_protocol {

/// Owner: its driver.
class Session final : public broker::ClientSession {
 public:
  Session(broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer,
          const broker::StreamProtocolOptions& options);
  ~Session() override;

  // ---- Client ----
  void flush() override;
  void recheck() override;
  std::size_t waiting_input() const override;
  bool is_input_void() const override;
  void close(broker::CloseReason reason, std::string text) override;
  broker::ClientInfo info() const override;
  const FieldTable& properties() const override { return properties_; }
  FieldTable details() const override;
  void each_channel(const std::function<void(const broker::ChannelInfo&)>&) const override {}
  std::optional<broker::ChannelInfo> channel(std::uint16_t) const override { return std::nullopt; }

  // ---- Protocol ----
  std::size_t on_bytes(std::string_view bytes, Millis now) override;
  OutputBuffer& output() override { return output_; }
  bool paused() const override;
  bool finished() const override { return state_ == State::closed; }
  bool trusted() const override { return state_ == State::running; }
  void tick() override;
  void disconnected(const std::string& why) override { shut(LogLevel::warning, why); }
  bool held_in_message() const override { return hold.waits != 0 && paused(); }

 private:
  using State = broker::ClientState;
  struct Parts;

  void resume_deliveries() override;
  bool read_frame(std::string_view& bytes);
  bool read_part(std::string_view& bytes);
  bool admits(std::string_view head);
  void update_input_age();
  void on_frame(std::string_view frame);
  void handle(std::string_view frame, Millis arrived_ms);
  void handle_held_frames();
  /// Call this before the bytes of a handled frame go away.
  void store_joined();
  void dispatch_before_open();
  void dispatch(Millis arrived_ms);
  void authenticate();
  void authenticated(const access::Identity& before, const Result<void>& known);
  void tune();
  void open();
  void respond(FrameWriter frame);
  void respond_and_shut(Code code, LogLevel level, const std::string& why);
  void send_close(Code code, const std::string& why);
  void refuse_frame(Code code, const std::string& why);
  void shut(LogLevel level, const std::string& why);
  /// As shut(), without giving the streams anything more to store.
  void leave(LogLevel level, const std::string& why);

  const broker::StreamProtocolOptions& options_;
  OutputBuffer output_;
  State state_{State::connected};
  std::string partial_;    // the beginning of a frame that has passed the gate, with its size
  std::string completed_;  // the former `partial_`, until on_bytes() has stored its messages
  std::unique_ptr<stream_wire::PublishSplitter> splitter_;  // instead, for a large Publish frame
  InputAge input_age_;
  Millis arrived_ms_{0};    // of the frame that is being read
  bool left_bytes_{false};  // the driver keeps bytes that on_bytes() has not consumed
  OpenCommands commands_{*this};
  std::uint32_t frame_max_{0}, heartbeat_s_{0};
  std::string close_reason_;
  FieldTable properties_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace warren::stream_protocol
