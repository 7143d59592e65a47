#pragma once
// The bytes of a peer stream: frames of four lanes, cut into chunks and interleaved so that a large
// frame of one lane does not hold up the others. Pure: no sockets, no threads.
//
//   chunk = head (bits 0-1 lane, bit 6 first of its frame, bit 7 last) . u32 length
//           . u32 frame length, in a first chunk that is not the last . bytes

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/rope.h"
#include "cluster/replica/transport.h"

namespace warren::transport {

/// What frames are about; in order of precedence.
enum class Lane : std::uint8_t { heartbeats = 0, consensus = 1, metadata = 2, queues = 3 };
inline constexpr std::size_t kLanes = 4;
const char* lane_name(Lane lane);

/// The largest frame a stream carries: a message as large as max_message_size can be set, and what
/// goes with it.
inline constexpr std::size_t kFrameMaxBytes = 544u << 20;
/// What one write to the network may hold.
inline constexpr std::size_t kMessageBytes = 256u << 10;

/// Frames waiting for the network, per lane.
/// Owner: one thread or lock at a time.
class LaneWriter {
 public:
  /// Requires: frame.size() <= kFrameMaxBytes.
  void add(Lane lane, Rope frame, const replica::FrameOrder& order = {});
  /// As replica::Transport::bulk_groups.
  const replica::GroupSet& bulk_groups(Lane lane) const { return lanes_[index(lane)].bulk_groups; }
  bool empty() const { return waiting_ == 0; }
  /// Bytes added and not yet taken by next().
  std::size_t bytes(Lane lane) const { return lanes_[index(lane)].bytes; }
  /// Size of the largest frame added since the lane was last empty.
  std::size_t largest(Lane lane) const { return lanes_[index(lane)].largest; }
  /// The next write, at most about `most`. Each lane that has something gets its share, the
  /// rest goes by precedence. `taken` gets the frame bytes of each lane in it. The memory of
  /// `spare` is used again. Requires: most <= kMessageBytes.
  Rope next(std::array<std::size_t, kLanes>& taken, Rope spare = {},
            std::size_t most = kMessageBytes);
  /// Takes out the frames of a lane that have not begun to go.
  void drop(Lane lane);
  void clear();

 private:
  struct Queued {
    Rope bytes;
    replica::FrameOrder order;
    std::size_t passed_by{0};  ///< bytes of light frames that were put in front of it
  };
  struct Waiting {
    std::deque<Queued> frames;
    replica::GroupSet bulk_groups;  ///< may also have the groups of frames that have left
    std::size_t offset{0};  ///< of the first frame: what is already sent
    std::size_t bytes{0};
    std::size_t largest{0};
    std::size_t left_frames{0};  ///< since `bulk_groups` was last exact
  };
  static std::size_t index(Lane lane) { return static_cast<std::size_t>(lane); }
  static void forget_left_groups(Waiting& waiting);
  /// Moves up to about `budget` bytes of a lane; answers how many.
  std::size_t put(std::size_t lane, std::size_t budget, Rope& to);

  std::array<Waiting, kLanes> lanes_;
  std::size_t waiting_{0};  ///< frames, whole or in part
};

/// One frame that arrived whole.
struct LaneFrame {
  Lane lane{Lane::consensus};
  std::string bytes;
};

/// Puts frames together again from any pieces of the byte stream.
class LaneReader {
 public:
  /// Appends the frames completed by `bytes`. After an error the stream is of no more use.
  /// Errors: corruption (unknown lane, chunk out of place, lengths that do not fit).
  Result<> feed(std::string_view bytes, std::vector<LaneFrame>& out);
  /// Fills the front of a buffer, and returns the number of bytes; 0 if there are no more for now.
  using Source = std::function<Result<std::size_t>(std::span<char>)>;
  /// Like feed() with all bytes of `source`, which writes long chunks directly into their frames.
  Result<> read_from(const Source& source, std::vector<LaneFrame>& out);
  /// Bytes held of frames that are not whole yet.
  std::size_t held_bytes() const;

 private:
  struct Partial {
    std::string bytes;
    std::size_t total{0};
    bool open{false};
  };
  Result<> take_head();
  void take_body(std::string_view& bytes, std::vector<LaneFrame>& out);
  Result<std::size_t> read_body(const Source& source, std::vector<LaneFrame>& out);
  void count_body_bytes(std::size_t length, std::vector<LaneFrame>& out);

  std::array<Partial, kLanes> lanes_;
  std::string head_;
  std::size_t left_{0};  ///< bytes of the current chunk still to come
  std::size_t lane_{0};
  bool in_body_{false};
  bool last_{false};
};

}  // namespace warren::transport
