#pragma once
// A stream of the old broker, reached with the stream protocol on the node that leads it. Pure.

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/migration/core/part.h"
#include "node/migration/streams/stream_client.h"

namespace warren::migration {

class ProtocolStream final : public OldStream, private server::LinkUser {
 public:
  /// `address` is the index of the address to try first. It outlives this object, which updates it.
  ProtocolStream(Context& context, ObjectName name, std::size_t& address);
  ~ProtocolStream() override;
  ProtocolStream(const ProtocolStream&) = delete;
  ProtocolStream& operator=(const ProtocolStream&) = delete;

  void tick() override;
  bool is_open() const override { return is_open_; }
  const std::string& error() const override { return error_; }
  void seek(Position position) override { seek_ = position; }
  void read(std::function<void(OldChunks)> done) override;
  void publish(std::span<const Publication> publications, std::function<void()> done) override;
  void query(TrackedNames names, std::function<void(TrackedNames)> done) override;
  void store_offset(std::string_view name, std::uint64_t offset) override;

 private:
  void on_connected() override;
  void on_failed(const std::string& why) override { client_->fail(why); }
  void on_bytes(std::string_view bytes) override;
  amqp::Output* output() override { return is_connected_ ? &client_->output() : nullptr; }
  bool reads() const override { return true; }
  const char* cause() const override { return "migration"; }
  const char* noun() const override { return "a migration"; }

  void connect();
  void on_chunk(std::uint8_t subscription, OldChunk chunk);
  /// `done` is called when the broker has handled all earlier frames.
  void await_broker(std::function<void()> done);
  void declare_publishers(std::span<const Publication> publications);

  Context& context_;
  const ObjectName name_;
  std::size_t& address_;
  std::size_t attempts_{0};
  StreamClient::Address leader_;
  std::string shown_, error_;
  std::optional<StreamClient> client_;
  std::shared_ptr<server::ShovelLink> link_;
  bool is_connected_{false}, is_open_{false};
  Millis heard_at_{0};

  std::optional<Position> seek_;
  std::optional<std::uint8_t> subscription_;
  std::size_t credit_{0}, window_{1}, chunk_bytes_{0};
  std::vector<OldChunk> chunks_;

  std::map<std::string, std::uint8_t> publishers_;
  std::size_t unconfirmed_{0};
  std::function<void()> on_confirmed_;
  TrackedNames queried_;
};

}  // namespace warren::migration
