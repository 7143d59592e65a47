#include "node/perf/stream_link.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "base/bytes.h"

namespace warren::perf {
namespace {

template <class Number>
void put_number(std::string& out, Number number) {
  std::array<char, sizeof number> bytes{};
  store_be(bytes.data(), number);
  out.append(bytes.data(), bytes.size());
}

std::string stream_string(std::string_view text) {
  std::string out;
  put_number(out, static_cast<std::uint16_t>(text.size()));
  return out.append(text);
}

class StreamLink final : public Link {
 public:
  enum Key : std::uint16_t {
    kDeclarePublisher = 0x01,
    kPublish,
    kPublishConfirm,
    kPublishError,
    kSubscribe = 0x07,
    kDeliver,
    kCredit,
    kCreate = 0x0D,
    kDelete,
    kMetadataUpdate = 0x10,
    kPeerProperties,
    kSaslHandshake,
    kSaslAuthenticate,
    kTune,
    kOpen,
    kClose,
    kResponse = 0x8000
  };
  static constexpr std::uint16_t kOk = 1, kExists = 5;
  static constexpr std::string_view kEmptyMap{"\0\0\0\0", 4};
  static constexpr char kOwnId = 0;  // of the publisher or the subscription

  StreamLink(Client socket, const Options& options, LinkEvents* events)
      : Link(std::move(socket)), options_(options), events_(events) {}

  static Result<std::unique_ptr<StreamLink>> connect(const Options& options, LinkEvents* events) {
    auto socket = Client::open(options);
    if (!socket) return socket.error();
    auto link = std::make_unique<StreamLink>(std::move(*socket), options, events);
    if (auto in = link->log_in(); !in) return in.error();
    return link;
  }

  Result<void> call(Key key, const char* what, std::string_view fields,
                    std::uint16_t also_ok = kOk) {
    const std::size_t at = begin_frame(key);
    put_number(out(), ++correlation_);
    out() += fields;
    end_frame(at);
    answer_.reset();
    if (auto answered = await([this] { return answer_.has_value(); }); !answered) return answered;
    if (answer_ == kOk || answer_ == also_ok) return {};
    return make_error(Errc::unavailable, std::string("the broker refused ") + what + " with code " +
                                             std::to_string(answer_.value_or(0)));
  }

  std::uint64_t credit() const override { return UINT64_MAX; }

  void publish(std::string_view messages, std::size_t size) override {
    constexpr std::size_t kFrameFront = 13, kEntryFront = 12;
    const std::size_t fitting = (frame_max_ - kFrameFront) / (size + kEntryFront);
    if (fitting == 0) return fail("a message is larger than the broker's frames");
    while (!messages.empty()) {
      const std::size_t count = std::min(messages.size() / size, fitting);
      const std::size_t at = begin_frame(kPublish);
      out() += kOwnId;
      put_number(out(), static_cast<std::uint32_t>(count));
      for (std::size_t i = 0; i < count; ++i, messages.remove_prefix(size)) {
        put_number(out(), published_++);
        put_number(out(), static_cast<std::uint32_t>(size));
        out() += messages.substr(0, size);
      }
      end_frame(at);
    }
  }

  void start_reading() override {
    constexpr std::uint16_t kFirst = 1, kNext = 3;
    std::string fields = kOwnId + stream_string(options_.queue);
    put_number(fields, options_.producers == 0 ? kFirst : kNext);
    put_number(fields, static_cast<std::uint16_t>(options_.prefetch));
    if (auto done = call(kSubscribe, "the subscription", fields.append(kEmptyMap)); !done)
      fail(done.error().text);
  }

  void close() override {
    events_ = nullptr;
    std::string fields;
    put_number(fields, kOk);
    (void)call(kClose, "Close", fields + stream_string("OK"));
  }

 private:
  Result<void> log_in() {
    if (auto done = call(kPeerProperties, "PeerProperties", kEmptyMap); !done) return done;
    if (auto done = call(kSaslHandshake, "SaslHandshake", {}); !done) return done;
    const std::string secret = '\0' + options_.user + '\0' + options_.password;
    std::string fields = stream_string("PLAIN");
    put_number(fields, static_cast<std::uint32_t>(secret.size()));
    if (auto done = call(kSaslAuthenticate, "the login", fields + secret); !done) return done;
    if (auto tuned = await([this] { return frame_max_ != 0; }); !tuned) return tuned;
    const std::size_t at = begin_frame(kResponse | kTune);
    put_number(out(), frame_max_);
    put_number(out(), std::uint32_t{0});  // no heartbeats
    end_frame(at);
    return call(kOpen, "the virtual host", stream_string(options_.vhost));
  }

