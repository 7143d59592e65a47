#pragma once
// The part of a migration for streams. It gives the streams their lanes in turn. Pure.

#include <map>
#include <memory>

#include "node/migration/streams/stream_lane.h"

namespace warren::migration {

/// One pass over all streams, in which those beyond the budget lose their spent ids and echo notes.
struct SpentIdBudget {
  static constexpr std::size_t kIdsMax = 20'000;

  void charge(StreamProgress& stream, bool has_lane);

  std::size_t kept{0};
};

class StreamMover final : public Part {
 public:
  explicit StreamMover(Context& context) : context_(context) {}

  void tick() override;
  void report(Report& report) const override;
  void retry() override;

 private:
  struct Stream {
    StreamProgress progress;
    bool is_on_old{false};
    std::uint64_t old_messages{0};
    Millis open_at{0};
  };

  void follow_estate();
  void add_streams_here();
  void list_clients(const char* path, NamedNumbers TrackedNames::*kind);
  bool has_free_connection(const std::string& vhost) const;
  void open_lanes();
  void report_stream(const ObjectName& name, const Stream& stream, Report& report) const;

  Context& context_;
  std::map<ObjectName, Stream> streams_;
  std::map<ObjectName, StreamLane> lanes_;
  ObjectName last_opened_;
  Millis limited_until_{0};  ///< a stream has recently waited for a limit of connections
  Millis followed_{-1};
  int lists_{0};  ///< requests for the old broker's stream clients that have no answer yet
  Lifetime lifetime_;
};

}  // namespace warren::migration
