#pragma once
// The seam between channels and queues, and between a queue and its surroundings. A channel holds
// QueueEndpoints: the queue itself when it lives here, a pipe when it lives on another node. Calls
// never block; answers come through the sinks. Everything happens on the owner's thread.

#include "base/clock.h"
#include "base/field_table.h"
#include "base/memory/memory_account.h"
#include "base/result.h"
#include "base/turn/turn_budget.h"
#include "cluster/metadata/types.h"
#include "node/message/message.h"
#include "node/queues/queue/accounting/queue_report.h"
#include "node/queues/queue/publishing/publish_batch.h"
#include "node/queues/queue/queue_settings.h"
#include "node/queues/queue/requests/pending_request.h"
#include "node/queues/view/cluster_view.h"
#include "node/queues/view/former_leader.h"

#include <array>
#include <bit>
#include <compare>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace warren::broker {

// ---- consuming --------------------------------------------------------------------------------

/// Position of a message in its queue: ascending in order of arrival, never reused in one
/// incarnation of the queue.
using Position = std::uint64_t;
/// A copy that goes on alone skips this many positions, which the lost copy may have used.
inline constexpr Position kLostLead = Position{1} << 30;

/// Under whom deliveries are held until settled: one per consumer, one per channel for basic.get.
/// Unique in the node's life.
using HolderId = std::uint64_t;
/// A leader puts the number of a session in front of the holders of another node. A session has this many.
inline constexpr HolderId kHoldersPerSession = HolderId{1} << 40;
/// Stands for a node itself. It holds the claimed rejections and returns until the node has repeated them.
inline constexpr HolderId kNodeHolder = 0;

struct ParcelAttempt;
struct TransferTicket;

struct Delivery {
  HolderId holder{};
  Position position{};
  MessageView message;
  const BlockRef* block{};         ///< keeps `message` alive; copy it to keep the bytes
  bool redelivered{false};
  std::uint32_t delivery_count{0};  ///< how often the message has come back
  std::uint32_t failed_count{0};    ///< those of the returns that were failures (Settle::failed)
  std::uint32_t log_offset{0};      ///< of the body, from the first message of its log entry
  std::uint64_t log_entry{0};       ///< 0 = the body is in no log entry, or its place is not known
  const TransferTicket* ticket{nullptr};  ///< of a numbered dead letter, during the call of the host
};

/// A consumer's membership in a group of the stream protocol.
struct GroupMembership {
  std::string name;
  std::int64_t partition{-1};  ///< the stream's index in its super stream, or -1
  std::int64_t joined_ms{-1};  ///< wall time; it orders the members
};

/// Tells a member of such a group whether it is the active one. The member keeps the number until it steps down.
struct RoleNotice {
  std::uint64_t number{0};
  bool is_active{false};
};

/// A channel's side of a consumer.
class ConsumerSink {
 public:
  static constexpr std::uint64_t kNoLimit = ~std::uint64_t{0};
  /// A smaller record is delivered without asking has_memory_for().
  static constexpr std::size_t kSmallBytes = 2 << 10;

  virtual ~ConsumerSink() = default;
  /// False while the connection's output is full or the channel's shared prefetch is used up; the
  /// sink then calls QueueEndpoint::resume(holder) when it can take more.
  virtual bool can_take() const = 0;
  /// How many messages more the channel's shared prefetch lets it take.
  virtual std::uint64_t room() const { return kNoLimit; }
  /// Whether the client's node has memory for the next record, which lies in `block` unless that is
  /// null. If not, can_take() is false until the sink calls QueueEndpoint::resume. Requires:
  /// can_take().
  virtual bool has_memory_for(std::size_t /*bytes*/, const Block* /*block*/) { return true; }
  /// The bytes of the deliveries that a pipe has brought, and that still wait for the client.
  virtual std::size_t buffered_bytes() const { return 0; }
  /// Takes one message. Requires: can_take(), unless a pipe brings it. Must not call back into the queue.
  virtual void deliver(const Delivery& delivery) = 0;
  /// The queue cancelled the consumer (deleted, home node lost); the holder is gone already.
  virtual void cancelled() = 0;
  /// The single active consumer of the queue is this one from now on. Must not call back into the queue.
  virtual void activated() {}
  /// The single active consumer has made way for one of a higher priority. Must not call back into the queue.
  virtual void deactivated() {}
  /// The consumer of a stream begins there, or with what comes behind. Within subscribe().
  virtual void starts_at(Position) {}
  /// The leader of a stream has sent an encoded LoanNotice. It keeps its place among the deliveries.
  virtual void on_notice(std::string_view) {}
  /// Only for a consumer with ConsumerSpec::group. Must not call back into the queue.
  virtual void on_role(RoleNotice) {}
};

