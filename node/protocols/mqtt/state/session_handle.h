#pragma once
// One connection's hold on its MQTT session. Owner: the connection, on the broker's thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "node/protocols/mqtt/state/stored_message.h"
#include "node/queues/queue/queue_api.h"

namespace warren::access {
class RemoteLogin;
}
namespace warren::metadata {
struct ChangeClientState;
}

namespace warren::broker::mqtt_state {

class Sessions;
struct Connection;

/// The session expiry interval that never ends.
inline constexpr std::uint32_t kNeverExpires = 0xFFFF'FFFF;

struct Will {
  StoredMessage message;
  std::uint32_t delay_s{0};
  /// The user of the internal backend whose permissions are checked when the will is due. It is
  /// empty if a token or a remote backend has the permissions, or an older release stored the will.
  std::string user{};
};

struct Connect {
  std::string vhost, client_id;
  bool clean_start{true};
  std::uint32_t expiry_s{0};  ///< 0 = the session ends with the connection
  std::optional<Will> will{};
  /// The names of the session's queues. They are deleted when the session is discarded or expires.
  std::vector<std::string> queues{};
  /// Set if a remote backend has allowed the will. It is asked again when the connection ends,
  /// and when a delayed will is due.
  std::shared_ptr<access::RemoteLogin> backend_login{};
  /// How long the packet has waited in the socket. The client may have gone elsewhere meanwhile.
  Millis unread_ms{0};
  /// Is asked when the session could not be stored. If it returns true, it calls `again` later.
  std::function<bool(const Error&, const std::function<void()>& again)> waits_after{};
};

enum class Displaced : std::uint8_t {
  taken_over,  ///< another connection has the client id (reason code 142)
  given_up,    ///< the cluster has held this node for dead, or the session was deleted
};

/// A queue's answer to the question whether an acknowledgement is durable.
struct AckProof {
  bool is_durable{false};
  std::function<void()> when_durable{};
};

enum class Ending : std::uint8_t {
  without_will,  ///< DISCONNECT with reason code 0
  with_will,     ///< any other end
  node_leaves,   ///< shutdown or maintenance; the will goes out unless the client is back soon
};

/// A QoS 2 delivery for which the client has sent PUBREC and not yet PUBCOMP.
struct Released {
  std::uint16_t packet_id{0};
  metadata::QueueUid queue{0};  ///< 0 for a message that the session has kept
  Position position{0};
};

/// No callback is made after close() or destruction. Callbacks may come synchronously. The `done`
/// callbacks of one handle come in the order of the calls, apart from that of receive().
/// Errors of each `done`: conflict (the session was taken over), exhausted (the budget), timeout or
/// unavailable (no majority; the outcome is unknown). The connection should close after any of
/// them.
class SessionHandle {
 public:
  using Done = std::function<void(const Result<void>&)>;

  SessionHandle() = default;
  /// Ends an open handle as Ending::with_will.
  ~SessionHandle();
  SessionHandle(const SessionHandle&) = delete;
  SessionHandle& operator=(const SessionHandle&) = delete;

  /// Closes any other connection with this client id, on any node, and begins or resumes the
  /// session. `done` reports whether a session was present. By then, the queues of a discarded
  /// session are deleted, and those of a resumed one have no consumer any more. `displaced` must
  /// close the connection; the handle is closed already, and the will is taken care of.
  void open(Sessions& sessions, Connect connect, std::function<void(const Result<bool>&)> done,
            std::function<void(Displaced)> displaced);
  /// `expiry_s` replaces the interval of Connect. Repeat: does nothing.
  void close(Ending ending, std::optional<std::uint32_t> expiry_s = std::nullopt);
  /// The connection's place in the order of all that ask for its client id; 0 unless it is open.
  std::uint64_t stamp() const;
  /// The client has sent DISCONNECT. These values count however the connection ends from now on.
  void note_disconnect(Ending ending, std::uint32_t expiry_s);
  /// Whether a queue of the resumed session has been deleted while open() was under way.
  bool has_just_lost_queue() const;
  /// Whether the session had lost one of its queues before. It goes on with the other one, but its
  /// client must be told that no session is present, so that it subscribes again.
  bool is_incomplete() const;

  // The following calls require that open() has succeeded. They are needed only if outlives().

  /// Whether the session outlives the connection. If not, the connection keeps its QoS 2 state in
  /// its own memory, and publishes through its MessageWriter.
  bool outlives() const;
  /// Whether a newer connection has claimed the session. After a fault, the metadata can show that
  /// before the other node's notice displaces this connection.
  bool has_successor() const;

  /// Takes a QoS 2 PUBLISH, and routes it exactly once, even if this node dies. A packet id that
  /// has been received and not released is not routed again. Send PUBREC after `done`, which
  /// reports whether a queue took the message (true for a repetition). If a queue refuses it, the
  /// error is `resource_refused`, and the packet id is free again.
  void receive(std::uint16_t packet_id, StoredMessage message,
               std::function<void(const Result<bool>&)> done);
  /// Takes a PUBREL. Send PUBCOMP after `done`, which reports whether the packet id was known.
  void release(std::uint16_t packet_id, std::function<void(const Result<bool>&)> done);

  /// Takes the PUBREC of a delivery. After `done`, acknowledge it to its queue and send PUBREL.
  void note_released(const Released& delivery, Done done);
  /// Asks the queue whether the last acknowledgement is durable. Call right after it, because a
  /// queue reports a doubt only to the first question, and forgets a change of its leader.
  std::shared_ptr<AckProof> note_acknowledged(const Released& delivery);
  /// Takes the PUBCOMP of a delivery, which has been acknowledged to its queue. `latest` is from
  /// KeptDeliveries::keep_latest, or empty if no queue has the message. `proof` is null if an
  /// earlier connection has sent the acknowledgement.
  void note_completed(const Released& delivery, metadata::ChangeClientState latest,
                      std::shared_ptr<AckProof> proof = nullptr);
  /// For a resumed session: send PUBREL for each. If the queue delivers one of these positions
  /// again, acknowledge it without sending it.
  std::vector<Released> released() const;

  /// Commits a change that KeptDeliveries has built, unless the session has been taken over.
  void commit(metadata::ChangeClientState change, Done done);

 private:
  std::shared_ptr<Connection> connection_;
};

/// The error of receive() when a queue has refused the message (reason code 131).
inline constexpr Errc resource_refused = Errc::permission_denied;

}  // namespace warren::broker::mqtt_state
