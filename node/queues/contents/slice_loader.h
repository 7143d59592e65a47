#pragma once
// Loads one slice into a queue or a stream on the node that leads it, in short steps. The queue's
// log records how far each source has been loaded, in the same entry as the messages.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "node/message/contents_slice.h"
#include "node/queues/contents/contents_source.h"
#include "node/queues/contents/copied_routes.h"
#include "node/queues/queue/served_queue.h"

namespace warren::broker {

struct LoadRequest {
  std::uint64_t source{0};  ///< names what is loaded; not 0
  /// The queue follows its source: messages keep their positions, and leave when they left there.
  bool mirror{false};
  /// Nothing: the load only asks how far the source has been loaded. The bytes that the slice
  /// points to outlive the loader.
  std::optional<ContentsSlice> slice;
  /// The load fails before it takes the queue beyond a limit that removes the oldest messages.
  bool protects{false};
  /// LoadOutcome::published at a time when the queue had no messages but those of the source. Until
  /// a client publishes again, the limit removes only those, so the load may exceed it.
  std::optional<std::uint64_t> unused_at{};
  bool allows_transient{false};  ///< the queue need not be durable
  QueueByTarget find_target{};   ///< if set, the routes of the slice are stored
  /// A queue gives its new messages this mark, and then needs no `unused_at` to recognise them.
  RestoreMark restore_mark{0};
  Position leaving_below{0};  ///< see LoadOutcome::leaving
};

struct LoadOutcome {
  Position next{1};  ///< the position in the source from which the next slice has to begin
  bool gap{false};   ///< the slice begins after `next`, and was not loaded
  std::uint64_t added{0}, removed{0};
  std::uint64_t messages{0};   ///< in the queue
  std::uint64_t published{0};  ///< by clients, since this leader took the queue over
  Position end{1};             ///< of the queue or the stream
  /// An estimate of the messages below LoadRequest::leaving_below that are due to go to other
  /// queues, and have not arrived. It is 0 only if there are none.
  std::uint64_t leaving{0};
};

/// Walks over the messages of a slice.
class SliceWalk {
 public:
  explicit SliceWalk(const ContentsSlice& slice);

  bool at_end() const { return stretch_ == slice_.stretches.size(); }
  /// These three require: !at_end().
  const ContentsSlice::Stretch& stretch() const { return slice_.stretches[stretch_]; }
  Position position() const { return position_; }
  MessageView message() const { return MessageView(slice_.records.data() + offset_); }
  void advance();
  /// Advances to the first message at or after `p`.
  void skip_below(Position p);

 private:
  const ContentsSlice& slice_;
  std::size_t stretch_{0};
  Position position_{0};
  std::size_t offset_{0};
};

/// The steps that queues and streams have in common. Owner: the queue's thread.
/// Repeat: a message is added once, however often and on whichever leader its slice is loaded.
class SliceLoader {
 public:
  /// The queue has to exist during each step until appended().
  /// Errors: invalid_argument (a stream's slice for a queue, or the reverse).
  static Result<std::unique_ptr<SliceLoader>> make(ServedQueue& queue, LoadRequest request);
  virtual ~SliceLoader() = default;
  SliceLoader(const SliceLoader&) = delete;
  SliceLoader& operator=(const SliceLoader&) = delete;

  /// `own` shows the queue's own committed messages; only a mirror needs it. Without `may_add`, a
  /// mirror still removes messages. `done` means as durable as a confirmed publish.
  /// Errors: unavailable (the load may be repeated), conflict (the mirror cannot follow this source
  /// any more, or live messages would be removed), exhausted (no `may_add`), unsupported,
  /// corruption, io.
  Result<ContentsStep> step(ContentsSource* own, bool may_add = true);
  /// True when all records are in the log, so that the queue's next slice may begin.
  bool appended() const { return phase_ == Phase::confirm; }
  const LoadOutcome& outcome() const { return outcome_; }

 protected:
  /// A log record holds at most this many bytes of messages, or one message.
  static constexpr std::size_t kRecordBytes = 256 << 10;

  explicit SliceLoader(LoadRequest request) : request_(std::move(request)) {}

  /// `waits` while a new leader takes the queue over. Errors: unavailable.
  virtual Result<ContentsStep> check_queue() = 0;
  /// The position in the source up to which the leader has loaded it.
  virtual Position loaded() = 0;
  /// Checks that the queue holds nothing but what it has copied from the source.
  virtual Result<void> check_mirror() = 0;
  /// Removes a bounded part of what the source no longer has.
  virtual Result<ContentsStep> follow_removals(ContentsSource& own) = 0;
  /// Appends one log record with messages from `walk`, and advances it. Returns their bytes.
  virtual Result<std::size_t> add_record(SliceWalk& walk) = 0;
  /// Appends a receipt to the log, unless the cluster lacks the feature flag for that.
  virtual void add_receipt(const codec::TransferReceipt& receipt) = 0;
  /// Null for a transient queue.
  virtual QueueLog* log() = 0;
  /// Answers the batch when the whole log is durable. Returns the number of messages in the queue.
  virtual std::uint64_t confirm(PublishBatch& batch, std::span<const RecordRef> records) = 0;

  /// The error for a mirror whose queue has to be copied anew.
  static Error diverged(std::string_view why);
  /// Whether the queue may hold messages that the load must not push out.
  bool protects_messages(std::uint64_t published) const;
  static Error would_remove_messages();
  const ContentsSlice& slice() const { return *request_.slice; }

  const LoadRequest request_;
  LoadOutcome outcome_;

 private:
  enum class Phase : std::uint8_t { check, remove, add, confirm };

  Result<ContentsStep> check(ContentsSource* own);
  Result<ContentsStep> check_history(ContentsSource& own);
  Result<ContentsStep> add(bool may_add);
  ContentsStep await_log();

  Phase phase_{Phase::check};
  std::optional<SliceWalk> walk_;
  PublishBatchRef receipt_;  ///< stands for the load wherever a publish waits for discs
};

}  // namespace warren::broker
