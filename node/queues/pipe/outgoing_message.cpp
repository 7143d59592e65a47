#include "node/queues/pipe/outgoing_message.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace warren::broker::pipe {

namespace {

constexpr std::size_t kCopiedTextBytes = 2048;  // shorter text is copied in less time than shared

}  // namespace

void OutgoingMessage::add(Part part) {
  part_bytes_ += part.bytes.size();
  parts_.push_back({text_.size(), std::move(part)});
}

void OutgoingMessage::take_frames(std::size_t frame_bytes, std::deque<OutgoingFrame>& frames) {
  const auto text = std::make_shared<const std::string>(std::exchange(text_, {}));
  const std::size_t first = frames.size();
  const auto open_frame = [&]() -> OutgoingFrame& {
    if (frames.size() == first || frames.back().payload.size() >= frame_bytes)
      frames.push_back({{}, true});
    return frames.back();
  };
  const auto divide = [&](std::string_view bytes, const std::shared_ptr<const void>& owner) {
    while (!bytes.empty()) {
      Rope& payload = open_frame().payload;
      const std::string_view piece = bytes.substr(0, frame_bytes - payload.size());
      piece.size() < kCopiedTextBytes ? void(payload.text().append(piece))
                                      : payload.share(piece, owner);
      bytes.remove_prefix(piece.size());
    }
  };
  std::size_t taken = 0;
  std::shared_ptr<const BlockRef> block;
  for (auto& [at, part] : parts_) {
    divide(std::string_view(*text).substr(taken, at - taken), text);
    taken = at;
    if (!block || *block != part.block)
      block = std::make_shared<const BlockRef>(std::move(part.block));
    if (!part.stays_whole) {
      divide(part.bytes, block);
      continue;
    }
    OutgoingFrame& frame = open_frame();
    frame.payload.share(part.bytes, block);
    if (!part.is_delivery) continue;
    frame.delivered.push_back({part.bytes.data(), part.place});
    frame.delivered_bytes += part.bytes.size();
    delivered_bytes_ -= std::min(delivered_bytes_, part.bytes.size());
  }
  // A short end stays in the last frame, so that the receiver need not join two frames.
  const std::string_view end = std::string_view(*text).substr(taken);
  if (frames.size() != first && end.size() < kCopiedTextBytes)
    frames.back().payload.text().append(end);
  else
    divide(end, text);
  frames.back().more = false;
  for (std::size_t n = first; n < frames.size(); ++n) {
    OutgoingFrame& frame = frames[n];
    const std::size_t bytes =
        std::min(delivered_bytes_, frame.payload.size() - frame.delivered_bytes);
    frame.delivered_bytes += bytes;
    delivered_bytes_ -= bytes;
  }
  parts_.clear();
  part_bytes_ = delivered_bytes_ = 0;
}

}  // namespace warren::broker::pipe
