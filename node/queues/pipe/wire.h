#pragma once
// The bytes of a pipe between two nodes: frames of the link, and the operations inside them. Numbers
// are LEB128 varints. Peers' bytes are input: readers validate, never assert.

#include "base/bytes.h"
#include "base/varint.h"
#include "node/queues/queue/queue_api.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker::pipe {

inline constexpr std::uint8_t kVersion = 1;

/// Appends to a string.
class Out {
 public:
  explicit Out(std::string& to) : to_(to) {}
  void u8(std::uint8_t v) { to_.push_back(static_cast<char>(v)); }
  void num(std::uint64_t v) { put_varint(to_, v); }
  void fixed(std::uint64_t v) {
    char raw[8];
    store_be(raw, v);
    to_.append(raw, sizeof raw);
  }
  void raw(std::string_view bytes) { to_.append(bytes); }
  void text(std::string_view bytes) {
    num(bytes.size());
    raw(bytes);
  }
  std::size_t size() const { return to_.size(); }

 private:
  std::string& to_;
};

/// Reads from front to back; past the end or on nonsense it turns !ok() and gives zeros.
class In {
 public:
  explicit In(std::string_view bytes) : bytes_(bytes), in_(bytes) {}
  std::uint8_t u8() { return in_.u8(); }
  std::uint64_t num();
  std::uint64_t fixed() { return in_.u64(); }
  /// A number that is at most `most`.
  std::uint64_t num(std::uint64_t most) {
    const std::uint64_t v = num();
    if (v <= most) return v;
    in_.fail();
    return 0;
  }
  std::string_view raw(std::size_t n) { return in_.bytes(n); }
  std::string_view text() { return in_.bytes(num(in_.remaining())); }
  std::size_t remaining() const { return in_.remaining(); }
  std::size_t offset() const { return bytes_.size() - in_.remaining(); }
  bool ok() const { return in_.ok(); }
  bool at_end() const { return in_.at_end(); }
  void fail() { in_.fail(); }

 private:
  std::string_view bytes_;
  ByteReader in_;
};

// ---- frames ---------------------------------------------------------------------------------------

/// One side of a session. A node's incarnation is one run of its process, and grows with every start;
/// within it every loss of a session begins a higher number.
struct Side {
  std::uint64_t incarnation{0}, session{0};
  bool operator==(const Side&) const = default;
};

enum class FrameKind : std::uint8_t { hello = 1, data = 2, ack = 3 };

struct Frame {
  FrameKind kind{FrameKind::hello};
  Side from;               ///< the sender
  Side about;              ///< the receiver as the sender knows it; zeros = not at all
  std::uint64_t seq{0};    ///< of a data frame, from 1
  std::uint64_t received{0};  ///< the sender has everything up to here
  bool ask{false};         ///< hello: wants one back
  bool more{false};        ///< data: the message goes on in the next frame
  std::string_view payload;
};

std::string encode_frame(const Frame& frame);
/// The payload is a view into `bytes`. Nothing when it is no frame of a known version.
std::optional<Frame> decode_frame(std::string_view bytes);

// ---- operations -------------------------------------------------------------------------------------

