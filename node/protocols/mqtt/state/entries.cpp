#include "node/protocols/mqtt/state/entries.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "node/broker/broker.h"
#include "node/wire/mqtt/section.h"

namespace warren::broker::mqtt_state {

namespace {

constexpr std::uint8_t kEntryVersion = 1;
constexpr unsigned kHadQueuesBit = 1, kHadBothQueuesBit = 2, kHasLostQueueBit = 4;

std::uint8_t queue_bits_of(const SessionRecord& session) {
  if (!session.had_queues.value_or(false)) return 0;
  return static_cast<std::uint8_t>(kHadQueuesBit |
                                   (session.had_both_queues ? kHadBothQueuesBit : 0) |
                                   (session.has_lost_queue ? kHasLostQueueBit : 0));
}

std::string with_packet_id(std::string prefix, std::uint16_t packet_id) {
  ByteWriter(prefix).u16(packet_id);
  return prefix;
}

/// The list ends the value.
void write_awaited_queues(ByteWriter& out, const AwaitedQueues& awaited) {
  for (const std::uint64_t queue : awaited) out.u64(queue);
}

AwaitedQueues read_awaited_queues(ByteReader& in) {
  AwaitedQueues awaited;
  while (in.ok() && !in.at_end()) awaited.push_back(in.u64());
  if (!std::ranges::is_sorted(awaited)) in.fail();
  return awaited;
}

/// Reads a message record, and fails the reader unless it is one.
std::string read_record(ByteReader& in) {
  const std::string_view record = in.str32();
  if (!MessageView::valid(record)) in.fail();
  return std::string(record);
}

std::uint32_t checksum_of(MessageView message) {
  return crc32c(crc32c(0, message.routing_key()), message.body());
}

std::uint32_t details_checksum_of(MessageView message) {
  const auto section =
      message.has_native() ? mqtt::decode_section(message.native().bytes) : std::nullopt;
  return section ? crc32c(crc32c(0, section->topic), section->properties.encoded) : 0;
}

}  // namespace

std::string session_key(std::string_view client_id) { return kSession + std::string(client_id); }

std::string packets_prefix(std::string_view client_id) {
  return kPacket + std::string(client_id) + '\0';
}

std::string received_key(std::string_view client_id, std::uint16_t packet_id) {
  return with_packet_id(packets_prefix(client_id) + 'i', packet_id);
}

std::string released_prefix(std::string_view client_id) { return packets_prefix(client_id) + 'o'; }

std::string released_key(std::string_view client_id, std::uint16_t packet_id) {
  return with_packet_id(released_prefix(client_id), packet_id);
}

// ---- values -------------------------------------------------------------------------------------

std::string encode(const SessionRecord& session) {
  std::string value;
  ByteWriter out(value);
  out.u8(kEntryVersion);
  out.u32(session.expiry_s);
  out.u64(session.ends_ms);
  out.u64(session.will_ms);
  out.u8(session.node_left ? 1 : 0);
  out.u32(static_cast<std::uint32_t>(session.queues.size()));
  for (const std::string& name : session.queues) out.str32(name);
  out.u8(session.will ? 1 : 0);
  // Older releases ignore the will's user and all later fields, and leave them out when they write.
  const bool has_later_fields = session.stamp != 0 || session.had_queues.has_value();
  if (session.will) {
    out.u32(session.will->delay_s);
    out.u8(session.will->message.retain ? 1 : 0);
    out.str32(session.will->message.topic);
    out.str32(session.will->message.record);
    if (!session.will->user.empty() || has_later_fields) out.str32(session.will->user);
  }
  if (has_later_fields) out.u64(session.stamp);
  if (session.had_queues.has_value()) out.u8(queue_bits_of(session));
  if (session.offline_revision != 0) {
    out.u64(session.offline_revision);
    out.u32(session.offline_s);
  }
  return value;
}

std::optional<SessionRecord> decode_session(std::string_view value) {
  ByteReader in(value);
  if (in.u8() != kEntryVersion) return std::nullopt;
  SessionRecord session;
  session.expiry_s = in.u32();
  session.ends_ms = in.u64();
  session.will_ms = in.u64();
  session.node_left = in.u8() != 0;
  for (std::uint32_t count = in.u32(); count > 0 && in.ok(); --count)
    session.queues.emplace_back(in.str32());
  if (in.u8() != 0) {
    Will& will = session.will.emplace();
    will.delay_s = in.u32();
    will.message.retain = in.u8() != 0;
    will.message.topic = in.str32();
    will.message.record = read_record(in);
    if (in.ok() && in.remaining() > 0) will.user = in.str32();
  }
  if (in.ok() && in.remaining() > 0) session.stamp = in.u64();
  if (in.ok() && in.remaining() > 0) {
    const unsigned bits = in.u8();
    session.had_queues = bits != 0;
    session.had_both_queues = (bits & kHadBothQueuesBit) != 0;
    session.has_lost_queue = (bits & kHasLostQueueBit) != 0;
  }
  if (in.ok() && in.remaining() > 0) session.offline_revision = in.u64();
  if (in.ok() && in.remaining() > 0) session.offline_s = in.u32();
  return in.ok() ? std::optional(std::move(session)) : std::nullopt;
}

std::string encode(const OutboxRecord& outgoing) {
  std::string value;
  ByteWriter out(value);
  out.u8(kEntryVersion);
  out.str32(outgoing.packet_key);
  out.str32(outgoing.record);
  write_awaited_queues(out, outgoing.awaited);
  return value;
}

std::optional<OutboxRecord> decode_outbox(std::string_view value) {
  ByteReader in(value);
  if (in.u8() != kEntryVersion) return std::nullopt;
  OutboxRecord outgoing;
  outgoing.packet_key = in.str32();
  outgoing.record = read_record(in);
  outgoing.awaited = read_awaited_queues(in);
  return in.ok() ? std::optional(std::move(outgoing)) : std::nullopt;
}

Refusal refusal_of(MessageView message) {
  return {message.source(), checksum_of(message), details_checksum_of(message)};
}

bool is_repetition(MessageView message, const Refusal& refusal) {
  return refusal.checksum == checksum_of(message) &&
         (!refusal.details_checksum || refusal.details_checksum == details_checksum_of(message));
}

std::string encode(const Refusal& refusal) {
  std::string value;
  ByteWriter out(value);
  out.u8(kEntryVersion);
  out.u64(refusal.source.queue);
  out.u64(refusal.source.position);
  out.u64(refusal.source.timestamp_ms);
  out.u32(refusal.checksum);
  if (refusal.details_checksum) out.u32(*refusal.details_checksum);
  write_awaited_queues(out, refusal.awaited);
  return value;
}

std::optional<Refusal> decode_refusal(std::string_view value) {
  ByteReader in(value);
  if (in.u8() != kEntryVersion) return std::nullopt;  // A key in the outbox begins with kOutbox.
  Refusal refusal{{in.u64(), in.u64(), in.u64()}, in.u32()};
  if (!in.at_end()) refusal.details_checksum = in.u32();
  refusal.awaited = read_awaited_queues(in);
  return in.ok() ? std::optional(std::move(refusal)) : std::nullopt;
}

std::string encode(const Released& delivery) {
  std::string value;
  ByteWriter out(value);
  out.u8(kEntryVersion);
  out.u16(delivery.packet_id);
  out.u64(delivery.queue);
  out.u64(delivery.position);
  return value;
}

std::optional<Released> decode_released(std::string_view value) {
  ByteReader in(value);
  if (in.u8() != kEntryVersion) return std::nullopt;
  const Released delivery{in.u16(), in.u64(), in.u64()};
  return in.ok() ? std::optional(delivery) : std::nullopt;
}

// ---- the table ----------------------------------------------------------------------------------

const metadata::ClientState* state_of(const metadata::Catalogue& catalogue,
                                      std::string_view vhost) {
  const metadata::Vhost* found = catalogue.find_vhost(vhost);
  return found == nullptr ? nullptr : &found->client_state;
}

const Entry* find_entry(const Broker& broker, std::string_view vhost, std::string_view key) {
  const metadata::ClientState* state = state_of(broker.catalogue(), vhost);
  return state == nullptr ? nullptr : state->find(key);
}

std::uint64_t own_holder(const Broker& broker) {
  return std::max<std::uint64_t>(broker.options().self, 1);
}

std::uint64_t new_revision(Broker& broker) {
  return 1 + broker.env().random_below(~std::uint64_t{0});
}

void add_retained(Broker& broker, Change& change, std::string_view topic, MessageView message) {
  std::string key = kRetained + std::string(topic);
  if (message.body_size() == 0) return change.erase.push_back(std::move(key));
  const bool expires = message.expiration_ms() != kNoExpiration;
  change.put.push_back({.key = std::move(key),
                        .revision = new_revision(broker),
                        .due_ms = expires ? message.timestamp_ms() + message.expiration_ms() : 0,
                        .value = std::string(message.record())});
}

}  // namespace warren::broker::mqtt_state
