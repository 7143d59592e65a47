#pragma once
// The frames that the server of the stream protocol sends. Pure.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "node/wire/stream/commands.h"

namespace warren::stream_wire {

/// Builds one frame, field by field.
class FrameWriter {
 public:
  /// A frame that the server sends of its own accord.
  static FrameWriter command(Key key) { return FrameWriter(static_cast<std::uint16_t>(key)); }
  /// A response without its correlation id and code.
  static FrameWriter bare_response(Key key) {
    return FrameWriter(static_cast<std::uint16_t>(key) | kResponseBit);
  }
  static FrameWriter response(Key key, std::uint32_t correlation, Code code);

  FrameWriter& u8(std::uint8_t value) { return put(value); }
  FrameWriter& u16(std::uint16_t value) { return put(value); }
  FrameWriter& u32(std::size_t value) { return put(static_cast<std::uint32_t>(value)); }
  FrameWriter& u64(std::uint64_t value) { return put(value); }
  FrameWriter& code(Code value) { return put(static_cast<std::uint16_t>(value)); }
  /// A text is cut to the 32,767 bytes that its length can express.
  FrameWriter& text(std::string_view value);
  FrameWriter& properties(const Properties& values);

  /// The whole frame. The view is valid until the writer is changed.
  std::string_view bytes();

 private:
  explicit FrameWriter(std::uint16_t key) { u32(0).u16(key).u16(1); }

  template <class Int>
  FrameWriter& put(Int value) {
    bytes_.resize(bytes_.size() + sizeof value);
    store_be(bytes_.data() + bytes_.size() - sizeof value, value);
    return *this;
  }

  std::string bytes_;
};

/// The size of a PublishConfirm frame.
constexpr std::size_t confirm_size(std::size_t ids) { return 13 + ids * 8; }
/// Writes the beginning of that frame, and returns the place of its first id.
char* write_confirm_head(char* to, std::uint8_t publisher, std::size_t ids);

struct ChunkHead {
  std::uint16_t entries{0};
  std::uint32_t records{0};
  std::int64_t timestamp_ms{0};
  std::uint64_t epoch{0}, first_offset{0};
  std::uint32_t crc{0};  ///< zlib's CRC-32 of the data
  std::uint32_t data_bytes{0};
};

/// The size of a Deliver frame without the chunk's data.
constexpr std::size_t deliver_head_size(std::uint16_t version) { return version == 2 ? 65 : 57; }
/// Writes deliver_head_size() bytes. Only version 2 carries `committed_chunk`.
void write_deliver_head(char* to, std::uint16_t version, std::uint8_t subscription,
                        std::uint64_t committed_chunk, const ChunkHead& chunk);

}  // namespace warren::stream_wire