/// Earlier releases have used the numbers 5, 11, 13, 14, 17 and 19.
enum class Op : std::uint8_t {
  // from a client's node to the home node
  block = 1,        ///< id, how far below it the oldest without an answer is, bytes: the records
                    ///< of the publishes behind it
  publish = 2,      ///< uid, n or 0 = every record of the block, n x (number, offset)
  subscribe = 3,    ///< request, uid, consumer
  unsubscribe = 4,  ///< request, uid, holder
  get = 6,          ///< request, uid, holder, GetMode
  settle = 7,       ///< uid, holder, how, positions
  release = 8,      ///< uid, holder
  ask = 9,          ///< request, uid, what
  publish_next = 10,  ///< uid, number, then as publish: to a queue with several copies
  who_leads = 12,   ///< uid
  same_block = 15,  ///< as block, without bytes: those of the last block in this message
  settle_with = 16, ///< as settle, then the headers to add
  publish_unconfirmed = 18,  ///< as publish_next, for a client that has asked for no confirm
  grant = 28,       ///< holder, Grant
  request = 29,     ///< request or 0, uid, holder, LeaderRequest
  report = 45,      ///< uid, term, Attachment
  ask_until = 47,   ///< as ask, then a deadline (wall time), and the number of a purge or 0
  terms = 48,       ///< terms_wire.h, for the preceding block
  debts = 49,       ///< request, a command or "": answered with PipeHost::count_debts; needs the feature flag lasting_transfers
  // both ways
  reply = 20,       ///< token, record: a direct reply
  reply_known = 21, ///< request, token
  alarms = 22,      ///< node name, resources
  own = 23,         ///< request or 0, command: about a queue of the sender's own (metadata::NodeLocalQueues)
  own_wanted = 24,  ///< 0, "": all of those again
  memory = 25,      ///< 0, a number as text: the sender's bytes below its watermark
  usage = 26,       ///< 0, a report of the sender's use of limits
  delivery_limits = 27,  ///< the sender's DeliveryLimits: link_bytes, allowance
  // from the home node to the client's node
  answered = 30,    ///< n, n x (id, rejected numbers)
  answer = 31,      ///< request, error, value
  deliver = 32,     ///< holder, delivery
  cancelled = 33,   ///< holder
  lost = 34,        ///< n, n x id: the queue's leader changed, nobody knows what became of them
  leads = 35,       ///< uid, term: the sender is the new leader, and wants to know who holds what
  serves = 36,      ///< uid, term: it has heard everybody
  active = 37,      ///< holder: it is the queue's single active consumer
  inactive = 38,    ///< holder: it is no longer that consumer; only for queues from level 4.2 on
  refused = 39,     ///< id, n, n x (number, uid, reason); before the answer to that block
  wants = 40,       ///< holder, bytes: its next delivery needs a permit; 0 gives an unused permit back
  deliver_kept = 41,   ///< as deliver; the receiver keeps the record under the next number, from 0
  deliver_again = 42,  ///< holder, the head of a delivery, the number of a kept record
  forget_kept = 43,
  notice = 44,  ///< holder, bytes for ConsumerSink::on_notice
  role = 46,    ///< holder, RoleNotice
  fault = 60,   ///< uid, FaultState, term, wall time, cause: the sender's copy of the queue
};

enum class GetMode : std::uint8_t {
  client_settles = 0,
  node_settles = 2,
};

/// All that a consumer's node allows the home node. The totals count from the subscription.
struct Grant {
  std::uint64_t deliveries{ConsumerSink::kNoLimit};  ///< it may get so many in total
  std::uint64_t freed_bytes{0};  ///< so many have left its window
  std::uint64_t permit{0};       ///< answers Op::wants: the next delivery may have this size
};

/// Whether the operation hands the records of the preceding block to a queue.
constexpr bool is_publish(Op op) { return op == Op::publish || op == Op::publish_next || op == Op::publish_unconfirmed; }

enum class Question : std::uint8_t {
  depth = 1, stats = 2, consumers = 3, purge = 4, touched = 5, pause = 6, resume = 7,
  settled = 8,  ///< answered when what was settled before is durable
  end_unused = 9, end_empty = 10, end_unused_empty = 11,  ///< delete the queue if it is so
  letters_sent = 12,  ///< answered when a deletion no longer has to wait for dead letters
  end = 13,  ///< delete the queue in any case; needs the feature flag lasting_transfers
};

/// The bytes that a delivery counts for in a consumer's window, beside its record.
inline constexpr std::size_t kDeliveryCost = 64;
inline constexpr std::size_t kPositionsMax = 1 << 22;

void put_positions(Out& out, std::span<const Position> positions);
std::vector<Position> take_positions(In& in);

void put_holdings(Out& out, std::span<const Holding> holdings);
std::vector<Holding> take_holdings(In& in);
void put_report(Out& out, const Attachment& report);
Attachment take_report(In& in);

void put_consumer(Out& out, const ConsumerSpec& spec);
/// Arguments that are no valid table fail `in`, or set `*has_bad_arguments` if that is given.
ConsumerSpec take_consumer(In& in, bool* has_bad_arguments = nullptr);

void put_request(Out& out, const LeaderRequest& request);
LeaderRequest take_request(In& in);

/// Position and flags. The record follows as it stands.
void put_delivery_head(Out& out, const Delivery& delivery);
Delivery take_delivery_head(In& in);
/// `block` holds the bytes that `in` reads, from its first byte.
Delivery take_delivery(In& in, const BlockRef& block);

void put_stats(Out& out, const QueueStats& stats);
QueueStats take_stats(In& in);
void put_infos(Out& out, const std::vector<ConsumerInfo>& infos);
std::vector<ConsumerInfo> take_infos(In& in);

/// The record that begins at `offset`; nothing when there is no whole one.
std::optional<MessageView> record_at(const Block& block, std::uint64_t offset);
/// Every record of a block, back to back; false when it is not made of whole records.
bool all_records(const Block& block, std::vector<RecordRef>& out);

}  // namespace warren::broker::pipe
