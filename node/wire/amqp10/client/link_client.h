#pragma once
// The client's side of an AMQP 1.0 connection with one session and one link. Pure.
// Source: OASIS AMQP 1.0, parts 2 and 5.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "node/wire/amqp10/types/value.h"
#include "node/wire/amqp10/types/writer.h"

namespace warren::amqp10 {

/// Messages are numbered from 1 in the order in which they are sent or received.
/// Owner: one thread.
class LinkClient {
 public:
  struct Options {
    std::string mechanism{"PLAIN"};  ///< or ANONYMOUS or EXTERNAL; empty for no SASL
    std::string user, password;
    std::string hostname, container;
    std::string address;
    bool sends{false};         ///< the role of this end
    bool settled{false};       ///< messages are sent without waiting for an outcome
    std::uint32_t idle_ms{0};  ///< the longest silence of the broker; 0 = any
    Millis answer_ms{70'000};
  };

  /// A callback may call the client, but must not destroy it.
  class Handler {
   public:
    virtual ~Handler() = default;
    /// The session has begun, and attach() may be called.
    virtual void on_session() = 0;
    virtual void on_attached() = 0;
    /// `message` holds all sections, and is valid during the call.
    virtual void on_message(std::uint64_t number, std::string_view message) = 0;
    virtual void on_outcome(std::uint64_t number, bool accepted) = 0;
    /// The final callback. `why` is empty after a completed close().
    virtual void on_end(const std::string& why) = 0;
  };

  /// The client appends the bytes for the broker to `out`.
  LinkClient(Handler& handler, Options options, std::string& out, Millis now);

  void on_bytes(std::string_view bytes, Millis now);
  /// Handles idle time-outs. `reading` says whether the caller reads from the broker.
  void on_tick(Millis now, bool reading);

  void attach();
  /// Sends the messages that wait, and then ends the session and the connection.
  void close();
  /// Stops all further callbacks.
  void abandon() { state_ = State::over; }
  bool attached() const { return state_ == State::attached; }

  // ---- sending
  /// The message waits if the broker has given no credit for it.
  void send(std::string_view message);
  /// The number of messages that the link's credit allows now.
  std::uint32_t credit() const { return waiting_.empty() ? credit_ : 0; }
  /// The bytes of the messages that wait.
  std::size_t backlog() const { return backlog_; }
  std::uint64_t transferred() const { return deliveries_; }
  /// The size of the largest message that the broker takes on this link; 0 if it names no limit.
  std::uint64_t message_max() const { return broker_message_max_; }

  // ---- receiving
  /// Lets the broker send until `window` messages are unsettled. 0 stops the renewal of credit.
  void set_prefetch(std::uint32_t window);
  /// Accepts all messages up to this one, except those that were released.
  void accept_up_to(std::uint64_t number);
  void release(std::uint64_t number);

 private:
  enum class State : std::uint8_t {
    sasl,
    opening,
    beginning,
    begun,
    attaching,
    attached,
    flushing,
    ending,
    closing,
    over
  };
  /// The descriptors of performatives and of their fields.
  enum Code : std::uint8_t {
    kOpenCode = 0x10,
    kBeginCode,
    kAttachCode,
    kFlowCode,
    kTransferCode,
    kDispositionCode,
    kDetachCode,
    kEndCode,
    kCloseCode,
    kReceivedCode = 0x23,
    kAcceptedCode,
    kRejectedCode,
    kReleasedCode,
    kSourceCode = 0x28,
    kTargetCode,
    kMechanismsCode = 0x40,
    kSaslInitCode,
    kSaslOutcomeCode = 0x44
  };
  struct Timers {
    Millis now, received_at, sent_at, asked_at;
    bool asked{true};  ///< an answer of the broker is due
    std::uint32_t broker_idle_ms{0};
  };
  static constexpr std::uint32_t kOwnFrameMax = 131'072, kOwnWindow = 0x7FFF'FFFF;
  static constexpr std::size_t kFrameFront = 8, kMessageMax = std::size_t{512} << 20;

  /// Writes a frame whose fields `fill` gives to a Writer.
  template <class Fill>
  void frame(Code code, const Fill& fill, std::string_view payload = {}) {
    const std::size_t at = begin_frame(code);
    Writer fields(out_);
    const auto list = fields.described(std::uint64_t{code}).begin_list();
    fill(fields);
    fields.end_fields(list);
    end_frame(at, payload);
  }
  std::size_t begin_frame(Code code);
  void end_frame(std::size_t at, std::string_view payload);
  std::size_t take_frame(std::string_view bytes);
  void on_performative(std::uint64_t code, Reader fields, std::string_view payload);
  void on_mechanisms(Reader fields);
  void on_sasl_outcome(Reader fields);
  void send_header();
  void on_open(Reader fields);
  void on_begin(Reader fields);
  void on_attach(Reader fields);
  void on_ended(std::uint64_t code, Reader fields);
  void on_rejected(const Value& error);
  void await(State state);
  void fail(const std::string& why);

  void on_flow(Reader fields);
  void on_transfer(Reader fields, std::string_view payload);
  void on_disposition(Reader fields);
  void send_flow(bool drain = false);
  void send_waiting();
  /// Writes one transfer, and returns how many bytes of `rest` it holds.
  std::size_t send_part(std::string_view rest, bool first);
  void dispose(std::uint64_t first, std::uint64_t last, Code outcome);
  void renew_credit();

  Handler& handler_;
  const Options options_;
  std::string& out_;
  State state_;
  std::string kept_;  ///< an incomplete frame
  bool header_due_{true};
  Timers timers_;
  std::uint32_t frame_max_{512};

  // These are serial numbers of the protocol, which wrap.
  std::uint32_t next_outgoing_{0}, next_incoming_{0}, delivery_count_{0}, first_delivery_id_{0};
  std::uint32_t broker_window_{0}, credit_{0};
  std::uint64_t deliveries_{0}, broker_message_max_{0};

  std::deque<std::string> waiting_;
  std::size_t backlog_{0}, front_sent_{0};
  std::deque<bool> unanswered_;  ///< for the last messages that were sent

  std::string partial_;
  bool in_message_{false};
  std::uint32_t prefetch_{0};
  std::uint64_t accepted_up_to_{0};
  std::set<std::uint64_t> released_;  ///< above accepted_up_to_
};

}  // namespace warren::amqp10
