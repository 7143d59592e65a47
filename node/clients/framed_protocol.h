#pragma once
// A protocol that carries another one in frames, and can leave the framing to an I/O thread.

#include <memory>
#include <string>

#include "base/stream_codec.h"
#include "node/clients/protocol.h"

namespace warren::broker {

class FramedProtocol : public Protocol {
 public:
  /// From this call on, on_bytes() takes payload and output() gives payload. The codec takes the
  /// unsent frames along. Requires: trusted(), and neither paused() nor finished().
  virtual std::unique_ptr<StreamCodec> release_codec() = 0;
  /// Takes a chunk of the codec that has no payload. The driver calls on_bytes() next.
  virtual void on_control(const InputChunk& chunk, Millis now) = 0;
  /// Returns the frame that follows all output; "" on later calls. Requires: finished().
  virtual std::string take_last_frame() = 0;
};

}  // namespace warren::broker