  std::size_t begin_frame(std::uint16_t key) {
    const std::size_t at = out().size();
    put_number(out(), std::uint32_t{0});
    put_number(out(), key);
    put_number(out(), std::uint16_t{1});  // the version
    return at;
  }
  void end_frame(std::size_t at) {
    store_be(out().data() + at, static_cast<std::uint32_t>(out().size() - at - 4));
  }

  void on_bytes(std::string_view bytes) override {
    const bool continues = !kept_.empty();
    if (continues) bytes = kept_.append(bytes);
    while (bytes.size() >= 4 && bytes.size() - 4 >= load_be<std::uint32_t>(bytes.data())) {
      const std::size_t size = load_be<std::uint32_t>(bytes.data());
      ByteReader frame(bytes.substr(4, size));
      on_frame(frame);
      if (!frame.ok()) fail("the broker sent a malformed frame");
      bytes.remove_prefix(4 + size);
    }
    if (continues)
      kept_.erase(0, kept_.size() - bytes.size());
    else
      kept_ = bytes;
    if (chunks_ == 0) return;
    const std::size_t at = begin_frame(kCredit);
    out() += kOwnId;
    put_number(out(), std::exchange(chunks_, 0));
    end_frame(at);
  }

  void on_frame(ByteReader& in) {
    constexpr std::uint32_t kFrameMin = 1024, kFrameMax = 1 << 20;
    const std::uint16_t key = in.u16();
    in.u16();  // the version
    if (key == (kResponse | kCredit)) return fail("the broker refused credit");
    if ((key & kResponse) != 0) {
      if (in.u32() == correlation_) answer_ = in.u16();
    } else if (key == kTune) {
      const std::uint32_t offered = in.u32();
      frame_max_ = offered == 0 ? kFrameMax : std::max(offered, kFrameMin);
    } else if (key == kClose) {
      in.u32();
      fail("the broker closed a connection with code " + std::to_string(in.u16()));
    } else if (events_ == nullptr) {
      return;
    } else if (key == kMetadataUpdate) {
      fail("the stream is no longer available");
    } else if (key == kDeliver) {
      on_chunk(in);
    } else if (key == kPublishConfirm || key == kPublishError) {
      in.u8();
      for (std::uint32_t count = in.u32(); count > 0 && in.ok(); --count) {
        events_->on_confirm(in.u64(), key == kPublishConfirm);
        if (key == kPublishError) in.u16();
      }
    }
  }

  void on_chunk(ByteReader& in) {
    constexpr std::size_t kBehindEntries = 44;  // the rest of the chunk's header
    in.bytes(3);                                // the subscription, the magic and the type
    std::uint16_t entries = in.u16();
    in.bytes(kBehindEntries);
    for (; entries > 0 && in.ok(); --entries) events_->on_message(in.bytes(in.u32()));
    ++chunks_;
  }

  const Options& options_;
  LinkEvents* events_;  // null if the link only manages the stream
  std::string kept_;    // an incomplete frame
  std::uint32_t correlation_{0}, frame_max_{0};
  std::optional<std::uint16_t> answer_;
  std::uint64_t published_{0};
  std::uint16_t chunks_{0};  // received since the last credit
};

}  // namespace

Result<std::unique_ptr<Link>> open_stream_link(const Options& options, LinkEvents& events,
                                               bool publishes) {
  auto link = StreamLink::connect(options, &events);
  if (!link) return link.error();
  if (publishes) {
    const std::string fields =
        StreamLink::kOwnId + stream_string("") + stream_string(options.queue);
    if (auto done = (*link)->call(StreamLink::kDeclarePublisher, "the publisher", fields); !done)
      return done.error();
  }
  return std::unique_ptr<Link>(std::move(*link));
}

Result<void> create_stream(const Options& options) {
  auto link = StreamLink::connect(options, nullptr);
  if (!link) return link.error();
  auto done = (*link)->call(StreamLink::kCreate, "the stream",
                            stream_string(options.queue).append(StreamLink::kEmptyMap),
                            StreamLink::kExists);
  (*link)->close();
  return done;
}

Result<void> delete_stream(const Options& options) {
  auto link = StreamLink::connect(options, nullptr);
  if (!link) return link.error();
  auto done = (*link)->call(StreamLink::kDelete, "the deletion", stream_string(options.queue));
  (*link)->close();
  return done;
}

}  // namespace warren::perf
