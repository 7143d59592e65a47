#include "node/migration/streams/protocol_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "base/uri.h"

namespace warren::migration {

using stream_wire::Code;
using stream_wire::FrameWriter;
using stream_wire::Key;

namespace {

/// Credit counts chunks, whose sizes are unknown. A read aims at the first size, and chunks beyond
/// the second one are dropped and read again.
constexpr std::size_t kReadAimBytes = 512 << 10, kReadBytesMax = 4 << 20, kCreditMax = 512;
constexpr Millis kOldSilenceMs = 30'000;

}  // namespace

ProtocolStream::ProtocolStream(Context& context, ObjectName name, std::size_t& address)
    : context_(context), name_(std::move(name)), address_(address) {
  connect();
}

ProtocolStream::~ProtocolStream() {
  if (is_connected_) client_->send(client_->request(Key::close, {}).code(Code::ok).text("OK"));
  link_->close();
}

/// The advertised address comes last, because it is often valid only inside the old cluster.
void ProtocolStream::connect() {
  const std::vector<std::string>& urls = context_.record.source.addresses.at("stream");
  const UriParts known = split_uri(urls[address_ % urls.size()]).value_or(UriParts{});
  const StreamClient::Address address =
      attempts_++ < urls.size()
          ? StreamClient::Address{std::string(known.host), std::string(known.port)}
          : leader_;
  shovel::Uri uri = context_.old.uri("stream", name_.vhost);
  uri.host = address.host;
  std::from_chars(address.port.data(), address.port.data() + address.port.size(), uri.port);
  shown_ = uri.shown = fmt::format("{}://{}:{}", known.scheme, uri.host, uri.port);

  StreamClient::Events events;
  events.open = [this](const StreamClient::Address& own, const StreamClient::Address& leader) {
    leader_ = leader;
    is_open_ = own == leader;
    if (!is_open_) client_->fail("another node leads the stream");
  };
  events.chunk = [this](std::uint8_t subscription, OldChunk chunk) {
    on_chunk(subscription, std::move(chunk));
  };
  events.confirmed = [this](std::size_t count) {
    unconfirmed_ -= std::min(unconfirmed_, count);
    if (unconfirmed_ == 0 && on_confirmed_) std::exchange(on_confirmed_, nullptr)();
  };
  if (link_) link_->close();
  const Source& source = context_.record.source;
  const std::string label = fmt::format("{}stream {}", kOwnPrefix, name_.name);
  is_connected_ = false;
  heard_at_ = context_.env.steady_ms();
  client_.emplace(StreamClient::Login{source.user, source.password, name_.vhost, label}, name_.name,
                  std::move(events));
  link_ = context_.env.connect(*this, uri, label);
}

void ProtocolStream::tick() {
  link_->tick();
  if (context_.env.steady_ms() - heard_at_ > kOldSilenceMs) client_->fail("no answer in time");
  if (client_->error().empty() || !error_.empty()) return;
  const std::size_t known = context_.record.source.addresses.at("stream").size();
  if (is_open_ || attempts_ >= known + (leader_.host.empty() ? 0 : 1)) {
    error_ = fmt::format("{}: {}", shown_, client_->error());
    return;
  }
  ++address_;
  connect();
}

void ProtocolStream::on_connected() {
  is_connected_ = true;
  link_->send();
  link_->receive();
}

void ProtocolStream::on_bytes(std::string_view bytes) {
  heard_at_ = context_.env.steady_ms();
  client_->on_bytes(bytes);
  if (!client_->output().empty()) link_->send();
}

void ProtocolStream::await_broker(std::function<void()> done) {
  const auto answer = [done = std::move(done)](ByteReader&) { done(); };
  client_->send(client_->demand(Key::query_publisher_sequence, "a query", answer)
                    .text(kOwnPrefix)
                    .text(name_.name));
  link_->send();
}

void ProtocolStream::on_chunk(std::uint8_t subscription, OldChunk chunk) {
  if (subscription != subscription_ || seek_) return;
  credit_ -= std::min<std::size_t>(credit_, 1);
  if (chunk_bytes_ >= kReadBytesMax) return seek(chunk.first);
  chunk_bytes_ += chunk.data.size();
  chunks_.push_back(std::move(chunk));
}

/// RabbitMQ sends the chunks for a credit before it handles the next frame. Credit that is left by
/// then proves that the reader is at the end, which version 3.10 tells in no other way.
void ProtocolStream::read(std::function<void(OldChunks)> done) {
  if (seek_) {
    if (subscription_)
      client_->send(client_->demand(Key::unsubscribe, "reading").u8(*subscription_));
    subscription_ = static_cast<std::uint8_t>(subscription_.value_or(0) + 1);
    std::erase_if(chunks_, [this](const OldChunk& chunk) { return chunk.first >= *seek_; });
    // RabbitMQ 4.2 sends nothing while the credit is at most half of the initial one.
    credit_ = window_ = 1;
    client_->send(client_->demand(Key::subscribe, "reading")
                      .u8(*subscription_)
                      .text(name_.name)
                      .u16(static_cast<std::uint16_t>(stream_wire::OffsetSpec::Type::offset))
                      .u64(*std::exchange(seek_, std::nullopt) - 1)
                      .u16(static_cast<std::uint16_t>(credit_))
                      .properties({}));
  } else if (credit_ < window_) {
    client_->send(FrameWriter::command(Key::credit)
                      .u8(*subscription_)
                      .u16(static_cast<std::uint16_t>(window_ - credit_)));
    credit_ = window_;
  }
  await_broker([this, done = std::move(done)] {
    if (credit_ == 0 && chunk_bytes_ != 0)
      window_ = std::clamp<std::size_t>(kReadAimBytes * chunks_.size() / chunk_bytes_, 1,
                                        std::min(4 * window_, kCreditMax));
    chunk_bytes_ = 0;
    done({std::exchange(chunks_, {}), credit_ != 0 && !seek_});
  });
}

void ProtocolStream::declare_publishers(std::span<const Publication> publications) {
  std::set<std::string> references;
  for (const Publication& publication : publications) references.insert(publication.reference);
  if (publishers_.size() + references.size() > UINT8_MAX)
    for (const auto& [reference, id] : std::exchange(publishers_, {}))
      client_->send(client_->demand(Key::delete_publisher, "publishing").u8(id));
  for (const std::string& reference : references)
    if (const auto id = static_cast<std::uint8_t>(publishers_.size());
        publishers_.emplace(reference, id).second)
      client_->send(client_->demand(Key::declare_publisher, "publishing")
                        .u8(id)
                        .text(reference)
                        .text(name_.name));
}

void ProtocolStream::publish(std::span<const Publication> publications,
                             std::function<void()> done) {
  constexpr std::size_t kFrameAimBytes = 64 << 10;
  declare_publishers(publications);
  unconfirmed_ = publications.size();
  on_confirmed_ = std::move(done);
  while (!publications.empty()) {
    const Publication& first = publications.front();
    std::size_t count = 1;
    for (std::size_t bytes = first.data.size(); count < publications.size(); ++count) {
      const Publication& next = publications[count];
      bytes += next.data.size();
      if (bytes > kFrameAimBytes || next.reference != first.reference ||
          next.filter_value.empty() != first.filter_value.empty())
        break;
    }
    client_->publish(publishers_.at(first.reference), publications.first(count));
    publications = publications.subspan(count);
  }
  link_->send();
}

void ProtocolStream::query(TrackedNames names, std::function<void(TrackedNames)> done) {
  queried_ = std::move(names);
  for (const auto& reader : queried_.readers) {
    const auto answer = [this, name = reader.first](ByteReader& in) {
      const auto code = static_cast<Code>(in.u16());
      if (code != Code::ok && code != Code::no_offset) client_->fail("a query has failed");
      queried_.readers[name] = code == Code::ok ? in.u64() + 1 : 0;
    };
    client_->send(client_->request(Key::query_offset, answer).text(reader.first).text(name_.name));
  }
  for (const auto& publisher : queried_.publishers) {
    const auto answer = [this, name = publisher.first](ByteReader& in) {
      queried_.publishers[name] = in.u64();
    };
    client_->send(client_->demand(Key::query_publisher_sequence, "a query", answer)
                      .text(publisher.first)
                      .text(name_.name));
  }
  await_broker([this, done = std::move(done)] { done(std::exchange(queried_, {})); });
}

void ProtocolStream::store_offset(std::string_view name, std::uint64_t offset) {
  client_->send(FrameWriter::command(Key::store_offset).text(name).text(name_.name).u64(offset));
  link_->send();
}

}  // namespace warren::migration
