#pragma once
// Lets an I/O thread assemble the frames of a peer. Pure; private to cluster/transport.

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/net/threads/in_place_codec.h"
#include "cluster/transport/peers/lane_codec.h"

namespace warren::transport {

/// Makes one chunk of each frame. The kind of the chunk is the number of the lane plus one.
class LaneDecoder final : public net::InPlaceCodec {
 public:
  Result<> decode(std::string_view bytes, std::vector<InputChunk>& chunks) override {
    Result<> fed = reader_.feed(bytes, frames_);
    pack(chunks);
    return fed;
  }
  Result<> decode_from(const Source& source, std::vector<InputChunk>& chunks) override {
    Result<> read = reader_.read_from(source, frames_);
    pack(chunks);
    return read;
  }

  /// Moves the frames out of the chunks that decode() has made.
  static void unpack(std::vector<InputChunk>& chunks, std::vector<LaneFrame>& frames) {
    for (InputChunk& chunk : chunks)
      if (chunk.kind != InputChunk::kData)
        frames.push_back({static_cast<Lane>(chunk.kind - 1), std::move(chunk.text)});
  }

 private:
  void pack(std::vector<InputChunk>& chunks) {
    for (LaneFrame& frame : frames_) {
      const auto kind = static_cast<std::uint16_t>(static_cast<unsigned>(frame.lane) + 1);
      chunks.push_back({.text = std::move(frame.bytes), .kind = kind});
    }
    frames_.clear();
  }

  LaneReader reader_;
  std::vector<LaneFrame> frames_;
};

}  // namespace warren::transport
