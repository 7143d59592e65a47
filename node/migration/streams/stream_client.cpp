#include "node/migration/streams/stream_client.h"

#include <fmt/format.h>
#include <zlib.h>

#include <utility>

#include "base/text.h"
#include "node/queues/stream/entry_pack.h"

namespace warren::migration {

using stream_wire::Code;
using stream_wire::FrameWriter;
using stream_wire::Key;

namespace {

/// RabbitMQ delivers a chunk in one frame, whatever size was agreed.
constexpr std::size_t kOldFrameBytesMax = std::size_t{256} << 20;
constexpr std::uint32_t kOldHeartbeatSeconds = 60;

std::string_view take_text(ByteReader& in) { return in.bytes(in.u16()); }

std::string meaning_of(std::uint16_t code) {
  switch (static_cast<Code>(code)) {
    case Code::stream_does_not_exist: return "the stream does not exist";
    case Code::stream_not_available: return "the stream is not available";
    case Code::authentication_failure:
    case Code::virtual_host_access_failure:
    case Code::access_refused: return "access is refused";
    default: return fmt::format("code {}", code);
  }
}

bool has_whole_entries(std::string_view data, std::uint32_t records) {
  std::uint64_t found = 0;
  while (const auto entry = broker::take_entry(data)) found += entry->records;
  return data.empty() && found == records;
}

}  // namespace

StreamClient::StreamClient(Login login, std::string stream, Events events)
    : login_(std::move(login)), stream_(std::move(stream)), events_(std::move(events)) {
  send(demand(Key::peer_properties, "the connection", [this](ByteReader&) {
         send(demand(Key::sasl_handshake, "the login", [this](ByteReader&) { authenticate(); }));
       }).properties({{"connection_name", login_.connection_name}, {"product", "Warren"}}));
}

void StreamClient::fail(const std::string& why) {
  if (error_.empty()) error_ = why;
}

FrameWriter StreamClient::request(Key key, Answer answer) {
  answers_[++correlation_] = std::move(answer);
  return FrameWriter::command(key).u32(correlation_);
}

FrameWriter StreamClient::demand(Key key, const char* subject, Answer answer) {
  return request(key, [this, subject, answer = std::move(answer)](ByteReader& in) {
    if (const std::uint16_t code = in.u16(); static_cast<Code>(code) != Code::ok)
      return fail(fmt::format("{} has failed: {}", subject, meaning_of(code)));
    if (answer) answer(in);
  });
}

void StreamClient::authenticate() {
  const std::string secret = '\0' + login_.user + '\0' + login_.password;
  // The data has a size of 32 bits, of which text() writes the lower half.
  send(demand(Key::sasl_authenticate, "the login").text("PLAIN").u16(0).text(secret));
}

void StreamClient::open() {
  if (std::exchange(is_tuned_, true)) return;
  send(FrameWriter::bare_response(Key::tune).u32(0).u32(kOldHeartbeatSeconds));
  const auto on_open = [this](ByteReader& in) {
    Address own;
    for (std::uint32_t n = in.u32(); n > 0 && in.ok(); --n) {
      const std::string_view name = take_text(in), value = take_text(in);
      if (name == "advertised_host") own.host = value;
      if (name == "advertised_port") own.port = value;
    }
    locate(own);
  };
  send(demand(Key::open, "opening the virtual host", on_open).text(login_.vhost));
}

void StreamClient::locate(const Address& own) {
  const auto on_metadata = [this, own](ByteReader& in) {
    std::map<std::uint16_t, Address> nodes;
    for (std::uint32_t n = in.u32(); n > 0 && in.ok(); --n) {
      const std::uint16_t node = in.u16();
      nodes[node] = {std::string(take_text(in)), std::to_string(in.u32())};
    }
    (void)in.u32();  // the number of streams
    (void)take_text(in);
    if (const std::uint16_t code = in.u16(); static_cast<Code>(code) != Code::ok)
      return fail(meaning_of(code));
    const auto leader = nodes.find(in.u16());
    if (!in.ok() || leader == nodes.end()) return fail("the stream has no leader");
    events_.open(own, leader->second);
  };
  send(request(Key::metadata, on_metadata).u32(1).text(stream_));
}

void StreamClient::publish(std::uint8_t publisher, std::span<const Publication> publications) {
  const bool has_filter = !publications.front().filter_value.empty();
  std::string frame;
  ByteWriter out(frame);
  out.u32(0);
  out.u16(static_cast<std::uint16_t>(Key::publish));
  out.u16(has_filter ? 2 : 1);
  out.u8(publisher);
  out.u32(static_cast<std::uint32_t>(publications.size()));
  for (const Publication& publication : publications) {
    out.u64(publication.id);
    if (has_filter) out.u16(static_cast<std::uint16_t>(publication.filter_value.size()));
    out.bytes(publication.filter_value);
    out.bytes(publication.data);
  }
  store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - sizeof(std::uint32_t)));
  output_.append(frame);
}

