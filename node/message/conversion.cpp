#include "node/message/conversion.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <set>
#include <utility>

namespace warren::broker {

namespace {

NativeConverter& converter_of(NativeFormat format) {
  static std::array<NativeConverter, 256> converters;
  return converters[static_cast<std::size_t>(format)];
}

/// The broker removes or rewrites these headers, so a native section must not bring them back.
bool is_broker_header(std::string_view name) {
  constexpr std::array<std::string_view, 4> kNames{"CC", "BCC", "x-delay", "x-death"};
  return std::find(kNames.begin(), kNames.end(), name) != kNames.end();
}

amqp::BasicProperties merged_properties(std::string_view stored,
                                        const std::optional<NativeSection>& native) {
  auto decoded = amqp::decode_properties(stored);
  amqp::BasicProperties out = decoded ? std::move(*decoded) : amqp::BasicProperties{};
  const auto to_basic = native ? converter_of(native->format).to_basic : nullptr;
  if (!native || to_basic == nullptr) return out;
  amqp::BasicProperties sent = to_basic(native->bytes);
  using Basic = amqp::BasicProperties;
  // The delivery mode, priority, expiration, timestamp and user id are left out on purpose.
  for (const auto text :
       {&Basic::content_type, &Basic::content_encoding, &Basic::correlation_id, &Basic::reply_to,
        &Basic::message_id, &Basic::type, &Basic::app_id, &Basic::cluster_id})
    if (!(out.*text)) out.*text = std::move(sent.*text);
  if (!sent.headers) return out;
  FieldTable& headers = out.headers ? *out.headers : out.headers.emplace();
  // A section may have very many headers, so names are looked up in a set.
  std::set<std::string> names;
  for (const auto& header : headers) names.insert(header.first);
  for (auto& header : sent.headers->entries())
    if (!is_broker_header(header.first) && names.insert(header.first).second)
      headers.entries().push_back(std::move(header));
  return out;
}

}  // namespace

void install_converter(NativeFormat format, NativeConverter converter) {
  converter_of(format) = converter;
}

std::string basic_properties(const MessageView& message) {
  if (!message.has_native()) return std::string(message.props());
  return amqp::encode_properties(merged_properties(message.props(), message.native()));
}

std::string section_for(NativeFormat format, const MessageView& message) {
  if (message.has_native() && message.native().format == format)
    return std::string(message.native().bytes);
  const auto from_basic = converter_of(format).from_basic;
  WARREN_ASSERT(from_basic != nullptr);
  return from_basic(merged_properties(message.props(), native_of(message)));
}

std::string_view native_group_key(const NativeSection& native, const GroupBy& by,
                                  std::string& scratch) {
  const auto find_key = converter_of(native.format).group_key;
  return find_key == nullptr ? std::string_view() : find_key(native.bytes, by, scratch);
}

NativeIdentity native_identity(const NativeSection& native,
                               const NativeIdentity::IsCompared& is_compared) {
  const auto identity = converter_of(native.format).identity;
  return identity == nullptr ? NativeIdentity() : identity(native.bytes, is_compared);
}

NativeId native_id(const NativeSection& native, IdProperty property) {
  const auto find_id = converter_of(native.format).id;
  return find_id == nullptr ? NativeId() : find_id(native.bytes, property);
}

RoutingProperties::RoutingProperties(std::string_view stored, std::string_view headers,
                                     const std::optional<NativeSection>& native)
    : props_(stored), headers_(headers), native_(native) {
  if (!native) return;
  converted_ = amqp::encode_properties(merged_properties(stored, native));
  if (amqp::PropertiesScan scan; amqp::scan_properties(converted_, scan)) {
    props_ = converted_;
    headers_ = scan.headers;
  }
}

}  // namespace warren::broker
