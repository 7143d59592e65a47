#pragma once
// A simulated publisher of the stream protocol with a reference. It sends unconfirmed entries again
// after a reconnection, and at times confirmed ones too, which the stream must drop.

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/protocols/stream_client.h"
#include "tests/simulation/protocols/stream_history.h"

namespace warren::simulation {

class StreamWriter final : public StreamClient {
 public:
  static constexpr std::size_t kMessageBytesMax = 4000;  ///< the brokers' max_message_size

  /// A writer that is not `busy` publishes three entries, and from then on only repeats them.
  StreamWriter(Shared& shared, std::string name, StreamHistory& stream, bool busy);

  /// Lets a busy writer send so many more entries.
  void allow(int entries) { allowed_ = busy_ ? entries : allowed_; }
  std::string pending() const override;

 private:
  struct Entry {
    std::vector<std::string> bodies;  ///< more than one makes a sub-entry
    std::string filter_value;
  };

  void opened() override;
  void declare();
  void work() override;
  void connection_ended() override { declared_ = false; }
  void on_command(StreamKey key, ByteReader& in) override;
  void add_entry();
  void publish(std::uint64_t id);

  StreamHistory& stream_;
  const bool busy_;
  int allowed_;
  bool created_{false}, declared_{false};
  std::vector<Entry> entries_;  ///< the publishing ids begin with 1
  std::set<std::uint64_t> unconfirmed_;
  std::uint64_t highest_confirmed_{0};
};

}  // namespace warren::simulation
