#pragma once
// An AMQP 1.0 connection: reads frames, logs the client in, gives each frame to its session, and
// closes. Pure; the socket is behind SessionDriver.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/clients/client_session.h"
#include "node/clients/waiting_frames.h"
#include "node/protocols/amqp10/amqp10.h"
#include "node/wire/amqp10/frames.h"
#include "node/wire/amqp10/performatives.h"

namespace warren::amqp10 {

class Session;

/// Owner: its driver. A session handles one frame at a time. If that takes long, its later frames
/// are kept, and the other sessions go on.
class Connection final : public broker::ClientSession {
 public:
  Connection(broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer,
             broker::Amqp10Options options);
  ~Connection() override;

  // ---- for sessions and links ----
  const broker::Amqp10Options& options() const { return options_; }
  const std::string& container_id() const { return container_id_; }
  /// The largest frame that the client accepts.
  std::uint32_t frame_max() const { return frame_max_; }
  template <class Body>
  void send(std::uint16_t channel, const Body& body) {
    scratch_.clear();
    append_frame(scratch_, channel, body);
    output_.append(scratch_);
    touch();
  }
  /// Marks the frame of a channel as unfinished until the matching go_on().
  /// `kept_bytes` is the size of a message that stays in memory meanwhile.
  void hold(std::uint16_t channel = 0, std::size_t kept_bytes = 0);
  void go_on(std::uint16_t channel = 0);
  /// Closes the connection with this error.
  void fail(Fault fault);
  using ClientSession::renew_secret;
  /// The memory of the messages whose last transfer has not arrived.
  std::uint64_t partial_bytes{0};
  /// The memory of the attach frames that links keep, beyond the usual size of one.
  std::uint64_t attach_bytes{0};

  // ---- Client ----
  void flush() override;
  void alarm_changed() override;
  std::size_t unsent_bytes() const override;
  void recheck() override;
  std::size_t waiting_input() const override { return waiting_.bytes(); }
  void close(broker::CloseReason reason, std::string text) override;
  broker::ClientInfo info() const override;
  const FieldTable& properties() const override { return properties_; }
  FieldTable details() const override;
  FieldArray sessions() const override;
  void each_channel(const std::function<void(const broker::ChannelInfo&)>& visit) const override;
  std::optional<broker::ChannelInfo> channel(std::uint16_t number) const override;

  // ---- Protocol ----
  std::size_t on_bytes(std::string_view bytes, Millis now) override;
  OutputBuffer& output() override { return output_; }
  bool paused() const override;
  bool finished() const override { return state_ == State::closed; }
  bool trusted() const override { return !vhost_name().empty(); }
  void tick() override;
  void disconnected(const std::string& why) override;
  bool held_in_message() const override { return Client::hold.waits != 0 && paused(); }

 private:
  enum class State : std::uint8_t {
    sasl_header,
    sasl,
    amqp_header,
    opening,  ///< the client's open has not been accepted
    running,
    ending,   ///< waits for the deletion of its exclusive queues
    closing,  ///< has sent close or refused open, and waits for the client to leave
    closed
  };

  void resume_deliveries() override;
  std::size_t take_header(std::string_view bytes);
  std::size_t take_frame(std::string_view bytes);
  /// Returns false if the frame has to be offered again.
  bool handle_frame(std::uint16_t channel, std::string_view body);
  bool is_busy(broker::WaitingFrames::ChannelId channel) const;
  void handle_waiting_frames();
  std::size_t skip_to_close(std::string_view bytes);
  void on_sasl(std::string_view body);
  void refuse_sasl(SaslCode code);
  void on_open(const Open& open);
  void refuse_open(const Error& error);
  /// Returns false if the frame has to be offered again.
  bool dispatch(std::uint16_t channel, const Performative& performative, std::string_view body);
  bool admits_transfer(const Session& session, const Transfer& transfer);
  bool admits_partial(std::size_t more);
  void on_begin(std::uint16_t channel, const Begin& begin);
  /// Ends the sessions, and sends close when the exclusive queues are gone.
  void shut(Fault fault, LogLevel level, const std::string& why);
  /// Ends the connection without a close frame.
  void drop(LogLevel level, const std::string& why);

  const broker::Amqp10Options options_;
  OutputBuffer output_;
  std::string scratch_;
  State state_{State::sasl_header};
  std::map<std::uint16_t, std::size_t> busy_channels_;  // with the bytes that each keeps
  broker::WaitingFrames waiting_{*this};
  bool client_closed_{false};
  bool framing_lost_{false};  // the rest of the input is discarded
  std::string challenged_;    // the mechanism whose response is awaited
  std::string container_id_;
  FieldTable properties_;
  std::uint32_t frame_max_{kFrameSizeLeast};
  std::uint16_t channel_max_{0};
  Millis unstuck_ms_{0};  // the last tick at which no memory alarm held an incomplete message
  std::map<std::uint16_t, std::unique_ptr<Session>> sessions_;
};

}  // namespace warren::amqp10
