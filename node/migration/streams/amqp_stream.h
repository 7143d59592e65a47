#pragma once
// A stream of an old broker without the stream plugin, reached with AMQP 0-9-1. That protocol shows
// neither times nor stored numbers, so the publishing ids are only remembered here. Pure.

#include <deque>
#include <set>
#include <string>

#include "node/migration/core/amqp_link.h"
#include "node/migration/core/part.h"
#include "node/migration/streams/old_stream.h"

namespace warren::migration {

class AmqpStream final : public OldStream {
 public:
  /// `confirmed` has the last confirmed id of each reference, and outlives this object.
  AmqpStream(Context& context, ObjectName name, NamedNumbers& confirmed);

  void tick() override;
  bool is_open() const override { return reader_.is_open(); }
  const std::string& error() const override { return error_; }
  /// Requires: this is the first operation.
  void seek(Position position) override;
  void read(std::function<void(OldChunks)> done) override;
  void publish(std::span<const Publication> publications, std::function<void()> done) override;
  void query(TrackedNames names, std::function<void(TrackedNames)> done) override;
  void store_offset(std::string_view, std::uint64_t) override {}

 private:
  bool is_full() const;
  void watch_tail();
  void subscribe(AmqpLink& link, const FieldValue& offset, std::uint16_t prefetch,
                 const std::function<void()>& done);
  void on_delivery(const shovel::Incoming& message);
  void on_confirm(std::uint64_t number, bool multiple, bool accepted);
  void send_records();
  void declare_exchange(const std::string& exchange);

  Context& context_;
  const ObjectName name_;
  NamedNumbers& confirmed_;
  std::string error_;
  std::function<void()> at_next_tick_;

  std::vector<OldChunk> chunks_;
  std::size_t chunk_bytes_{0};
  std::uint64_t last_tag_{0};
  /// No message has come between these times, at the second of which the broker was responsive.
  Millis delivered_at_{0}, probed_at_{0};
  AmqpLink reader_;
  Position last_read_{0};
  std::optional<Position> last_wanted_;  ///< by a rehearsal
  std::optional<AmqpLink> tail_;         ///< finds that position

  std::deque<std::string> unsent_;
  std::set<std::uint64_t> unconfirmed_;
  std::uint64_t published_{0};
  std::set<std::string> exchanges_{""};
  std::function<void()> on_confirmed_;
  std::optional<AmqpLink> writer_;
};

}  // namespace warren::migration
