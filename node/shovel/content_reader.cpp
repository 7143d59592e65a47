#include "node/shovel/content_reader.h"

#include <fmt/format.h>

#include <cstring>
#include <utility>

namespace warren::shovel {

namespace {

Error unexpected_content(std::string_view what) {
  return make_error(Errc::invalid_argument,
                    fmt::format("{} came out of turn or is malformed", what));
}

}  // namespace

Result<bool> ContentReader::begin(amqp::MethodId id, std::string_view arguments) {
  const auto read = [&](auto method) {
    if (!amqp::decode(arguments, method)) return false;
    tag_ = method.delivery_tag;
    redelivered_ = method.redelivered;
    exchange_ = method.exchange;
    routing_key_ = method.routing_key;
    consumer_tag_.clear();
    if constexpr (requires { method.consumer_tag; }) consumer_tag_ = method.consumer_tag;
    return true;
  };
  if (id == amqp::BasicDeliver::kId) {
    if (!read(amqp::BasicDeliver{})) return unexpected_content("basic.deliver");
  } else if (id == amqp::BasicGetOk::kId) {
    if (!read(amqp::BasicGetOk{})) return unexpected_content("basic.get-ok");
  } else if (id == amqp::BasicReturn::kId) {
    amqp::BasicReturn back;
    if (!amqp::decode(arguments, back)) return unexpected_content("basic.return");
    exchange_ = back.reply_text;
  } else {
    return false;
  }
  method_ = id;
  has_header_ = false;
  return true;
}

Result<bool> ContentReader::add_header(std::string_view payload) {
  constexpr std::uint64_t kBodyMax = 512ULL << 20, kShareFrom = 2048;
  ByteReader in(payload);
  in.u32();  // class and weight
  size_ = in.u64();
  if (!in.ok() || method_ == 0 || has_header_) return unexpected_content("a content header");
  if (size_ > kBodyMax)
    return make_error(Errc::exhausted,
                      fmt::format("a message of {} bytes came, the limit is {}", size_, kBodyMax));
  has_header_ = true;
  properties_ = in.bytes(in.remaining());
  text_.clear();
  body_.reset();
  if (size_ >= kShareFrom) body_ = Block::make(size_);
  return size_ == 0;
}

Result<bool> ContentReader::add(std::uint8_t type, std::string_view payload) {
  if (type == amqp::kFrameHeader) return add_header(payload);
  const std::size_t had = body_ ? body_->size() : text_.size();
  if (!has_header_ || payload.size() > size_ - had)
    return unexpected_content("a part of a message");
  if (body_)
    std::memcpy(body_->append(payload.size()), payload.data(), payload.size());
  else
    text_.append(payload);
  return had + payload.size() == size_;
}

Incoming ContentReader::take() {
  method_ = 0;
  has_header_ = false;
  const std::string_view body = body_ ? body_->bytes() : std::string_view(text_);
  return {tag_,         exchange_,    routing_key_, properties_, body, std::exchange(body_, {}),
          std::nullopt, redelivered_, consumer_tag_};
}

}  // namespace warren::shovel
