#pragma once
// The bytes of a queue's log records and checkpoint rows, version 1. Described in formats.md.
// Numbers are LEB128 varints. Decoders take bytes from disc or peers: they validate, never assert.

#include "base/bytes.h"
#include "base/result.h"
#include "node/queues/queue/accounting/queue_report.h"
#include "node/queues/queue/delivery/delivery_marks.h"
#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/publishing/publish_terms.h"
#include "node/queues/queue/returns/shared_route.h"
#include "node/queues/queue/run_table.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::broker::codec {

inline constexpr std::uint8_t kVersion = 1;

enum class Kind : std::uint8_t {
  enqueue = 1,
  remove = 2,
  returned = 3,
  watermark = 4,
  settings = 5,  ///< reserved
  sequenced = 6,  ///< as enqueue, and who published it: queues with several copies
  piece = 7,       ///< of a record in several entries (large_records.h); no ledger sees these two
  last_piece = 8,
  chunk = 9,       ///< these two only in streams (node/queues/stream)
  cut = 10,
  loaded = 11,  ///< as sequenced, and the messages' failed deliveries
  marks = 12,   ///< replaces the DeliveryMarks
  backlog = 13,  ///< messages that the leader has held without a record
  forget = 14,   ///< the oldest fingerprints leave
  receipt = 15,  ///< a receipt without messages, from a restore
};

/// Why messages left; kept for people who read logs, no behaviour depends on it.
/// What a row may say of a run's size; runs themselves saturate earlier.
inline constexpr std::uint64_t kMaxRecordBytes = (1u << 28) - 1;

enum class Gone : std::uint8_t { settled = 0, purged = 1 };

/// Lets a later leader answer a repeated purge. It is logged only if it has an id.
struct PurgeReceipt {
  Origin id{};
  std::uint64_t removed{0};
};
struct Remove {
  Gone why{Gone::settled};
  std::uint64_t body_bytes{0};  ///< of all the messages named
  std::vector<Range> ranges;    ///< ascending
  PurgeReceipt receipt{};
};
/// Bounds the memory of a queue's added headers.
inline constexpr std::size_t kReturnedWithHeadersMax = 10'000;
/// What is known of a message that came back.
struct Returns {
  std::uint32_t count{0};  ///< failed deliveries so far
  Millis until{0};         ///< wall time before which it is not delivered again; 0 = it may be at once
  std::string headers{};   ///< encoded pairs that consumers have added
  Position before{0};      ///< if it went to the back, the position of the next new message
  /// Of a message whose transfer is decided. The number is kept as its distance
  /// from the position, so that neighbours are equal.
  std::uint64_t tenure{0}, number_offset{0};
  std::uint32_t blame{0};  ///< an encoded Blame, or 0; needs the feature flag fair_delivery_limit
  SharedRoute route{};     ///< the queues that it waits for; needs the feature flag lasting_transfers
  bool operator==(const Returns&) const = default;

  TransferId transfer_at(Position p) const { return tenure == 0 ? TransferId{} : TransferId{tenure, p + number_offset}; }
  void set_transfer(Position p, TransferId id) {
    tenure = id.tenure;
    number_offset = id.number - p;
  }
  /// Whether the log has decided the message's fate, so that no client can claim it.
  bool is_decided() const { return tenure != 0 || is_committed(); }

  /// Takes the earlier headers if there are no new ones, or if `returned` messages are too many for a further one with headers.
  void keep_headers_of(const Returns& earlier, std::size_t returned) {
    if (headers.empty() || (earlier.headers.empty() && returned >= kReturnedWithHeadersMax)) headers = earlier.headers;
  }

