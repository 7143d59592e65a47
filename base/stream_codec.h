#pragma once
// The framing of a connection's bytes, as an object that an I/O thread can take over.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/block.h"
#include "base/output_buffer.h"
#include "base/result.h"

namespace warren {

/// A part of a connection's input. An empty chunk of kData shows only that the peer is alive.
struct InputChunk {
  static constexpr std::uint16_t kData = 0;

  BlockRef block{};
  std::string text{};         ///< holds the bytes if there is no block
  std::uint16_t kind{kData};  ///< the codec defines the other values

  std::string_view bytes() const { return block ? block->bytes() : text; }
};

/// Owner: one thread at a time. A codec must not refer to any object of the event loop.
class StreamCodec {
 public:
  virtual ~StreamCodec() = default;

  /// Takes all bytes, and appends their contents to `chunks`. An error ends the input.
  virtual Result<> decode(std::string_view bytes, std::vector<InputChunk>& chunks) = 0;
  /// Frames a part of `plain`, and returns the buffer from which the socket is written. That buffer
  /// also holds the codec's own answers. If `is_cut`, the last message of `plain` may be
  /// incomplete, and the codec may leave it there until the rest has arrived.
  virtual OutputBuffer& encode(OutputBuffer& plain, bool /*is_cut*/) { return plain; }
};

}  // namespace warren
