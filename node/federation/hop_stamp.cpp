#include "node/federation/hop_stamp.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "node/message/properties.h"

namespace warren::federation {

namespace {

constexpr std::string_view kReceivedFrom = "x-received-from";
constexpr std::string_view kOriginalExchange = "x-original-exchange";
constexpr std::string_view kOriginalKey = "x-original-routing-key";

std::optional<std::string_view> hop_text(const FieldTable& hop, std::string_view name) {
  const FieldValue* value = hop.find(name);
  return value == nullptr ? std::nullopt : value->as_string();
}

std::string encode_hops(FieldArray hops) {
  FieldTable header;
  header.set(std::string(kReceivedFrom), FieldValue(std::move(hops)));
  return header.encode();
}

void append_text_pair(ByteWriter& out, std::string_view name, std::string_view text) {
  out.str8(name);
  out.u8('S');
  out.str32(text);
}

/// Returns the encoded header x-received-from, or "" if there is none or it is no array.
std::string_view earlier_hops(std::string_view headers) {
  for (amqp::RawPair pair; amqp::take_pair(headers, pair);)
    if (pair.name == kReceivedFrom && pair.value.tag == 'A') return pair.bytes;
  return {};
}

/// Removes the entries about the same queue as `entry`, and returns their count of visits.
std::int64_t take_visits(FieldArray& hops, const FieldTable& entry) {
  std::int64_t visits = 0;
  std::erase_if(hops, [&](const FieldValue& value) {
    const FieldTable* hop = value.as_table();
    if (hop == nullptr || hop_text(*hop, "uri") != hop_text(entry, "uri") ||
        hop_text(*hop, "queue") != hop_text(entry, "queue"))
      return false;
    if (const FieldValue* count = hop->find("visit-count")) visits = count->as_int().value_or(0);
    return true;
  });
  return std::min(visits, std::numeric_limits<std::int64_t>::max() - 1);
}

}  // namespace

bool has_visited(const FieldArray& hops, std::string_view cluster, std::string_view vhost) {
  return std::ranges::any_of(hops, [&](const FieldValue& value) {
    const FieldTable* hop = value.as_table();
    return hop != nullptr && hop_text(*hop, "cluster-name") == cluster &&
           hop_text(*hop, "vhost") == vhost;
  });
}

HopStamp::HopStamp(const ExchangeHop& hop, bool keeps_user_id)
    : of_queue_(false),
      keeps_user_id_(keeps_user_id),
      downstream_cluster_(hop.downstream_cluster),
      downstream_vhost_(hop.downstream_vhost),
      max_hops_(hop.max_hops) {
  FieldTable entry;
  entry.set("uri", FieldValue(hop.uri));
  entry.set("exchange", FieldValue(hop.exchange));
  entry.set("redelivered", FieldValue(false));
  if (!hop.upstream_cluster.empty()) entry.set("cluster-name", FieldValue(hop.upstream_cluster));
  entry.set("vhost", FieldValue(hop.upstream_vhost));
  set_entry(entry);
}

HopStamp::HopStamp(const QueueHop& hop, bool keeps_user_id)
    : of_queue_(true), keeps_user_id_(keeps_user_id) {
  FieldTable entry;
  entry.set("uri", FieldValue(hop.uri));
  entry.set("queue", FieldValue(hop.queue));
  entry.set("redelivered", FieldValue(false));
  entry.set("visit-count", FieldValue(std::int64_t{1}));
  set_entry(entry);
}

void HopStamp::set_entry(const FieldTable& entry) {
  for (const std::size_t redelivered : {0U, 1U}) {
    entries_[redelivered] = entry;
    entries_[redelivered].set("redelivered", FieldValue(redelivered == 1));
    first_hop_[redelivered] = encode_hops({FieldValue(entries_[redelivered])});
  }
}

bool HopStamp::append_later_hop(std::string_view header, bool redelivered) {
  const auto decoded = FieldTable::decode(header);
  WARREN_ASSERT(decoded && decoded->size() == 1);  // The scan has accepted these bytes.
  FieldArray hops = *decoded->begin()->second.as_array();
  FieldTable entry = entries_[redelivered ? 1 : 0];
  if (of_queue_)
    entry.set("visit-count", FieldValue(take_visits(hops, entry) + 1));
  else if (std::ssize(hops) >= max_hops_ ||
           has_visited(hops, downstream_cluster_, downstream_vhost_))
    return false;
  hops.insert(hops.begin(), FieldValue(std::move(entry)));
  properties_ += encode_hops(std::move(hops));
  return true;
}

bool HopStamp::append_headers(std::string_view headers, const shovel::Incoming& message) {
  ByteWriter out(properties_);
  const std::string_view earlier = earlier_hops(headers);
  const bool records_origin = of_queue_ && earlier.empty();
  for (amqp::RawPair pair; amqp::take_pair(headers, pair);) {
    if (pair.name == kReceivedFrom || (of_queue_ && pair.name == "BCC")) continue;
    if (records_origin && (pair.name == kOriginalExchange || pair.name == kOriginalKey)) continue;
    if (of_queue_ && pair.name == "CC") {
      // The default exchange would otherwise route the message to the queues that CC names.
      out.str8("x-original-cc");
      pair.bytes.remove_prefix(1 + pair.name.size());
    }
    out.bytes(pair.bytes);
  }
  if (records_origin) {
    append_text_pair(out, kOriginalExchange, message.exchange);
    append_text_pair(out, kOriginalKey, message.routing_key);
  }
  if (!earlier.empty()) return append_later_hop(earlier, message.redelivered);
  out.bytes(first_hop_[message.redelivered ? 1 : 0]);
  return true;
}

HopStamp::Verdict HopStamp::apply(const shovel::Incoming& message) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.properties, scan)) return Verdict::malformed;
  const auto size_of = [&](amqp::PropertyFlag flag, std::string_view text) {
    return scan.has(flag) ? 1 + text.size() : 0;
  };
  ByteReader in(message.properties);
  for (bool more = true; more;) more = (in.u16() & amqp::kFlagContinuation) != 0;
  const std::string_view before =
      in.bytes(size_of(amqp::kFlagContentType, scan.content_type) +
               size_of(amqp::kFlagContentEncoding, scan.content_encoding));
  const std::string_view headers = scan.has(amqp::kFlagHeaders) ? in.str32() : std::string_view();
  const std::size_t user_size = size_of(amqp::kFlagUserId, scan.user_id);
  const std::size_t last_size =
      size_of(amqp::kFlagAppId, scan.app_id) + size_of(amqp::kFlagClusterId, scan.cluster_id);
  const std::string_view middle = in.bytes(in.remaining() - user_size - last_size);
  const std::string_view user = in.bytes(user_size);

  const unsigned removed =
      amqp::kFlagContinuation | (keeps_user_id_ ? 0U : unsigned{amqp::kFlagUserId});
  properties_.clear();
  ByteWriter out(properties_);
  out.u16(static_cast<std::uint16_t>((scan.flags | amqp::kFlagHeaders) & ~removed));
  out.bytes(before);
  out.u32(0);
  const std::size_t headers_at = properties_.size();
  if (!append_headers(headers, message)) return Verdict::drop;
  store_be(properties_.data() + headers_at - 4,
           static_cast<std::uint32_t>(properties_.size() - headers_at));
  out.bytes(middle);
  if (keeps_user_id_) out.bytes(user);
  out.bytes(in.bytes(last_size));
  return Verdict::forward;
}

}  // namespace warren::federation
