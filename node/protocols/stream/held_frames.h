#pragma once
// The frames of a connection that wait. Behind a Publish frame that waits for a held stream or the
// metadata lease, only the frames that keep consumers going pass. Behind an unfinished command, all
// frames pass that concern other streams, publishers and subscriptions.

#include <list>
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
  /// Returns a frame that depends on no open command and on no earlier frame.
  std::optional<Frame> take();
  /// Whether the connection must not be read until frames have been taken.
  bool stops_reading() const;
  std::size_t bytes() const { return frames_.bytes(); }
  bool has_update_answer() const { return update_answers_ != 0; }
  void tick();

 private:
  /// Frames for the same streams. They wait for each earlier group that shares a subject.
  struct Group {
    broker::WaitingFrames::ChannelId channel{0};
    Subjects subjects;
  };

  Group& group_for(Subjects subjects);
  bool begins_to_wait(std::string_view frame);
  bool must_wait(std::string_view frame);
  bool awaits_commands() const;
  Subjects subjects_of(std::string_view frame) const;
  Subjects subjects_of_open_commands() const;

  Context& context_;
  const Publishers& publishers_;
  const Consumers& consumers_;
  broker::WaitingFrames frames_{context_.session};
  std::list<Group> groups_;  // none is empty
  broker::WaitingFrames::ChannelId next_channel_{0};
  std::size_t update_answers_{0};
  bool waits_{false};  // a Publish frame waits for its stream
};

}  // namespace warren::stream_protocol
