#pragma once
// A simulated connection of the stream protocol: its frames, its login, and its requests.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "tests/simulation/protocols/wire_client.h"

namespace warren::simulation {

enum class StreamKey : std::uint16_t {
  declare_publisher = 1,
  publish = 2,
  publish_confirm = 3,
  publish_error = 4,
  query_sequence = 5,
  subscribe = 7,
  deliver = 8,
  credit = 9,
  store_offset = 10,
  query_offset = 11,
  create = 13,
  metadata_update = 16,
  peer_properties = 17,
  sasl_handshake = 18,
  sasl_authenticate = 19,
  tune = 20,
  open = 21,
  close = 22,
  heartbeat = 23,
  consumer_update = 26,
};

/// The fields of a frame that is being written.
struct StreamFields {
  using Properties = std::map<std::string, std::string>;

  StreamFields& number(std::uint64_t value, int width);
  StreamFields& text(std::string_view value);
  StreamFields& blob(std::string_view value);
  StreamFields& properties(const Properties& all);

  std::string bytes;
};

class StreamClient : public WireClient {
 protected:
  static constexpr std::uint16_t kOk = 1, kResponse = 0x8000;
  using Answered = std::function<void(std::uint16_t code, ByteReader& rest)>;

  StreamClient(Shared& shared, std::string name);

  /// The client has logged in and opened the virtual host.
  virtual void opened() = 0;
  virtual void on_command(StreamKey key, ByteReader& in);

  void tell(StreamKey key, const StreamFields& fields, std::uint16_t version = 1);
  void respond(StreamKey key, const StreamFields& fields);
  void ask(StreamKey key, const StreamFields& fields, Answered answered);
  /// Asks, and hangs up unless the answer is OK.
  void require(StreamKey key, const StreamFields& fields, std::function<void(ByteReader&)> then);

 private:
  void greet() override;
  std::size_t take(std::string_view input) override;

  std::uint32_t last_request_{0};
  std::map<std::uint32_t, Answered> requests_;
};

}  // namespace warren::simulation
