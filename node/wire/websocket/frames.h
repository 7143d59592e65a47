#pragma once
// The frames of one WebSocket connection, on the server's side (RFC 6455, section 5). Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/output_buffer.h"

struct wslay_frame_context;
struct wslay_frame_iocb;

namespace warren::websocket {

inline constexpr std::uint16_t kNormalClosure = 1000, kProtocolError = 1002,
                               kUnsupportedData = 1003, kInvalidText = 1007, kTooBig = 1009;

/// The end of the client's input: its close frame, or a violation.
struct Closure {
  std::uint16_t code{kNormalClosure};  ///< for the server's close frame
  std::string violation;               ///< empty if the client closed the connection itself
};

/// Owner: the connection.
class Frames {
 public:
  /// Requires: `out` outlives this object.
  Frames(OutputBuffer& out, bool takes_text, std::uint64_t frame_max);
  ~Frames();
  Frames(const Frames&) = delete;
  Frames& operator=(const Frames&) = delete;

  /// Takes all bytes, appends the payload of data frames to `plain`, and answers pings.
  /// Requires: no earlier call has returned a Closure.
  std::optional<Closure> read(std::string_view bytes, std::string& plain);

  /// Writes one message.
  void write(bool text, std::string_view payload);
  /// Moves the first `size` bytes of `from` into one frame of a binary message. `first` and `last`
  /// say whether the frame begins and ends the message.
  void write(OutputBuffer& from, std::size_t size, bool first = true, bool last = true);
  void write_close(std::uint16_t code, std::string_view reason);

 private:
  std::optional<Closure> check_header(const wslay_frame_iocb& frame);
  std::optional<Closure> take_control(std::uint8_t opcode);
  bool continues_text(std::string_view part, bool last);
  void send(std::uint8_t opcode, std::size_t size, std::string_view part, bool last = true);

  OutputBuffer& out_;
  const bool takes_text_;
  const std::uint64_t frame_max_;
  wslay_frame_context* context_{nullptr};
  std::string_view input_;       // the bytes that the library has not taken yet
  std::uint64_t frame_left_{0};  // 0 between frames
  std::uint8_t message_{0};      // the opcode of the unfinished message; 0 = none
  std::string control_;          // the payload of the unfinished control frame
  std::string character_;        // the beginning of a character that a frame has cut
};

}  // namespace warren::websocket
