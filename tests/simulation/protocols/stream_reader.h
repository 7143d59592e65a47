#pragma once
// A simulated consumer of the stream protocol. It goes on at its next offset after a reconnection,
// and stores an offset at times.

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "tests/simulation/protocols/stream_client.h"
#include "tests/simulation/protocols/stream_history.h"

namespace warren::simulation {

class StreamReader final : public StreamClient {
 public:
  enum class Kind { plain, filtered, single_active };
  /// The members of a group share one, as they would share a database.
  struct Progress {
    std::uint64_t next{0};
    std::set<std::string> bodies;
  };

  StreamReader(Shared& shared, std::string name, StreamHistory& stream, Kind kind,
               Progress& progress);

  std::string pending() const override;
  /// Whether the reader may get chunks.
  bool is_active() const { return active_; }

 private:
  void opened() override;
  void work() override;
  void connection_ended() override;
  void on_command(StreamKey key, ByteReader& in) override;
  void on_chunk(ByteReader& in);
  void on_record(std::uint64_t offset, std::string_view record);
  void put_start(StreamFields& fields);
  void query_offset();

  StreamHistory& stream_;
  const Kind kind_;
  Progress& progress_;

  // The connection.
  bool subscribed_{false}, active_{false}, queries_{false};
  int credit_{0};
  std::uint64_t start_{0};
  std::optional<std::uint64_t> expected_;  ///< the first offset of the next chunk

  // The stored offset. Each value is used once, so an answer shows which store has taken effect.
  std::uint64_t stores_{0};
  std::optional<std::uint64_t> stored_;  ///< as the last query has answered
  std::set<std::uint64_t> unseen_;       ///< stored, and not seen in an answer so far
};

}  // namespace warren::simulation