struct ConsumerSpec {
  HolderId holder{};
  std::string tag;
  bool no_ack{false};
  bool exclusive{false};
  bool again{false};               ///< a former leader had it
  bool stream_protocol{false};     ///< it reads whole chunks, or joins a group
  bool outlasts_outage{false};     ///< it waits for a leader for as long as the queue exists
  bool settled_by_node{false};     ///< with no_ack: the queue keeps each delivery until the client's node settles it
  bool is_sole{false};             ///< the queue belongs to its client, so consumers on absent nodes are obsolete
  std::int32_t priority{0};
  std::uint32_t prefetch{0};       ///< 0 = no limit
  FieldTable arguments;
  std::string channel_name;        ///< "ip:port -> ip:port (1)", for listings
  std::string user;
  std::uint64_t connection{0};
  std::uint64_t node{0};           ///< member id of the client's node, 0 = this one
  std::shared_ptr<const GroupMembership> group{};  ///< if it is set, the consumer gets roles and no messages

  bool removes_on_delivery() const { return no_ack && !settled_by_node; }
};

enum class Settle : std::uint8_t {
  ack,      ///< done with
  requeue,  ///< back to its place, counts as returned
  reject,   ///< dropped or dead-lettered (reason rejected)
  unseen,   ///< back to its place: the client never got it, so no failed delivery
  failed,   ///< as requeue, and adds to Delivery::failed_count
  failed_reject,  ///< as reject, and the dead letter counts one more failed delivery
  // These do not count towards the delivery limit. Between nodes they need the flag fair_delivery_limit.
  recalled,     ///< as requeue, but the broker has caused it
  interrupted,  ///< as the end of a channel, which the broker has caused
  abandoned,    ///< as the end of a channel that held several messages, which become suspects
};
constexpr bool is_rejection(Settle how) { return how == Settle::reject || how == Settle::failed_reject; }

/// Why an operation was refused; the channel turns it into a reply code.
/// in_use -> 403 (exclusive consumer) or 406, not_empty -> 406, gone -> 404, home_down -> 541.
enum class QueueError : std::uint8_t {
  none, exclusive_use, in_use, not_empty, gone, unsupported, home_down,
  consumer_silent,  ///< as exclusive_use, but the consumers in the way are on nodes that do not answer
  no_memory,        ///< the leader's node has no memory for another consumer of this connection
  expired,          ///< the request was delayed and has not acted
};

/// Says what has become of a delivery that a node reports.
enum class Claim : std::uint8_t {
  held,
  acknowledged,
  rejected,  ///< the node will repeat the rejection
  returned,  ///< it will repeat the return, which yields to the log and to every other claim
  role,      ///< the position is the number of a RoleNotice
};

/// A delivery that some client still holds, or has acknowledged or rejected lately, as its node tells a new leader.
struct Holding {
  static constexpr std::uint32_t kUnknownCounts = ~std::uint32_t{0};

  HolderId holder{0};  ///< kNodeHolder if the delivery is settled
  Position position{0};
  std::uint32_t body_bytes{0};
  std::uint32_t counts{kUnknownCounts};  ///< the encoded ReturnCounts with which it was delivered
  Claim claim{Claim::held};
  std::uint32_t age_ms{0};  ///< the client has held it for at least so long

  static Holding acknowledged(Position position, std::uint32_t body_bytes) {
    return {kNodeHolder, position, body_bytes, kUnknownCounts, Claim::acknowledged};
  }
  bool is_acknowledged() const { return claim == Claim::acknowledged; }
  bool is_settled() const { return claim != Claim::held && claim != Claim::role; }
};

/// The consumers that a queue had under former leaders.
struct Subscribers {
  HolderId active{0};      ///< the single active consumer or the exclusive one, when it is among them
  std::uint32_t count{0};  ///< that will subscribe
  std::uint32_t again{0};  ///< of them, those whose clients have been told that they consume
  bool ever{false};        ///< there has been one
  bool is_draining{false};  ///< deliveries of the former leader are still arriving, and another report follows
};

