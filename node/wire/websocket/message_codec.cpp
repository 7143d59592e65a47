#include "node/wire/websocket/message_codec.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"

namespace warren::websocket {

namespace {

/// A larger message is not checked for UTF-8 in one step, so it is sent in binary fragments.
constexpr std::size_t kWholeMessageMax = 1 << 20;

/// Copies the first `most` bytes, or fewer if they lie in very many pieces.
std::string front_of(const OutputBuffer& buffer, std::size_t most) {
  std::array<std::string_view, 256> pieces;
  const std::size_t count = buffer.gather(pieces);
  std::string front;
  for (std::size_t i = 0; i < count && front.size() < most; ++i)
    front.append(pieces[i].substr(0, most - front.size()));
  return front;
}

}  // namespace

std::string close_frame(std::uint16_t code, std::string_view reason) {
  OutputBuffer out;
  Frames(out, false, 0).write_close(code, reason);
  return front_of(out, out.size());
}

std::optional<Closure> MessageCodec::read(std::string_view bytes, std::string& plain) {
  if (has_input_ended_) return std::nullopt;
  auto closure = frames_.read(bytes, plain);
  has_input_ended_ = closure.has_value();
  return closure;
}

Result<> MessageCodec::decode(std::string_view bytes, std::vector<InputChunk>& chunks) {
  std::string plain;
  plain.reserve(bytes.size());
  auto closure = read(bytes, plain);
  if (!plain.empty()) chunks.push_back({.text = std::move(plain)});
  if (closure) chunks.push_back({.text = std::move(closure->violation), .kind = closure->code});
  return {};
}

OutputBuffer& MessageCodec::encode(OutputBuffer& plain, bool is_cut) {
  out_.count_in(plain.account());
  if (plain.empty() || out_.size() >= frame_bytes() / 2) return out_;
  if (options_.message_size == nullptr)
    frames_.write(plain, std::min(plain.size(), frame_bytes()));
  else if (message_left_ != 0)
    write_fragment(plain, false, is_cut);
  else
    write_messages(plain, is_cut);
  return out_;
}

void MessageCodec::write_messages(OutputBuffer& from, bool is_cut) {
  const auto write_whole = [&](std::string_view message) {
    frames_.write(options_.sends_text && is_utf8(message), message);
    from.consume(message.size());
  };
  const std::string front = front_of(from, kFrameBytes);
  std::string_view rest = front;
  std::size_t size = options_.message_size(rest);
  for (; size != 0 && size <= rest.size(); size = options_.message_size(rest)) {
    write_whole(rest.substr(0, size));
    rest.remove_prefix(size);
    if (rest.empty()) return;
  }
  if (rest.size() != front.size()) return;  // the next step begins with the message that was cut
  const bool lacks_head = size == 0 && from.size() < kFrameBytes;
  if (is_cut && (lacks_head || (size > from.size() && size <= kWholeMessageMax))) return;
  if (size == 0 || (size > from.size() && !is_cut)) size = from.size();
  if (size <= kWholeMessageMax)
    if (const std::string whole = front_of(from, size); whole.size() == size)
      return write_whole(whole);
  message_left_ = size;
  write_fragment(from, true, is_cut);
}

void MessageCodec::write_fragment(OutputBuffer& from, bool first, bool is_cut) {
  if (!is_cut) message_left_ = std::min(message_left_, from.size());
  const std::size_t size = std::min({message_left_, frame_bytes(), from.size()});
  message_left_ -= size;
  frames_.write(from, size, first, message_left_ == 0);
}

}  // namespace warren::websocket
