#include "node/wire/websocket/frames.h"

#include <fmt/format.h>
#include <wslay/wslay.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/text.h"

namespace warren::websocket {

namespace {

bool is_valid_close_code(unsigned code) {
  return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) ||
         (code >= 3000 && code <= 4999);
}

/// Returns the size of the incomplete character at the end of `text`.
std::size_t cut_character(std::string_view text) {
  for (std::size_t size = 1; size <= std::min<std::size_t>(3, text.size()); ++size) {
    const auto byte = static_cast<unsigned char>(text[text.size() - size]);
    if (byte < 0x80) return 0;
    if (byte < 0xC0) continue;
    const std::size_t whole = byte >= 0xF0 ? 4 : byte >= 0xE0 ? 3 : 2;
    return size < whole ? size : 0;
  }
  return 0;
}

}  // namespace

Frames::Frames(OutputBuffer& out, bool takes_text, std::uint64_t frame_max)
    : out_(out), takes_text_(takes_text), frame_max_(frame_max) {
  wslay_frame_callbacks callbacks{};
  callbacks.send_callback = [](const std::uint8_t* data, std::size_t size, int, void* self) {
    static_cast<Frames*>(self)->out_.append({reinterpret_cast<const char*>(data), size});
    return static_cast<ssize_t>(size);
  };
  callbacks.recv_callback = [](std::uint8_t* into, std::size_t room, int, void* self) {
    std::string_view& input = static_cast<Frames*>(self)->input_;
    const std::size_t size = input.copy(reinterpret_cast<char*>(into), room);
    input.remove_prefix(size);
    return static_cast<ssize_t>(size);
  };
  const int failed = wslay_frame_context_init(&context_, &callbacks, this);
  WARREN_ASSERT(failed == 0);
}

Frames::~Frames() { wslay_frame_context_free(context_); }

std::optional<Closure> Frames::read(std::string_view bytes, std::string& plain) {
  input_ = bytes;
  for (;;) {
    wslay_frame_iocb frame{};
    const ssize_t got = wslay_frame_recv(context_, &frame);
    if (got == WSLAY_ERR_WANT_READ) {
      if (input_.empty()) return std::nullopt;
      continue;
    }
    if (got < 0) return Closure{kProtocolError, "malformed WebSocket frame"};
    if (frame_left_ == 0) {
      if (auto violation = check_header(frame)) return violation;
      frame_left_ = frame.payload_length;
    }
    const std::string_view part(reinterpret_cast<const char*>(frame.data), frame.data_length);
    frame_left_ -= part.size();
    if (wslay_is_ctrl_frame(frame.opcode)) {
      control_.append(part);
      if (frame_left_ != 0) continue;
      if (auto closure = take_control(frame.opcode)) return closure;
      continue;
    }
    const bool last = frame_left_ == 0 && frame.fin != 0;
    if (message_ == WSLAY_TEXT_FRAME && !continues_text(part, last))
      return Closure{kInvalidText, "a WebSocket text frame is not UTF-8"};
    plain.append(part);
    if (last) message_ = 0;
  }
}

std::optional<Closure> Frames::check_header(const wslay_frame_iocb& frame) {
  if (frame.mask == 0) return Closure{kProtocolError, "a WebSocket frame is not masked"};
  const bool control = wslay_is_ctrl_frame(frame.opcode) != 0;
  if (frame.rsv != 0 || frame.opcode > (control ? WSLAY_PONG : WSLAY_BINARY_FRAME))
    return Closure{kProtocolError, "a WebSocket frame has a reserved bit or opcode"};
  if (control) return std::nullopt;
  if ((frame.opcode == WSLAY_CONTINUATION_FRAME) != (message_ != 0))
    return Closure{kProtocolError, "the fragments of a WebSocket message are out of order"};
  if (frame.opcode == WSLAY_TEXT_FRAME && !takes_text_)
    return Closure{kUnsupportedData, "this protocol needs binary WebSocket frames"};
  if (frame.payload_length > frame_max_)
    return Closure{kTooBig, fmt::format("a WebSocket frame is larger than {} bytes", frame_max_)};
  if (message_ == 0) message_ = frame.opcode;
  return std::nullopt;
}

std::optional<Closure> Frames::take_control(std::uint8_t opcode) {
  const std::string payload = std::exchange(control_, {});
  if (opcode == WSLAY_PING) send(WSLAY_PONG, payload.size(), payload);
  if (opcode != WSLAY_CONNECTION_CLOSE) return std::nullopt;
  if (payload.empty()) return Closure{};
  const auto byte = [&payload](std::size_t at) { return static_cast<unsigned char>(payload[at]); };
  const auto code = static_cast<std::uint16_t>(payload.size() < 2 ? 0 : byte(0) << 8 | byte(1));
  if (!is_valid_close_code(code)) return Closure{kProtocolError, "invalid WebSocket close code"};
  if (!is_utf8(std::string_view(payload).substr(2)))
    return Closure{kInvalidText, "the reason of a WebSocket close frame is not UTF-8"};
  return Closure{code, {}};
}

bool Frames::continues_text(std::string_view part, bool last) {
  std::string joined;
  if (!character_.empty()) part = joined = character_ + std::string(part);
  const std::size_t whole = part.size() - (last ? 0 : cut_character(part));
  character_ = part.substr(whole);
  return is_utf8(part.substr(0, whole));
}

void Frames::send(std::uint8_t opcode, std::size_t size, std::string_view part, bool last) {
  wslay_frame_iocb frame{};
  frame.fin = last ? 1 : 0;
  frame.opcode = opcode;
  frame.payload_length = size;
  frame.data = reinterpret_cast<const std::uint8_t*>(part.data());
  frame.data_length = part.size();
  const ssize_t sent = wslay_frame_send(context_, &frame);
  WARREN_ASSERT(sent == static_cast<ssize_t>(part.size()));
}

void Frames::write(bool text, std::string_view payload) {
  send(text ? WSLAY_TEXT_FRAME : WSLAY_BINARY_FRAME, payload.size(), payload);
}

void Frames::write(OutputBuffer& from, std::size_t size, bool first, bool last) {
  for (std::size_t left = size; left > 0;) {
    std::array<std::string_view, 1> piece;
    from.gather(piece);
    const std::string_view part = piece[0].substr(0, left);
    send(first ? WSLAY_BINARY_FRAME : WSLAY_CONTINUATION_FRAME, size, part, last);
    left -= part.size();
    from.consume(part.size());
  }
}

void Frames::write_close(std::uint16_t code, std::string_view reason) {
  constexpr std::size_t kReasonMax = 123;
  std::string payload{static_cast<char>(code >> 8), static_cast<char>(code & 0xFF)};
  payload.append(reason.substr(0, kReasonMax));
  send(WSLAY_CONNECTION_CLOSE, payload.size(), payload);
}

}  // namespace warren::websocket