void StreamClient::on_bytes(std::string_view bytes) {
  if (!error_.empty()) return;
  input_.append(bytes);
  std::string_view rest = input_;
  while (error_.empty() && rest.size() >= sizeof(std::uint32_t)) {
    const auto size = load_be<std::uint32_t>(rest.data());
    if (size > kOldFrameBytesMax)
      return fail(fmt::format("a frame of {} bytes is too large", size));
    if (rest.size() - sizeof size < size) break;
    ByteReader in(rest.substr(sizeof size, size));
    rest.remove_prefix(sizeof size + size);
    on_frame(in);
    if (!in.ok()) fail("a frame is malformed");
  }
  input_.erase(0, input_.size() - rest.size());
}

void StreamClient::on_frame(ByteReader& in) {
  const std::uint16_t key = in.u16();
  (void)in.u16();  // the version, which is 1 unless the client asks for more
  switch (static_cast<Key>(key & ~stream_wire::kResponseBit)) {
    case Key::tune: return open();
    case Key::heartbeat: return send(FrameWriter::command(Key::heartbeat));
    case Key::deliver: return on_deliver(in);
    case Key::publish_confirm: (void)in.u8(); return events_.confirmed(in.u32());
    case Key::publish_error: return fail("the stream has refused a message");
    case Key::credit:
    case Key::metadata_update: return fail("the stream is not available");
    case Key::close:
      (void)in.bytes(sizeof(std::uint32_t) + sizeof(Code));
      return fail("the connection was closed: " + printable(take_text(in)));
    default:
      const auto answer = answers_.extract(in.u32());
      answer.empty() ? fail("a frame is unexpected") : answer.mapped()(in);
  }
}

void StreamClient::on_deliver(ByteReader& in) {
  const std::uint8_t subscription = in.u8();
  (void)in.u8();  // magic and version
  const bool has_messages = in.u8() == 0;
  (void)in.u16();  // entries
  OldChunk chunk;
  chunk.count = in.u32();
  chunk.ms = in.u64();
  (void)in.u64();  // epoch
  const std::uint64_t offset = in.u64();
  const std::uint32_t crc = in.u32(), size = in.u32();
  (void)in.u64();  // the sizes of the trailer and of the filter, neither of which is sent
  const std::string_view data = in.bytes(size);
  if (!in.ok() || !has_messages || chunk.count == 0 || offset >= broker::kNoticePositions / 2 ||
      chunk.ms >= broker::kNoticePositions || !has_whole_entries(data, chunk.count) ||
      crc != crc32_z(0, reinterpret_cast<const Bytef*>(data.data()), data.size()))
    return fail(fmt::format("the chunk at offset {} is damaged", offset));
  chunk.first = offset + 1;
  chunk.data = data;
  events_.chunk(subscription, std::move(chunk));
}

}  // namespace warren::migration