/// The consumers of all nodes, as a new leader knows them when it takes a queue over.
struct NodeReports {
  std::vector<std::pair<std::uint64_t, Subscribers>> reported{};  ///< by member
  std::vector<std::uint64_t> missing{};  ///< the members that have not reported, and may be alive
  bool had_consumer{false};
};

/// What a node tells the new leader of a queue about its clients.
struct Attachment {
  std::uint64_t incarnation{0};  ///< of the node
  std::uint64_t first{1};        ///< number of the first publish that it will send; 0 = no news of publishes
  std::vector<Holding> holdings;
  Subscribers subscribers{};
  bool reports_consumers{true};  ///< false: only `first` has a meaning
  FormerLeader former{};         ///< needs the feature flag lasting_transfers
};

/// Of a look at a message that stays where it is. Reading: its bytes are on their way; ask again.
enum class Peeked : std::uint8_t { none, reading, shown };

struct GetResult {
  std::optional<Delivery> delivery;   ///< valid only during the call
  std::uint32_t remaining{0};         ///< ready messages left
  QueueError error{QueueError::none};
};

struct ConsumerInfo {
  ConsumerSpec spec;
  bool active{true};
  std::string activity_status;  ///< up, single_active, waiting
  std::uint32_t unacked{0};
};

/// Numbers of 64 bits, nothing else: sums are made over all of them.
struct QueueCounters {
  std::uint64_t publish{0}, deliver{0}, deliver_no_ack{0}, get{0}, get_no_ack{0}, get_empty{0}, redeliver{0}, ack{0};
  Deaths dropped;        ///< without a dead letter exchange
  Deaths dead_lettered;  ///< at most once
  Deaths kept;           ///< dead-lettered at least once, also those that no queue has taken yet
  std::uint64_t dead_letter_confirmed{0};  ///< of these, those that all their queues have

  QueueCounters& operator+=(const QueueCounters& more) {
    using All = std::array<std::uint64_t, sizeof(QueueCounters) / sizeof(std::uint64_t)>;
    auto all = std::bit_cast<All>(*this);
    const auto added = std::bit_cast<All>(more);
    for (std::size_t i = 0; i < all.size(); ++i) all[i] += added[i];
    return *this = std::bit_cast<QueueCounters>(all);
  }
  /// Messages that died and have left the queue.
  std::uint64_t died() const { return dropped.sum() + dead_lettered.sum() + dead_letter_confirmed; }
  bool operator==(const QueueCounters&) const = default;
};

/// The bytes that a queue takes on one node.
struct QueueSize {
  std::uint64_t stored{0};  ///< see QueueFigures::stored_bytes
  std::uint64_t memory{0};
};

/// What a queue holds. Adds up over queues.
struct QueueFigures {
  std::uint64_t ready{0}, unacked{0};
  std::uint64_t ready_bytes{0}, unacked_bytes{0};
  std::uint64_t persistent{0}, persistent_bytes{0};
  std::uint64_t ready_ram{0}, unacked_ram{0}, bytes_ram{0};
  std::uint64_t memory_bytes{0};        ///< index, buffers and bodies held
  std::uint64_t pinned_bytes{0};        ///< on disc only because clients have not acknowledged them
  std::uint64_t stored_bytes{0};        ///< of the batches that still have a message, with properties
  std::uint64_t consumers{0};

  bool operator==(const QueueFigures&) const = default;
};

struct QueueStats : QueueFigures {
  std::uint64_t head_arrived_ms{0};     ///< when the first ready message came; 0 = none, or it is not in memory
  std::optional<std::uint64_t> head_timestamp;  ///< timestamp property of the first ready message
  std::string exclusive_consumer_tag, single_active_tag;
  std::string state{"running"};
  Millis idle_since{0};
  QueueCounters counters;
  bool has_priorities{false};  ///< it may hold messages that were published with a priority
  // These are not sent through a pipe.
  std::uint64_t waiting_commits{0}, parcel_bytes{0};  ///< see OpenCommits
  std::uint64_t fingerprints{0};                      ///< in the deduplication window
  MessageAccount account;
  QueueProgress progress;
  StallEvidence stall;
  Millis given_up_ms{0};  ///< the wall time at which the delivery limit last dropped a message; 0 = never
};

