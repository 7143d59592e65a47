#pragma once
// MQTT's entries in the catalogue's client state: their keys and their values. The
// encodings are stored, so they must stay readable. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/catalogue.h"
#include "node/protocols/mqtt/state/session_handle.h"

namespace warren::broker {
class Broker;
}

namespace warren::broker::mqtt_state {

using Change = metadata::ChangeClientState;
using Entry = metadata::ClientStateEntry;

/// The first byte of a key.
inline constexpr char kSession = metadata::kSessionEntry, kPacket = 'p',
                      kRetained = metadata::kRetainedEntry, kOutbox = 'o';

std::string session_key(std::string_view client_id);
/// The keys of a session's QoS 2 packets begin with this. A client id contains no U+0000.
std::string packets_prefix(std::string_view client_id);
/// A packet id that the client has used in a PUBLISH. The value is the message's key in the outbox,
/// or a Refusal.
std::string received_key(std::string_view client_id, std::uint16_t packet_id);
/// A packet id for which the client has sent PUBREC. The value is an encoded Released.
std::string released_key(std::string_view client_id, std::uint16_t packet_id);
std::string released_prefix(std::string_view client_id);

/// The value of a session. The entry has a holder while the client is connected.
struct SessionRecord {
  static constexpr std::uint64_t kNever = ~std::uint64_t{0};

  std::uint32_t expiry_s{0};
  std::vector<std::string> queues{};
  std::optional<Will> will{};
  // The following fields count only while the client is not connected.
  std::uint64_t ends_ms{0};  ///< the wall time at which the session is expected to end
  std::uint64_t will_ms{0};  ///< the wall time at which the will is due
  bool node_left{false};     ///< any new connection of the client cancels the will
  /// The stamp of the last connection. It is 0 if an older release has written the entry.
  std::uint64_t stamp{0};
  /// Whether one of `queues` existed when the entry was written. Older releases do not write it.
  std::optional<bool> had_queues{};
  /// The revision with which the session went offline; 0 = that of the entry. Older releases leave
  /// it out, which starts the expiry interval again. Requires: `had_queues` is set.
  std::uint64_t offline_revision{0};
  /// The session has been offline for at least this long. Stored only with `offline_revision`.
  std::uint32_t offline_s{0};
  // These share the byte of `had_queues`, which older releases only compare with 0.
  bool had_both_queues{false};
  bool has_lost_queue{false};  ///< and its client has not been told yet
};

/// The queues that still lack a message which others have taken, or none if it goes to all its
/// queues. They are the sorted hashes of their names, because a restore changes the uids. The list
/// needs the feature flag lasting_transfers.
using AwaitedQueues = std::vector<std::uint64_t>;

/// The value of an entry in the outbox.
struct OutboxRecord {
  std::string record;        ///< with its MessageSource
  std::string packet_key{};  ///< the received_key of a QoS 2 message, which has the same revision
  AwaitedQueues awaited{};
};

/// The value of a received packet id whose message a queue has refused. If the client sends that
/// message again, it keeps its source, so the queues that did take it drop the repetition.
struct Refusal {
  MessageSource source{};
  std::uint32_t checksum{0};  ///< of the message's routing key and body
  /// The checksum of its exact topic and MQTT properties. Earlier releases neither write nor read
  /// it.
  std::optional<std::uint32_t> details_checksum{};
  AwaitedQueues awaited{};
};
Refusal refusal_of(MessageView message);
/// Whether the client has sent the refused message again, and not another one with the same id.
bool is_repetition(MessageView message, const Refusal& refusal);

// Each decoder is safe on any bytes, and returns nothing for those that no version has written.
std::string encode(const SessionRecord& session);
std::optional<SessionRecord> decode_session(std::string_view value);
std::string encode(const OutboxRecord& outgoing);
std::optional<OutboxRecord> decode_outbox(std::string_view value);
std::string encode(const Refusal& refusal);
std::optional<Refusal> decode_refusal(std::string_view value);
std::string encode(const Released& delivery);
std::optional<Released> decode_released(std::string_view value);

const metadata::ClientState* state_of(const metadata::Catalogue& catalogue, std::string_view vhost);
const Entry* find_entry(const Broker& broker, std::string_view vhost, std::string_view key);
/// This node as the holder of an entry.
std::uint64_t own_holder(const Broker& broker);
std::uint64_t new_revision(Broker& broker);

/// Adds the change of the topic's retained message.
void add_retained(Broker& broker, Change& change, std::string_view topic, MessageView message);

}  // namespace warren::broker::mqtt_state
