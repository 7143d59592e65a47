#pragma once
// The subscriptions of a connection: their credit, their chunks, and their turns as the single
// active consumer.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/protocols/stream/access/chunk_reader.h"
#include "node/protocols/stream/access/group_member.h"
#include "node/protocols/stream/context.h"

namespace warren::stream_protocol {

/// Owner: the session.
class Consumers {
 public:
  /// `frame_max` is the size of frames that the client has agreed to, or 0.
  Consumers(Context& context, std::size_t frame_max) : context_(context), frame_max_(frame_max) {}

  /// These four handle and end the context's current command.
  void subscribe();
  void unsubscribe();
  void credit();
  void on_update_answer();

  /// The uid of a subscription's stream; 0 if there is no such subscription.
  metadata::QueueUid stream_of(std::uint8_t id) const;
  /// The uid of the stream that the answer to this ConsumerUpdate gives up; 0 = none.
  metadata::QueueUid stream_given_up_by(std::uint32_t correlation) const;
  void set_deliver_version(std::uint16_t version) { deliver_version_ = version; }
  /// The connection's output has room again.
  void resume();
  /// May close the session. `answers_wait` says that the node delays answers to ConsumerUpdate.
  void tick(Millis now, bool answers_wait);
  /// Ends all subscriptions without telling the client.
  void stop();

  /// Whether a stream has reported its end since the last call of drop().
  bool lost_some() const { return lost_some_; }
  void find_lost(bool check_permissions, StreamNames& lost) const;
  void drop(const StreamNames& lost);
  FieldArray describe() const;

 private:
  /// A ConsumerUpdate that the client has not answered.
  struct Update {
    std::uint32_t correlation{0};
    Millis sent_ms{0};
  };
  struct Subscription {
    std::uint8_t id{0};
    Stream stream;
    ReadOptions options;
    FieldTable properties;
    std::int32_t partition{-1};
    std::unique_ptr<GroupMember> member;  ///< null without single-active-consumer
    std::unique_ptr<ChunkReader> reader;  ///< null while the subscription is not active
    std::uint32_t kept_credit{0};         ///< counts only while there is no reader
    std::optional<Update> update;
    std::optional<std::uint32_t> request;  ///< the correlation id, until Subscribe is answered
    bool active{false}, ended{false};
    std::int64_t consumed{0};
    std::uint64_t next_offset{0}, newest_offset{0};
  };

  void add(const Stream& stream);
  void join_group(Subscription& subscription, std::string_view name);
  void start_reading(Subscription& subscription);
  void started(Subscription& subscription, broker::QueueError error);
  void answer(Subscription& subscription, Code code);
  void change_turn(Subscription& subscription, bool active);
  void deliver(Subscription& subscription, const ReadChunk& chunk);
  void ask_for_lag(const Subscription& subscription);
  void erase(std::uint8_t id);
  /// Emits the event consumer.created or consumer.deleted.
  void emit_event(const Subscription& subscription, bool created) const;

  Context& context_;
  const std::size_t frame_max_;
  std::map<std::uint8_t, Subscription> subscriptions_;
  std::uint16_t deliver_version_{1};
  std::uint32_t next_correlation_{1};
  std::uint8_t served_last_{0};
  bool lost_some_{false};
  Millis lag_asked_ms_{0};
};

}  // namespace warren::stream_protocol