/// The last consumer that a queue had, while it has none.
struct FormerConsumer {
  std::string tag, channel_name;
  bool cancelled{false};  ///< its client or the node cancelled it; else its channel has closed
  Millis left_ms{0};      ///< wall time
};

/// Ready messages and consumers, as queue.declare-ok tells them.
struct QueueDepth {
  std::uint64_t ready{0}, consumers{0};
  bool operator==(const QueueDepth&) const = default;
};

/// The answer of a queue: a value, or why there is none.
template <class T>
struct Asked {
  T value{};
  QueueError error{QueueError::none};
};

/// Asks a stream for its StreamFacts, as of all that its leader has accepted so far.
struct FactsQuery {
  std::optional<std::string> reference{};  ///< whose offset and sequence are wanted; "" stands for all
  bool sets_fence{false};
};
/// Is answered when a reader has been given all messages that its stream has now.
struct EndQuery {};
/// Tells a stream's leader about a reader that another copy serves. It has no answer.
struct PlaceReport {
  std::string report;            ///< an encoded LoanReport
  std::vector<Position> held{};  ///< the reader's deliveries, when its place is given back
};
/// A member of a group has stopped consuming. It has no answer.
struct StepDown {
  std::vector<std::uint64_t> notices;  ///< the numbers of its RoleNotices
};
/// Asks whether a queue's length limits admit these messages now. Errors: unsupported (the queue lacks the discs for a confirm).
struct RoomQuery {
  std::uint64_t count{0}, body_bytes{0};
};
/// Moves deliveries of a client that is leaving to the holder of its unfinished commit. It has no answer.
struct HandOver {
  HolderId heir{0};
  std::vector<Position> positions{};
};
/// Says that the broker, and not its client, ends the consumer of this holder. It has no answer, and needs the flag lasting_transfers.
struct CancelNotice {};
using LeaderRequest = std::variant<FactsQuery, EndQuery, PlaceReport, StepDown, RoomQuery, HandOver, CancelNotice>;

struct LeaderReply {
  QueueError error{QueueError::none};
  bool is_at_end{false};  ///< answers an EndQuery
  std::string facts{};    ///< answers a FactsQuery
  bool has_room{false};   ///< answers a RoomQuery
};
using OnReply = std::function<void(const LeaderReply&)>;

/// A queue as channels see it. Order: calls from one channel take effect in call order.
/// Answers: a queue that lives here gives them at once, inside the call, but what speaks of durability (purge,
/// ask_settled) when it is true; a remote one later, and with QueueError::home_down when its node is lost before it answered.
class QueueEndpoint {
 public:
  virtual ~QueueEndpoint() = default;

  virtual const metadata::QueueDef& def() const = 0;
  /// Adds records of a batch. The endpoint calls batch.expect() once now and batch.answered() once
  /// later, behind any reject().
  virtual void publish(PublishBatch& batch, std::span<const RecordRef> records) = 0;

  /// False while the queue's home node is down.
  virtual bool reachable() const { return true; }
  /// False while a publish would be refused for an outage, or would wait for its end.
  virtual bool takes_publishes() const { return reachable(); }

