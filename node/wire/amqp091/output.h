#pragma once
// An output buffer that also writes AMQP 0-9-1 frames.

#include <string>
#include <string_view>

#include "base/output_buffer.h"
#include "node/wire/amqp091/codec.h"

namespace warren::amqp {

/// Owner: the connection. The buffer holds no memory once everything is sent.
class Output : public OutputBuffer {
 public:
  template <class Method>
  void method(std::uint16_t channel, const Method& method) {
    scratch_.clear();
    append_frame(scratch_, channel, method);
    append(scratch_);
  }
  void heartbeat() { append({"\x08\0\0\0\0\0\0\xCE", kFrameOverhead}); }
  /// Writes the header and body frames of a message. `keep` owns `body`; if `keep` is null, the
  /// body is copied.
  /// Shape: `props` = property flags and values; frames carry at most frame_max - 8 bytes.
  void content(std::uint16_t channel, std::string_view props, std::string_view body,
               std::uint32_t frame_max, const BlockRef& keep);

 private:
  std::string scratch_;
};

}  // namespace warren::amqp
