#pragma once
// The interface of a connection to one stream of the old broker, in either protocol. Pure.

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "node/queues/stream/follow_state.h"

namespace warren::migration {

using broker::Position;
using NamedNumbers = broker::FollowState::Numbers;

struct OldChunk {
  Position first{0};
  std::uint32_t count{0};
  std::uint64_t ms{0};
  std::string data;  ///< whole entries of the stream protocol, or records if AMQP has brought them
};

struct OldChunks {
  std::vector<OldChunk> chunks;
  bool reaches_end{false};
};

/// The numbers are those of FollowStep: 0 for none, and an offset plus one.
struct TrackedNames {
  NamedNumbers readers, publishers;
};

struct Publication {
  std::string reference;
  std::uint64_t id{0};
  std::string_view data;  ///< an entry, or a record for AMQP
  std::string_view filter_value;
};

/// One operation runs at a time, and none before is_open(). Its callback never comes from inside
/// the call, and never after an error. The object must not be destroyed from within a callback.
class OldStream {
 public:
  virtual ~OldStream() = default;
  virtual void tick() = 0;
  virtual bool is_open() const = 0;
  virtual const std::string& error() const = 0;

  /// The next read begins with the chunk that holds this position, or else with the next one.
  virtual void seek(Position position) = 0;
  virtual void read(std::function<void(OldChunks)> done) = 0;
  /// `done` is called when all are confirmed. Requires: there are some, of at most 255 references.
  virtual void publish(std::span<const Publication> publications, std::function<void()> done) = 0;
  /// Fills in the numbers of the names.
  virtual void query(TrackedNames names, std::function<void(TrackedNames)> done) = 0;
  /// This has no answer, so only a query shows its effect.
  virtual void store_offset(std::string_view name, std::uint64_t offset) = 0;
};

}  // namespace warren::migration
