#pragma once
// The frames of a connection that wait behind a Publish frame for a held stream, or for the
// metadata lease. The frames that keep consumers going pass them.

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "node/protocols/stream/publishers.h"

namespace warren::stream_protocol {

/// Owner: the session.
class HeldFrames {
 public:
  struct Frame {
    std::string bytes;
    Millis arrived_ms{0};
  };

  HeldFrames(Context& context, const Publishers& publishers)
      : context_(context), publishers_(publishers) {}

  /// Returns true if the frame must wait. It has been copied then.
  bool keep(std::string_view frame, Millis arrived_ms);
  /// Returns the oldest frame if it may be handled now.
  std::optional<Frame> take();
  /// Whether the connection must not be read until frames have been taken.
  bool stops_reading() const;

 private:
  bool begins_to_wait(std::string_view frame);

  Context& context_;
  const Publishers& publishers_;
  std::deque<Frame> frames_;
  std::size_t bytes_{0};
  bool waits_{false};  // the first frame waits for its stream
};

}  // namespace warren::stream_protocol
