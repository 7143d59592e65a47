#pragma once
// Consecutive dead letters of one queue, or one of its parcels. Each target gets them as one batch.
// Owned by TransferSender.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "node/queues/queue/once/outbox.h"
#include "node/queues/queue/once/parcel.h"
#include "node/queues/queues_owner.h"

namespace warren::broker {

/// The line in which a delayed message waits for the queue. See TargetLines.
std::uint64_t line_of(const metadata::QueueDef& target, const Departure& way);
std::uint64_t line_of(const metadata::QueueDef& target, const MessageView& message);
/// Whether the message goes to some queue, and its body has still to be copied.
bool lacks_body(const Departure& way);

class LetterRun {
 public:
  struct Letter {
    Position position{0};
    bool has_failed{false};  ///< it must be sent again
  };
  /// The letters for one target. A record's number is an index into letters(), or into the parcel.
  struct Part {
    std::shared_ptr<QueueEndpoint> target;  ///< null once the part is published
    std::vector<RecordRef> records;
    PublishBatchRef batch;
    std::uint64_t line{0};  ///< see line_of()
    bool is_durable{false};
  };
  using Settled = std::function<void(metadata::QueueUid target, std::size_t letters)>;

  LetterRun(metadata::QueueUid source, LetterStrategy strategy, RestoreMark mark = 0)
      : source_(source), strategy_(strategy), restore_mark_(mark) {}

  metadata::QueueUid source() const { return source_; }
  LetterStrategy strategy() const { return strategy_; }
  /// That of all its letters.
  RestoreMark restore_mark() const { return restore_mark_; }
  const std::vector<Letter>& letters() const { return letters_; }
  const std::map<metadata::QueueUid, Part>& parts() const { return parts_; }

  /// Whether its targets recognise these letters if the next leader sends them again.
  bool is_recognised(bool streams_keep_receipts) const {
    return terms_ != nullptr && !has_unlogged_ && (streams_keep_receipts || !has_stream_);
  }

  /// `ticket` is null for a letter without a number.
  bool has_room_for(const Departure& way, const TransferTicket* ticket) const;
  void add(Letter letter, const Departure& way, const TransferTicket* ticket);
  /// The run's only letter lacks its large body, which is `body` in the block `original`.
  void copy_later(BlockRef original, std::string_view body);
  bool is_copying() const { return !uncopied_.empty(); }
  /// Copies the next piece of that body, and returns its size.
  std::size_t copy_some();
  /// Requires: the run is empty, and `host` finds all targets of the parcel.
  void add_parcel(Position position, OpenParcel parcel, std::optional<Transfer> transfer,
                  const TransferHost& host);
  /// 0 if the letters have no numbers.
  std::uint64_t tenure() const { return terms_ && terms_->transfer ? terms_->transfer->tenure : 0; }
  /// Makes a target take the letters even if it may have forgotten their tenure.
  void vouch_for_tenure() { terms_->transfer->oldest_tenure = 0; }
  /// Ends the collection. `settled` is called once for each target, possibly after the run's end.
  void seal(const Settled& settled);
  /// The part that publish_next() sends; null after the last one. Requires: seal().
  Part* next_part() { return next_ == parts_.end() ? nullptr : &next_->second; }
  /// The queue of that part, which a successor may have replaced. Requires: there is a next part.
  metadata::QueueUid next_target() const { return next_->first; }
  /// A part without a target is only answered. Requires: there is a next part.
  void publish_next();
  /// Call once for each target, and once after seal(). The last call returns true.
  bool end_wait() { return ended_waits_++ == parts_.size(); }
  /// Marks the letters that the target has refused as failed, and takes them out of its part.
  void fail_refused(metadata::QueueUid target);
  void fail_parcel() { letters_.front().has_failed = true; }

 private:
  void add_number(const TransferTicket& ticket);
  BlockRef take_block();

  metadata::QueueUid source_;
  LetterStrategy strategy_;
  RestoreMark restore_mark_;
  bool has_stream_{false}, has_unlogged_{false};
  std::shared_ptr<PublishTerms> terms_;  ///< null unless the letters have numbers
  std::vector<Letter> letters_;
  std::vector<BlockRef> records_;
  BlockRef original_;          ///< keeps `uncopied_` alive
  std::string_view uncopied_;  ///< the rest of a large body
  char* copy_to_{nullptr};     ///< its place in the letter's block
  std::size_t bytes_{0};
  std::uint32_t record_count_{0};
  PublisherTraits traits_;
  std::map<metadata::QueueUid, Part> parts_;
  std::map<metadata::QueueUid, Part>::iterator next_;
  std::size_t ended_waits_{0};
};

}  // namespace warren::broker
