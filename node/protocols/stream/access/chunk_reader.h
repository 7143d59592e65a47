#pragma once
// One subscription of the stream protocol, which reads whole chunks. It continues at the right
// place after a change of leader. Pure. Owner: the connection, on the broker's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/protocols/stream/access/stream_link.h"

namespace warren::stream_protocol {

struct ReadFrom {
  enum class At : std::uint8_t { first, last, next, offset, time };
  At at{At::next};
  std::uint64_t value{0};  ///< an offset, or a wall time in milliseconds
};

struct ReadOptions {
  ReadFrom from;
  std::vector<std::string> filters;  ///< empty selects all chunks
  bool match_unfiltered{false};
  std::size_t joined_bytes{0};  ///< the largest size to which old chunks may be joined
  // These appear in the lists of consumers.
  std::string tag, connection_name, user;
  std::uint64_t connection{0};
};

struct ReadChunk {
  std::uint16_t entries{0};
  std::uint32_t records{0};
  std::int64_t wall_ms{0};
  std::uint64_t epoch{1};  ///< always 1, because an offset is never given twice
  std::uint64_t first_offset{0};
  std::uint64_t committed_chunk_id{0};
  std::uint32_t crc{0};   ///< zlib's CRC-32 of `data`
  std::string_view data;  ///< the entries as on the wire
  BlockRef block;         ///< keeps `data` alive
};

class ChunkReader {
 public:
  struct Events {
    /// The start is fixed, or the subscription has failed. It comes before the first chunk.
    std::function<void(broker::QueueError)> subscribed;
    /// Must not destroy the reader or call add_credit() or resume().
    std::function<void(const ReadChunk&)> chunk;
    /// The stream is deleted. This callback and `subscribed` may destroy the reader.
    std::function<void()> ended;
    /// As ConsumerSink::has_memory_for. A refusal pauses the reader. It may be empty.
    std::function<bool(std::size_t, const Block*)> has_memory_for{};
    /// Whether the connection takes another chunk. If not, resume() must follow. It may be empty.
    std::function<bool()> has_output_room{};
  };

  /// No event comes inside the constructor, or after the destructor.
  ChunkReader(StreamLink link, const ReadOptions& options, std::uint32_t credit, Events events);
  ~ChunkReader();
  ChunkReader(const ChunkReader&) = delete;
  ChunkReader& operator=(const ChunkReader&) = delete;

  /// Chunks may arrive inside add_credit() and resume().
  void add_credit(std::uint32_t chunks);
  std::uint64_t credit() const;
  /// The connection has room or memory again.
  void resume();

 private:
  class State;
  std::shared_ptr<State> state_;
};

}  // namespace warren::stream_protocol