  /// A message that is never delivered again: it is kept as a dead letter. In the place of the time stand a bit that no
  /// time has, whether it exceeded the delivery limit (else it was rejected), and the size of its body.
  static Returns of_dead(std::uint32_t count, bool beyond_limit, std::uint32_t body_bytes) {
    return {count, kDead | (beyond_limit ? kBeyondLimit : 0) | body_bytes};
  }
  static Returns of_death(std::uint32_t count, DeathReason reason, std::uint32_t body_bytes) {
    Returns mark = of_dead(count, reason == DeathReason::delivery_limit, body_bytes);
    mark.until |= reason == DeathReason::expired ? kExpired : reason == DeathReason::maxlen ? kDropped : 0;
    return mark;
  }
  DeathReason death_reason() const {
    if ((until & (kExpired | kDropped)) != 0) return (until & kExpired) != 0 ? DeathReason::expired : DeathReason::maxlen;
    return beyond_limit() ? DeathReason::delivery_limit : DeathReason::rejected;
  }
  /// A delivery that the parcel at the position `before` settles. `how` is a Settle.
  static Returns of_commit(Returns earlier, std::uint8_t how, std::uint32_t body_bytes, Position parcel) {
    return {earlier.count, kDead | kCommitted | Millis{how} << kSettlementShift | body_bytes, std::move(earlier.headers), parcel};
  }
  bool is_committed() const { return dead() && (until & kCommitted) != 0; }
  std::uint8_t committed_settlement() const { return static_cast<std::uint8_t>(until >> kSettlementShift & 7); }
  /// A parcel has the id of its commit in the place of the headers.
  static Returns of_parcel(std::uint64_t commit, std::uint32_t body_bytes, bool decides);
  bool is_parcel() const { return dead() && (until & kParcel) != 0; }
  bool decides_commit() const { return (until & kDecides) != 0; }
  std::uint64_t commit_id() const;
  bool dead() const { return (until & kDead) != 0; }
  bool beyond_limit() const { return (until & kBeyondLimit) != 0; }
  std::uint32_t dead_bytes() const { return static_cast<std::uint32_t>(until); }
  static constexpr Millis kDead = Millis{1} << 43, kBeyondLimit = Millis{1} << 32;
  static constexpr Millis kExpired = Millis{1} << 33, kDropped = Millis{1} << 34, kCommitted = Millis{1} << 35;
  static constexpr Millis kParcel = Millis{1} << 39, kDecides = Millis{1} << 40;
  static constexpr unsigned kSettlementShift = 36;
};
/// Neighbours with equal returns. The log lists each of them.
struct ReturnedRun {
  Position first{0};
  Returns returns{};
  std::uint64_t count{1};
  Position end() const { return first + count; }
  Range range() const { return {first, end()}; }
  bool operator==(const ReturnedRun&) const = default;
};
/// Ascending. In a record, a run may begin with the last message of the one before, and then
/// overrides it.
using ReturnedMessages = std::vector<ReturnedRun>;
/// The transfers that the messages of a record complete.
struct TransferReceipt {
  metadata::QueueUid source{0};
  std::uint64_t tenure{0};
  std::uint64_t oldest_tenure{0};
  std::vector<NumberRange> numbers{};           ///< these, and those that the source has finished
  std::vector<metadata::QueueUid> forgotten{};  ///< deleted sources
  bool is_of_commit{false};
  bool keeps_all_ranges{false};  ///< needs the feature flag lasting_transfers
};
/// These two leave out the receipt's flags.
void put_receipt(std::string& out, const TransferReceipt& receipt);
TransferReceipt take_receipt(ByteReader& in);

/// Of a publish in a deduplication window.
struct Fingerprint {
  std::uint64_t high{0};
  std::uint32_t low{0};
  /// A hash of the message id. Unless it is 2 modulo 4, the cluster lacked the feature flag
  /// lasting_transfers, so that the message may have been delivered without a mark.
  std::uint32_t id{0};
  Millis at{0};  ///< wall time
};
void put_fingerprints(std::string& out, std::span<const Fingerprint> fingerprints);
std::vector<Fingerprint> take_fingerprints(ByteReader& in);

/// The annex holds the facts that must be logged in the same record as some messages.
struct RecordAnnex {
  std::optional<TransferReceipt> receipt{};
  ReturnedMessages marks{};  ///< of the record's parcel, and of the deliveries that it settles
  std::vector<Fingerprint> fingerprints{};

  bool empty() const { return !receipt && marks.empty() && fingerprints.empty(); }
};

/// Whether the MessageSource of a record's messages goes into the window of Transfers. A receipt
/// makes that unnecessary, except for the count of the dead letters that a commit has sent back.
inline bool lists_sources(const RecordAnnex* annex) { return annex == nullptr || !annex->receipt || annex->receipt->is_of_commit; }

