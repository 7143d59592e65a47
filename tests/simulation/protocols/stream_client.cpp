#include "tests/simulation/protocols/stream_client.h"

#include <utility>

namespace warren::simulation {

namespace {

std::string stream_frame(int key, std::uint16_t version, const std::string& fields) {
  StreamFields head;
  head.number(fields.size() + 4, 4).number(static_cast<std::uint64_t>(key), 2).number(version, 2);
  return head.bytes + fields;
}

}  // namespace

StreamFields& StreamFields::number(std::uint64_t value, int width) {
  while (width-- > 0) bytes.push_back(static_cast<char>(value >> (8 * width)));
  return *this;
}

StreamFields& StreamFields::text(std::string_view value) {
  number(value.size(), 2).bytes += value;
  return *this;
}

StreamFields& StreamFields::blob(std::string_view value) {
  number(value.size(), 4).bytes += value;
  return *this;
}

StreamFields& StreamFields::properties(const Properties& all) {
  number(all.size(), 4);
  for (const auto& [key, value] : all) text(key).text(value);
  return *this;
}

StreamClient::StreamClient(Shared& shared, std::string name)
    : WireClient(shared, std::move(name),
                 stream_frame(static_cast<int>(StreamKey::heartbeat), 1, {})) {}

void StreamClient::tell(StreamKey key, const StreamFields& fields, std::uint16_t version) {
  send(stream_frame(static_cast<int>(key), version, fields.bytes));
}

void StreamClient::respond(StreamKey key, const StreamFields& fields) {
  send(stream_frame(static_cast<int>(key) | kResponse, 1, fields.bytes));
}

void StreamClient::ask(StreamKey key, const StreamFields& fields, Answered answered) {
  requests_.emplace(++last_request_, std::move(answered));
  StreamFields all;
  all.number(last_request_, 4).bytes += fields.bytes;
  tell(key, all);
}

void StreamClient::require(StreamKey key, const StreamFields& fields,
                           std::function<void(ByteReader&)> then) {
  ask(key, fields, [this, key, then = std::move(then)](std::uint16_t code, ByteReader& rest) {
    if (code == kOk) return then(rest);
    say("gets the code {} for the command {}", code, static_cast<int>(key));
    hang_up();
  });
}

void StreamClient::greet() {
  requests_.clear();
  require(StreamKey::peer_properties, StreamFields().properties({}), [this](ByteReader&) {
    require(StreamKey::sasl_handshake, {}, [this](ByteReader&) {
      using namespace std::string_view_literals;
      require(StreamKey::sasl_authenticate, StreamFields().text("PLAIN").blob("\0guest\0guest"sv),
              [](ByteReader&) {});
    });
  });
}

std::size_t StreamClient::take(std::string_view input) {
  if (input.size() < 4) return 0;
  const std::size_t size = load_be<std::uint32_t>(input.data());
  if (input.size() < 4 + size) return 0;
  ByteReader in(input.substr(4, size));
  const std::uint16_t key = in.u16();
  in.u16();
  if ((key & kResponse) == 0) {
    on_command(static_cast<StreamKey>(key), in);
  } else if (key != (kResponse | static_cast<int>(StreamKey::credit))) {
    const auto request = requests_.extract(in.u32());
    if (request.empty()) broken("one-answer", fmt::format("gets a response {:x} unasked", key));
    const std::uint16_t code = in.u16();
    request.mapped()(code, in);
  }
  if (!in.ok()) broken("frames-are-whole", fmt::format("gets a short frame {:x}", key));
  return 4 + size;
}

void StreamClient::on_command(StreamKey key, ByteReader& in) {
  if (key == StreamKey::heartbeat) return;
  if (key == StreamKey::tune) {
    constexpr std::uint64_t kHeartbeatS = 2;
    respond(key, StreamFields().number(in.u32(), 4).number(kHeartbeatS, 4));
    return require(StreamKey::open, StreamFields().text("/"), [this](ByteReader&) {
      set_open();
      opened();
    });
  }
  // Close and MetadataUpdate end the work of a client, although nobody deletes a stream.
  const std::string how = fmt::format("gets the command {}", static_cast<int>(key));
  if (undisturbed()) broken("clients-go-on", how);
  say("{}", how);
  hang_up();
}

}  // namespace warren::simulation
