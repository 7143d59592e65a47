#pragma once
// Converts between the bytes of a carried protocol and WebSocket messages. Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/stream_codec.h"
#include "node/wire/websocket/frames.h"

namespace warren::websocket {

/// Returns the bytes of a server's close frame.
std::string close_frame(std::uint16_t code, std::string_view reason);

/// Owner: the connection, or its I/O thread.
class MessageCodec final : public StreamCodec {
 public:
  static constexpr std::size_t kFrameBytes = 128 << 10;

  /// The fields are those of WebSocketEndpoint.
  struct Options {
    bool takes_text{false};
    bool sends_text{false};
    std::size_t (*message_size)(std::string_view output){nullptr};
    std::uint64_t frame_max{UINT64_MAX};
  };

  explicit MessageCodec(const Options& options)
      : options_(options), frames_(out_, options.takes_text, options.frame_max) {}

  /// Works like Frames::read, but ignores the bytes that follow a Closure.
  std::optional<Closure> read(std::string_view bytes, std::string& plain);
  /// A Closure becomes a chunk whose kind is its code, and whose text is its violation.
  Result<> decode(std::string_view bytes, std::vector<InputChunk>& chunks) override;
  /// Adds frames only when most of the earlier ones have been sent.
  OutputBuffer& encode(OutputBuffer& plain, bool is_cut) override;
  OutputBuffer& output() { return out_; }

 private:
  /// A frame is a copy, so it is small while memory is short.
  std::size_t frame_bytes() const {
    return out_.is_memory_short() ? kFrameBytes / 16 : kFrameBytes;
  }
  void write_messages(OutputBuffer& from, bool is_cut);
  void write_fragment(OutputBuffer& from, bool first, bool is_cut);

  const Options options_;
  OutputBuffer out_;
  Frames frames_;
  std::size_t message_left_{0};  // unframed bytes of a message that is sent in fragments
  bool has_input_ended_{false};
};

}  // namespace warren::websocket