  /// Attaches a consumer; deliveries begin behind `done`, never inside this call.
  /// The sink lives until `done` gave an error, or the holder was unsubscribed or released.
  virtual void subscribe(ConsumerSpec spec, ConsumerSink& sink,
                         std::function<void(QueueError)> done) = 0;
  /// Detaches the consumer; what it holds stays held until settled or released. The sink gets
  /// nothing more once `done` has been called.
  virtual void unsubscribe(HolderId holder, std::function<void()> done) = 0;
  /// The sink can take again.
  virtual void resume(HolderId holder) = 0;
  /// One message for basic.get, to be settled under `holder`; `done` may be called at once.
  /// With `no_ack`, the caller acknowledges it on behalf of its client, and only the counters differ.
  virtual void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) = 0;
  /// A queue answers the last three kinds, and a stream the first five. release(holder) withdraws the request. `done` is empty if it has no answer.
  virtual void request(HolderId /*holder*/, const LeaderRequest&, const OnReply& done) {
    if (done) done({QueueError::unsupported});
  }
  /// Ends deliveries held by `holder`; unknown positions are ignored (idempotent).
  /// `headers` are encoded pairs that the messages keep, also as dead letters (node/message/added_headers.h). Only
  /// quorum queues take them.
  virtual void settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers = {}) = 0;
  /// The holder is gone (channel closed): unsubscribes it and requeues whatever it holds.
  virtual void release(HolderId holder) = 0;
  /// Says that the broker causes the release() that follows, so no message is to blame. It also covers the deliveries that are
  /// still on their way. Requires: the queue is no stream. One on another node needs the flag fair_delivery_limit.
  void note_interruption(HolderId holder) { settle(holder, {}, Settle::interrupted); }

  /// Removes the ready messages. The answer waits while a new leader withholds messages. Errors: expired.
  virtual void purge(const PendingRequest& request, std::function<void(Asked<std::uint64_t> removed)> done) = 0;
  /// Answers when all that was settled before this call is as durable as the queue's messages. False: that cannot be
  /// known, since the way to its leader has changed since the deliveries.
  virtual void ask_settled(std::function<void(Asked<bool>)> done) = 0;
  virtual void ask_depth(std::function<void(Asked<QueueDepth>)> done) = 0;
  virtual void ask_stats(std::function<void(Asked<QueueStats>)> done) = 0;
  virtual void ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) = 0;
  /// A declare of the existing queue: renews x-expires.
  virtual void touched() = 0;
  /// Holds deliveries back without losing the consumers; not kept across a restart.
  virtual void set_paused(bool paused) = 0;
};

// ---- surroundings -------------------------------------------------------------------------------

using LogIndex = std::uint64_t;

/// The log behind a durable queue: this node's store, or a Raft group.
/// Indexes are given in ascending order from 1; a queue hears about durability and reads through its own
/// methods (Queue::on_durable, Queue::on_read), never inside these calls.
class QueueLog {
 public:
  virtual ~QueueLog() = default;
  /// What is not durable yet may never have been: nobody may see it before.
  virtual bool replicated() const { return false; }
  /// Other members have what is appended. Without them a transient message need not be: it ends with this node, as
  /// clients expect it.
  virtual bool shared() const { return true; }
  /// No other node could publish a message again for want of an answer: with this one all clients go.
  virtual bool alone() const { return false; }
  /// May messages leave at this moment? A replicated log says no when another node may lead it by now; the queue is
  /// told by Queue::on_durable when it may go on.
  virtual bool surely_leads() { return true; }
  /// Whether the Raft group has another member, or is about to get one.
  virtual bool has_other_members() const { return false; }
  /// The last committed entry that every member has stored; nothing while the leadership is being passed on.
  virtual std::optional<LogIndex> releasable() const { return std::nullopt; }
  /// Whether this member is passing its leadership to another one.
  virtual bool is_handing_over() const { return false; }
  /// Appends one record: `head` then `tail` (kept alive by `keep`). Gives its index at once.
  virtual LogIndex append(std::string head, std::string_view tail, BlockRef keep) = 0;
  /// Like append, for records nobody waits for (removals): may be delayed until the next append.
  virtual LogIndex append_lazy(std::string head) = 0;
  /// False when these records have to be refused: the log has fewer discs than a confirm needs.
  virtual bool takes(const PublishBatch&, std::span<const RecordRef>) { return true; }
  /// These records of the batch end at `index`. Where they are wanted in more copies of the log than a commit needs, the batch
  /// gets one answer more, when they are there.
  virtual void answer_in_all_copies(LogIndex, PublishBatch&, std::span<const RecordRef>) {}
  /// Asks for a record; answered by Queue::on_read. Bounded by the queue's own read-ahead.
  virtual void read(LogIndex index) = 0;
  /// Writes checkpoint rows (key suffix -> value, nothing = erase) that cover the log up to
  /// `covers`; `live` = ascending indexes <= covers whose entries still hold messages.
  virtual void checkpoint(std::vector<std::pair<std::string, std::optional<std::string>>> rows,
                          LogIndex covers, std::vector<LogIndex> live) = 0;
};

/// A page of a node's scratch space: below 2^48, never 0.
using PageId = std::uint64_t;