/// Messages [first, first + count); their records follow the head back to back.
struct Enqueue {
  Position first{0};
  std::uint32_t count{0};
  Position watermark{0};  ///< everything below may have been delivered
  Origin origin;              ///< of a sequenced one
  std::uint64_t refused{0};   ///< the highest number of that node that was refused
  std::size_t head_bytes{0};
  ReturnedMessages counts{};  ///< of a loaded one, or of a backlog
  bool ranked{false};         ///< the ledger keeps ranked_priority() of its messages
  std::vector<Range> live{};  ///< only of a backlog: the messages that are still in the queue, ascending
  std::string producers{};    ///< only of a backlog: empty, or Producers::encode()
  std::string keys{};         ///< as RunExtra::keys
  std::shared_ptr<const RecordAnnex> annex{};  ///< null if the record has none
};
struct Returned {
  ReturnedMessages counts;
};

/// Only the origin of a load (Producers::of_load) may have `counts`.
std::string encode_enqueue(Position first, std::uint32_t count, Position watermark, const Origin& origin = {},
                           std::uint64_t refused = 0, const ReturnedMessages& counts = {}, bool ranked = false,
                           std::string_view keys = {});
/// Appends an annex to the head of a record with messages.
void add_annex(std::string& record_head, const RecordAnnex& annex);
/// Ignores the origin. Requires: `backlog.live` is not empty.
std::string encode_backlog(const Enqueue& backlog);
std::string encode_remove(Gone why, std::uint64_t body_bytes, const std::vector<Range>& ranges,
                          const PurgeReceipt& receipt = {});
std::string encode_returned(const ReturnedMessages& counts);
std::string encode_watermark(Position watermark);
std::string encode_forget(std::uint64_t fingerprints);
/// Needs the feature flag lasting_transfers. A stream's record has another `kind`.
std::string encode_receipt(const TransferReceipt& receipt, Kind kind = Kind::receipt);
std::string encode_marks(const DeliveryMarks& marks);

inline bool has_messages(Kind kind) {
  return kind == Kind::enqueue || kind == Kind::sequenced || kind == Kind::loaded || kind == Kind::backlog;
}
/// The kind of a record. Errors: corruption, unsupported (a version or kind of the future).
Result<Kind> kind_of(std::string_view record);
/// Each requires the kind it is named after, the first any kind with messages. Errors: corruption.
Result<Enqueue> decode_enqueue(std::string_view record);
Result<Remove> decode_remove(std::string_view record);
Result<Returned> decode_returned(std::string_view record);
Result<Position> decode_watermark(std::string_view record);
Result<std::uint64_t> decode_forget(std::string_view record);
Result<TransferReceipt> decode_receipt(std::string_view record);
Result<DeliveryMarks> decode_marks(std::string_view record);

// ---- checkpoint rows --------------------------------------------------------------------------

inline constexpr unsigned kChunkBits = 8;  ///< log entries per chunk row: 256

/// The row that every checkpoint writes.
struct HeadRow {
  LogIndex covers{0};
  Position next{1};
  DeliveryMarks marks{};
  std::uint64_t live{0};
  std::uint64_t live_bytes{0};
  bool any_expiration{false};
};
/// One log entry that still holds messages.
struct EntryRow {
  LogIndex index{0};
  Position first{0};
  std::uint32_t count{0};
  std::uint32_t bytes{0};
  std::vector<Range> live;  ///< empty = all of them
  std::vector<std::uint8_t> levels;
  std::vector<TransientRecord> transients;
  ReturnedMessages counts;
  std::string keys{};
};

inline std::string head_key() { return "h"; }
inline std::string producers_key() { return "p"; }
inline std::string transfers_key() { return "t"; }
inline std::string receipts_key() { return "r"; }
std::string chunk_key(std::uint64_t chunk);
std::string encode_head_row(const HeadRow& row);
Result<HeadRow> decode_head_row(std::string_view value);
/// Entries ascend by index.
std::string encode_chunk_row(const std::vector<EntryRow>& entries);
Result<std::vector<EntryRow>> decode_chunk_row(std::string_view value);

}  // namespace warren::broker::codec
