#pragma once
// The publishers of a connection: their messages, and the confirms and errors for them.

#include <bitset>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/clients/confirms.h"
#include "node/protocols/stream/access/joined_frames.h"
#include "node/protocols/stream/context.h"

namespace warren::stream_protocol {

/// Owner: the session. Invariants: a publisher's frames are answered in their order, and a message
/// of a publisher with a reference never gets an error.
class Publishers {
 public:
  Publishers(Context& context, std::size_t frame_max) : context_(context), joined_(frame_max) {}
  ~Publishers();
  Publishers(const Publishers&) = delete;
  Publishers& operator=(const Publishers&) = delete;

  /// These two handle and end the context's current command.
  void declare();
  void remove();
  /// `arrived_ms` is the earliest steady time at which the frame may have reached this node.
  /// Requires: `frame` stays valid until store_joined(), which comes before any other command.
  /// Errors: invalid_argument, if the frame is malformed.
  Result<void> publish(std::string_view frame, Millis arrived_ms);
  /// Hands the messages that publish() has taken to their streams.
  void store_joined();
  /// The uid of a publisher's stream; 0 if there is no such publisher.
  metadata::QueueUid stream_of(std::uint8_t publisher) const;
  /// Sends the confirms and errors that are ready.
  void write_answers();
  /// Sends held messages again. Call when resend_is_due(), and periodically for later attempts.
  void resend_held();
  bool resend_is_due() const { return resend_is_due_; }
  /// Whether the connection must not be read, because too much is unanswered or it is to be closed.
  bool full() const {
    return unanswered_ >= kUnansweredMax || held_bytes_ >= kHeldBytesMax || !close_reason_.empty();
  }
  /// Whether a named publisher's message cannot be stored, and no answer is worth waiting for.
  bool must_close() const { return is_fenced_ || (!close_reason_.empty() && unanswered_ == 0); }
  const std::string& close_reason() const { return close_reason_; }

  /// Whether a publisher has turned out to be unusable since the last call of drop().
  bool lost_some() const { return lost_some_; }
  void find_lost(bool check_permissions, StreamNames& lost) const;
  void drop(const StreamNames& lost);
  FieldArray describe() const;

 private:
  static constexpr std::size_t kUnansweredMax = 100'000;
  static constexpr std::size_t kHeldBytesMax = 4 << 20;

  struct SentFrame {
    enum class State : std::uint8_t { waiting, stored, refused };
    std::uint32_t messages{0};
    State state{State::waiting};
    Millis begun_ms{0};
  };
  struct Publisher {
    std::uint32_t serial{0};  ///< its low byte is the id; the rest tells it from earlier holders
    StreamHandle* handle{nullptr};
    std::string reference;
    std::shared_ptr<void> deletion_watch;
    std::deque<SentFrame> frames{};
    std::deque<std::uint64_t> ids{};  ///< of the messages of `frames`
    std::uint32_t first_frame{0};     ///< the number of the oldest of `frames`
    std::int64_t published{0}, confirmed{0}, errored{0};
  };

  void add(const Stream& stream);
  void refuse(std::uint8_t publisher, Code code, const std::vector<std::uint64_t>& ids);
  void close_unanswered(std::string reason);
  void join(const Publisher& publisher, Millis arrived_ms);
  void store(Publisher& publisher, const JoinedFrames::Run& run);
  void answered(std::uint32_t serial, std::uint32_t frame, bool stored);
  void write_answers(Publisher& publisher);
  void forget(const Publisher& publisher);

  Context& context_;
  broker::Confirms confirms_{context_.caller};
  std::map<std::uint8_t, Publisher> publishers_;
  std::uint32_t declared_{0};
  std::bitset<256> named_ids_;  // Declared with a reference, and not deleted by the client.
  std::size_t unanswered_{0}, held_bytes_{0};
  JoinedFrames joined_;
  std::string close_reason_;
  bool any_ready_{false}, lost_some_{false}, is_fenced_{false}, resend_is_due_{false};
  stream_wire::Publish frame_;  // These two are kept for their memory.
  std::vector<PublishedEntry> entries_;
};

}  // namespace warren::stream_protocol