/// Where messages that are not logged go when memory is short; forgotten with the process. Owner: the node.
/// Bounds: what is written and not yet answered stays in memory, so `has_room` ends it.
class QueuePages {
 public:
  virtual ~QueuePages() = default;
  /// Whether a write is wanted now: not while many are under way, or the disc is short.
  virtual bool has_room() const = 0;
  /// Writes `bytes` (kept alive by `keep`) for a queue; answered in order by Queue::on_page_written.
  virtual PageId write(metadata::QueueUid queue, std::string_view bytes, BlockRef keep) = 0;
  /// Asks for a page of `bytes`; answered by Queue::on_page_read. Requires: it was written.
  virtual void read(metadata::QueueUid queue, PageId page, std::size_t bytes) = 0;
  /// The page is not needed any more. Requires: its write was answered.
  virtual void release(PageId page, std::size_t bytes) = 0;
};

/// A fingerprint of a de-duplication header, good for as long as the node runs.
struct MessageKey {
  std::uint64_t high{0}, low{0};
  auto operator<=>(const MessageKey&) const = default;
};

/// The parts of a publish that a deduplication window compares.
struct PublishDigest {
  MessageKey content{};  ///< MessageKey() for a message without an id
  std::uint64_t id{0};   ///< a hash of the message id alone
  bool is_marked{false};   ///< it has the mark of a delivery
  bool has_stamps{false};  ///< `content` leaves out something that release 0.8.0 has compared
};

/// A queue needs these services of its node to store messages once (once/README.md).
class TransferHost {
 public:
  virtual ~TransferHost() = default;
  /// Whether the feature flag lasting_transfers is enabled.
  virtual bool has_lasting_transfers() const { return true; }
  /// The queue has messages for other queues, or settlements that may give it some.
  virtual void may_owe(metadata::QueueUid) {}
  /// Whether the next leader would store some of the queue's dead letters in flight a second time.
  virtual bool may_repeat_letters(metadata::QueueUid) const { return true; }
  /// Whether this node has current metadata without the queue. A declaration may still be on its way for the time of a lease.
  virtual bool is_deleted(metadata::QueueUid) const { return false; }
  /// Whether this node has applied a declaration that followed that of this queue.
  virtual bool knows_later_queue(metadata::QueueUid) const { return false; }
  /// The endpoint that takes the transfers for a queue on any node. For a deleted queue, that may be its successor, or one that is
  /// down. Null if there is none.
  virtual std::shared_ptr<QueueEndpoint> find_target(metadata::QueueUid) const { return nullptr; }
  virtual PublishDigest digest_of(const MessageView&, PublisherTraits) const { return {}; }
  /// Sends a parcel to the targets that lack it. Queue::on_dead_letter answers, and never inside this call. The host may
  /// publish to the calling queue. Returns false if the queue must try again in a later turn.
  virtual bool send_parcel(QueueEndpoint&, const Delivery& /*parcel*/, const ParcelAttempt&) { return false; }
  /// Returns the encoded StoredRoute of a due message by the present bindings, or no bytes if it goes to no queue.
  virtual std::string route_of_due(QueueEndpoint&, Position, const MessageView&) { return {}; }
  /// Counts the fingerprints of deduplication windows; null = they have no share of a budget. Outlives the queue.
  virtual MemoryAccount* fingerprints_account() { return nullptr; }
};

