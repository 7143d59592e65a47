#pragma once
// A STOMP connection: reads frames, logs the client in, gives each frame to the part that handles
// it, and ends the connection. Pure; the socket is behind SessionDriver.

#include <list>
#include <memory>
#include <optional>
#include <string>

#include "node/clients/client_session.h"
#include "node/protocols/stomp/channel.h"
#include "node/protocols/stomp/handshake.h"
#include "node/wire/stomp/frame_reader.h"

namespace warren::stomp {

/// Owner: its driver.
class Session final : public broker::ClientSession, private Connection {
 public:
  Session(broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer,
          broker::StompOptions options);
  ~Session() override;

  // ---- Client ----
  void flush() override;
  void recheck() override;
  /// Each frame of a commit counts as one byte.
  std::size_t waiting_input() const override { return committed_.size(); }
  void close(broker::CloseReason reason, std::string text) override;
  broker::ClientInfo info() const override;
  const FieldTable& properties() const override { return properties_; }
  FieldTable details() const override;
  void each_channel(const std::function<void(const broker::ChannelInfo&)>& visit) const override;
  std::optional<broker::ChannelInfo> channel(std::uint16_t number) const override;

  // ---- Protocol ----
  std::size_t on_bytes(std::string_view bytes, Millis now) override;
  OutputBuffer& output() override { return output_; }
  bool paused() const override;
  bool finished() const override { return state_ == State::closed; }
  bool trusted() const override { return channel_ != nullptr; }
  void tick() override;
  void disconnected(const std::string& why) override;
  bool held_in_message() const override { return hold.waits != 0 && paused(); }

 private:
  enum class State : std::uint8_t {
    silent,      ///< no byte has arrived
    connecting,  ///< CONNECT has not been accepted
    running,
    draining,  ///< takes no more frames, and waits for the confirms of the earlier ones
    ending,    ///< waits for the deletion of its exclusive queues
    closed
  };

  // ---- Connection ----
  const broker::StompOptions& options() const override { return options_; }
  Version version() const override { return version_; }
  const std::string& session_id() const override { return session_id_; }
  OutputBuffer& to_client() override;
  const Frame& frame() const override { return frame_; }
  void complete() override { complete_then({}); }
  void complete_then(std::function<void()> then) override;
  void refuse(const Refusal& refusal) override;
  void report(const Refusal& refusal, std::string_view subscription) override;

  void resume_deliveries() override;
  bool read_frame(std::string_view& bytes);
  bool admits_send();
  bool admits_head();
  bool admits_body(std::size_t arrived);
  void dispatch(bool committed);
  void end_frame();
  void end_transaction();
  void apply_committed();
  void finish_commit();
  bool may_apply(const Frame& committed);
  void connect(bool implicit);
  void open(const ConnectRequest& request, bool implicit);
  void refuse_connect(const std::string& detail);
  void drain(std::string last_frame, LogLevel level, std::string why);
  void fail(const Refusal& refusal, const std::string* receipt = nullptr);
  void shut();
  void check_time_limits(Millis now, Due due);

  const broker::StompOptions options_;
  OutputBuffer output_;
  FrameReader reader_;
  Frame frame_;
  State state_{State::silent};
  Version version_{Version::v1_0};
  bool busy_{false};      // frame_ has not ended yet
  bool admitted_{false};  // the SEND that is being read has passed the gate
  bool held_{false};      // that SEND goes to a held queue, so its body is not read
  int refused_logins_{0};
  HeartBeats heart_beats_;
  std::string session_id_;
  FieldTable properties_;
  std::unique_ptr<Channel> channel_;
  std::list<Frame> committed_;  // the rest of a committed transaction, and then its COMMIT
  struct Ending {
    std::string last_frame, why;
    LogLevel level{LogLevel::info};
    Millis since_ms{0};
  } ending_;
};

}  // namespace warren::stomp
