#pragma once
// The frames of a connection that wait. Behind a Publish frame that waits for a held stream or the
// metadata lease, only the frames that keep consumers going pass. Behind an unfinished command, all
// frames pass that concern other streams, publishers and subscriptions.

#include <optional>
#include <string_view>

#include "node/clients/waiting_frames.h"
#include "node/protocols/stream/consumers.h"
#include "node/protocols/stream/publishers.h"

namespace warren::stream_protocol {

/// Owner: the session.
class HeldFrames {
 public:
  using Frame = broker::WaitingFrames::Frame;

  HeldFrames(Context& context, const Publishers& publishers, const Consumers& consumers)
      : context_(context), publishers_(publishers), consumers_(consumers) {}

  /// Returns true if the frame must wait. It has been copied then.
  bool keep(std::string_view frame, Millis arrived_ms);
  /// Returns the oldest frame if it may be handled now.
  std::optional<Frame> take();
  /// Whether the connection must not be read until frames have been taken.
  bool stops_reading() const;
  void tick();

 private:
  bool begins_to_wait(std::string_view frame);
  bool must_wait(std::string_view frame);
  bool awaits_commands() const;
  Subjects subjects_of(std::string_view frame) const;
  Subjects subjects_of_open_commands() const;

  Context& context_;
  const Publishers& publishers_;
  const Consumers& consumers_;
  broker::WaitingFrames frames_{context_.session};
  Subjects subjects_;  // of those frames, and of the commands that they have waited for
  bool waits_{false};  // a Publish frame waits for its stream
};

}  // namespace warren::stream_protocol
