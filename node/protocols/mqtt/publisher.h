#pragma once
// Takes a client's PUBLISH and PUBREL packets, and answers them in the order of their arrival.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "node/clients/confirms.h"
#include "node/clients/gathered_body.h"
#include "node/clients/message_writer.h"
#include "node/protocols/mqtt/context.h"
#include "node/protocols/mqtt/conversion.h"

namespace warren::broker {

/// Owner: the session, which creates it at the first PUBLISH or PUBREL.
class MqttPublisher final : private BatchPublisher {
 public:
  /// The number of QoS 1 and 2 messages that a version 5.0 client may have unanswered.
  static constexpr std::uint16_t kReceiveMaximum = 1024;

  explicit MqttPublisher(MqttContext& context);

  /// Returns false if the packet must be offered again when waits() has become false.
  /// `gathered`, if given, holds the packet. The publisher takes it if the payload is large.
  bool on_publish(mqtt::Publish publish, std::string* gathered = nullptr);
  /// Returns true if the topic leads to a held queue. waits() is then true until the question
  /// should be asked again.
  bool waits_before_payload(std::string_view topic);
  /// Returns false like on_publish().
  bool on_pubrel(std::uint16_t id);
  /// Whether an earlier message is still on its way through the cluster's metadata. Messages that
  /// wait for a held queue do not count, because this client may be the one that empties the queue.
  bool is_storing() const { return !receiving_.empty() || (!staged_.empty() && !held_); }
  /// Returns true if is_storing(). waits() is then true until that has ended.
  bool waits_for_storing() { return wait_while(Earlier::storing); }
  /// While this is true, no further packet may be offered.
  bool waits() const;
  /// Hands the messages to their queues. `drained` says that no input is left over.
  void end_read(bool drained);
  /// Writes the answers that are due.
  void flush();
  /// Publishes the messages that still wait, and stops listening to the queues. A message that is
  /// being retained, and those behind it, follow when the metadata has answered.
  void close();
  std::size_t unconfirmed() const { return answers_.size(); }

 private:
  static constexpr std::uint64_t kNoAnswer = ~std::uint64_t{0};

  /// The earlier packets that a packet may have to wait for.
  enum class Earlier : std::uint8_t { none, storing, staged, releasing };
  struct Answer {
    enum class State : std::uint8_t { pending, in_batch, ready };
    mqtt::PacketType type;
    mqtt::Acknowledgement ack;
    State state{State::pending};
    std::uint64_t sequence{0};  ///< of its message in the writer
  };
  /// A message that is being retained or goes to a held queue, or that has arrived behind one.
  struct Staged {
    mqtt_state::StoredMessage message;
    std::uint64_t answer;
    bool ready;
    std::optional<Millis> retained_since{};  ///< set only in a session that can be resumed

    bool is_late(Millis now) const {
      return retained_since && now - *retained_since >= OrderGuard::kLateMs;
    }
  };

  /// The staged messages of a closed connection. Owner: the callbacks that wait for the metadata.
  struct Orphans {
    std::list<Staged> messages;
    bool has_gap{false};  ///< the client repeats one of its messages, and so all later ones
  };

  void on_dispatched(const PublishBatchRef& batch) override;
  void on_settled(PublishBatch&) override { context_.session.touch(); }

  bool resolve_alias(mqtt::Publish& publish);
  bool is_pending(Earlier packets) const;
  bool wait_while(Earlier packets);
  bool waits_for_earlier(const mqtt::Publish& publish);
  Result<void> route();
  bool must_wait(const Result<void>& routed, bool is_confirmed);
  /// Sets `waits`, and returns the callback that ends the wait.
  Caller::Retry begin_wait(bool& waits);
  void wait_for(metadata::QueueUid queue, bool& waits);
  bool has_quota(const mqtt::Publish& publish);
  std::uint64_t add_answer(mqtt::PacketType type, std::uint16_t id);
  void answer(std::uint64_t number, mqtt::Reason reason);
  void refuse(std::uint64_t answer_number, const Error& error);
  void write(std::string_view props, std::string_view body, const NativeSection* native,
             std::uint64_t answer_number);
  void write_large(std::string_view body, std::string packet, std::uint64_t answer_number);
  void finish_message(std::uint64_t answer_number);
  void receive_once(const mqtt::Publish& publish, std::uint64_t answer_number);
  void stage(const mqtt::Publish& publish, std::uint64_t answer_number);
  void write_staged(bool closing = false);
  /// Returns the number of messages that it has confirmed.
  std::uint64_t write_answers();
  bool take_batch_result(Answer& answer);

  MqttContext& context_;
  MessageWriter writer_;
  MqttEncoder encoder_;
  Attempt attempt_;
  bool retries_{false};  // a packet waits for a catch-up, a permission or a held queue
  bool held_{false};     // the first staged message waits for a held queue or the metadata
  Earlier awaited_{Earlier::none};
  // The packet ids of the PUBLISH and PUBREL packets that a stored session is committing.
  std::multiset<std::uint16_t> receiving_, releasing_;
  std::weak_ptr<GatheredBody> moving_;
  std::map<std::uint16_t, std::string> aliases_;
  std::deque<Answer> answers_;
  std::uint64_t first_answer_{0};  // the number of answers_.front()
  std::size_t open_pubacks_{0};
  std::set<std::uint16_t> unreleased_;  // QoS 2 messages without PUBCOMP
  std::uint64_t sequence_{0};           // of the last message in the writer
  std::uint64_t answered_sequence_{0};  // of the last one that gets an answer
  Confirms confirms_{context_.caller};
  std::list<Staged> staged_;
  std::shared_ptr<Orphans> orphans_;  // from the first retained message on
  std::size_t storing_bytes_{
      0};  // of staged messages and of those that the session state is taking
};

}  // namespace warren::broker