/// What a queue needs from the node it lives on. Owner: the queue's thread.
class QueueHost : public PeerView, public TransferHost {
 public:
  virtual Millis wall_ms() const = 0;
  virtual Millis steady_ms() const = 0;
  /// Each pump and each timer begins with a new slice. All other calls share one allowance. Outlives the queue.
  virtual TurnBudget& turn_budget() = 0;
  /// A queue calls this before it acts on its settings. If a changed policy has not reached the queue yet, the host calls
  /// its apply_settings().
  void update_settings(metadata::QueueUid uid) {
    if (policy_passes != 0) [[unlikely]]
      apply_changed_settings(uid);
  }
  virtual void apply_changed_settings(metadata::QueueUid) {}
  std::size_t policy_passes{0};  ///< that are under way; their queues may have outdated settings
  /// Calls Queue::pump() once, however often asked: at the end of this turn, or of a later one if the node is busy.
  virtual void want_pump(QueueEndpoint& queue) = 0;
  /// Calls Queue::on_timer() at or after `at` (steady); the latest call counts; 0 = never.
  virtual void want_timer(QueueEndpoint& queue, Millis at) = 0;
  /// Publishes a dead message to the queue's dead-letter exchange (routing, x-death, cycles are the
  /// host's business). Called before the message is removed, in the same loop turn.
  virtual void dead_letter(QueueEndpoint& queue, const Delivery& message, DeathReason reason) = 0;
  /// The same for a message that the queue can keep. True: a crash or an outage could lose the dead letter, so the queue keeps the
  /// message until Queue::on_dead_letter, which never comes inside this call.
  virtual bool dead_letter_awaited(QueueEndpoint& queue, const Delivery& message, DeathReason reason) = 0;
  /// The host may collect dead letters until this call, or until the end of the turn. It may publish to the calling queue.
  virtual void flush_dead_letters() = 0;
  /// False while too much is on its way to discs and other nodes: the queue keeps what is to die, and is pumped
  /// when it may go on.
  virtual bool takes_dead_letters(QueueEndpoint&) = 0;
  /// Whether the publishers of some queue are held back, so that a dead letter may have to wait.
  virtual bool holds_queues() const = 0;
  /// Whether the cluster has other nodes, so that the target of a dead letter can be down.
  virtual bool has_other_members() const { return false; }
  /// Whether the queue still keeps dead letters that have had to wait for a hold, which may have ended.
  virtual bool keeps_held_letters(metadata::QueueUid) const { return false; }
  /// The node is about to hand the queue over or to stop: messages that the queue keeps for others stay. A pump comes when that ends.
  virtual bool holds_back(QueueEndpoint&) = 0;
  /// The node may lack bindings or policies that apply to a message which leaves the queue for `exchange`, so the message
  /// stays. `exchange` is null if the message would be dropped. A pump comes when that ends.
  virtual bool awaits_metadata(QueueEndpoint&, const std::string* exchange) = 0;
  /// The same as dead_letter for a queue that keeps the message until all that it was routed to have it: answered,
  /// never inside this call, by Queue::on_dead_letter.
  virtual void dead_letter_kept(QueueEndpoint&, const Delivery&, DeathReason) = 0;
  /// The wall time at which a delayed message is to leave a queue that delays (QueueSettings). It goes as a dead letter
  /// that is kept: through the exchange that held it back.
  virtual Millis due_ms(const QueueEndpoint&, const MessageView&) const = 0;
  /// What makes a message equal to another for queues that deduplicate; MessageKey() = nothing.
  virtual MessageKey key_of(const QueueEndpoint&, const MessageView&) const = 0;
  /// Whether the feature flag fair_delivery_limit is enabled.
  virtual bool has_fair_delivery_limit() const { return true; }
  /// The delivery limit has dropped a message, because the queue has no dead letter exchange.
  virtual void note_given_up(const metadata::QueueDef&) {}
  /// QueueStats may have changed. Told once; then not before Queue::looked_at().
  virtual void figures_changed(metadata::QueueUid) = 0;
  /// The queue's life is over: last consumer of an auto-delete queue went, or x-expires passed.
  virtual void want_delete(QueueEndpoint& queue, std::string_view reason) = 0;
  /// Whether the queue must refuse these records: they come from a client of a cluster that serves none, or the queue may be deleted.
  virtual bool refuses_client(const metadata::QueueDef&, const PublishBatch&, std::span<const RecordRef>) const = 0;
  /// The member whose client the holder is; nothing if its session has ended. Holder 0 belongs to this node.
  virtual std::optional<std::uint64_t> member_of(HolderId holder) const = 0;
  /// How long the consumers of a silent node keep their rights, unless a policy says otherwise.
  virtual Millis default_grace_ms() const = 0;
  /// Counts the look-ahead of message groups; null = it has no share of a budget. Outlives the queue.
  virtual MemoryAccount* message_groups_account() = 0;
  /// The same for the index of delayed messages.
  virtual MemoryAccount* delayed_messages_account() = 0;
  /// Calls `step` until it returns false, once in each turn. It may outlive the queue.
  virtual void free_in_steps(const std::function<bool()>& step) = 0;
  /// Calls `task` in a later turn.
  virtual void post(const std::function<void()>& /*task*/) {}
  /// A fault has stopped the queue (faults/README.md). The host calls ServedQueue::on_deposed in a later turn.
  virtual void on_fault(metadata::QueueUid, const std::string& /*cause*/) {}
  /// Where unlogged bodies may go; null = they stay in memory. Outlives the queue.
  virtual QueuePages* pages() = 0;
};

}  // namespace warren::broker
