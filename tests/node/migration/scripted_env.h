#pragma once
// A node with a catalogue of its own, whose connections lead to a minimal AMQP 0-9-1 server.

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/migration/core/part.h"

namespace warren::migration {

/// Answers each method with success, and confirms each publish.
class ScriptedLink final : public server::ShovelLink {
 public:
  using Lengths = std::map<std::string, std::uint32_t, std::less<>>;

  ScriptedLink(server::LinkUser& user, const Lengths& lengths) : user_(&user), lengths_(lengths) {}

  void send() override {}
  void receive() override {}
  void tick() override {}
  void close() override { user_ = nullptr; }
  void sever() { std::exchange(user_, nullptr)->on_failed("the connection was reset"); }

  /// Answers until the client has nothing more to say.
  void serve() {
    if (user_ != nullptr && !std::exchange(is_connected_, true)) {
      user_->on_connected();
      user_->output()->clear();
      amqp::ConnectionStart start;
      start.mechanisms.text = "PLAIN";
      reply(0, start);
    }
    while (user_ != nullptr && !user_->output()->empty()) {
      std::vector<std::string_view> pieces(64);
      pieces.resize(user_->output()->gather(pieces));
      std::string bytes;
      for (const std::string_view piece : pieces) bytes += piece;
      user_->output()->consume(bytes.size());
      for (ByteReader in(bytes); in.ok() && !in.at_end(); (void)in.u8()) {
        const bool is_method = in.u8() == amqp::kFrameMethod;
        (void)in.u16();
        const std::string_view payload = in.str32();
        if (is_method) answer(load_be<amqp::MethodId>(payload.data()), payload.substr(4));
      }
    }
  }

 private:
  template <class Method>
  void reply(std::uint16_t channel, const Method& method) {
    std::string frame;
    amqp::append_frame(frame, channel, method);
    if (user_ != nullptr) user_->on_bytes(frame);
  }

  void answer(amqp::MethodId id, std::string_view arguments) {
    switch (id) {
      case amqp::ConnectionStartOk::kId: return reply(0, amqp::ConnectionTune{});
      case amqp::ConnectionOpen::kId: return reply(0, amqp::ConnectionOpenOk{});
      case amqp::ChannelOpen::kId: return reply(1, amqp::ChannelOpenOk{});
      case amqp::ConfirmSelect::kId: return reply(1, amqp::ConfirmSelectOk{});
      case amqp::BasicQos::kId: return reply(1, amqp::BasicQosOk{});
      case amqp::QueueBind::kId: return reply(1, amqp::QueueBindOk{});
      case amqp::BasicPublish::kId: return reply(1, amqp::BasicAck{++published_, false});
      case amqp::QueueDeclare::kId: break;
      default: return;
    }
    amqp::QueueDeclare declare;
    amqp::decode(arguments, declare);
    const auto length = lengths_.find(declare.queue);
    reply(1, amqp::QueueDeclareOk{declare.queue, length == lengths_.end() ? 0 : length->second, 0});
  }

  server::LinkUser* user_;
  const Lengths& lengths_;
  bool is_connected_{false};
  std::uint64_t published_{0};
};

class ScriptedEnv : public Env {
 public:
  Millis steady_ms() const override { return clock.steady_ms(); }
  Millis wall_ms() const override { return clock.wall_ms(); }
  const metadata::Catalogue& catalogue() const override {
    ++catalogue_reads;
    return catalogue_;
  }
  void propose(std::vector<metadata::Command>,
               std::function<void(std::vector<Result<void>>)>) override {}
  void call(const std::string&, Body, Reply) override {}
  void in_slices(std::function<bool()>) override {}
  Logger& log() override { return log_; }
  std::shared_ptr<server::ShovelLink> connect(server::LinkUser& user, const shovel::Uri&,
                                              const std::string&) override {
    return links.emplace_back(std::make_shared<ScriptedLink>(user, lengths));
  }
  void http(outbound::HttpRequest, outbound::HttpDone) override {}
  void in_background(std::function<std::function<void()>()>) override {}
  broker::QueueSettings settings_of(const metadata::QueueDef&) override { return {}; }
  Capacity capacity() override { return {}; }
  std::uint64_t random() override { return 4; }

  void apply(const metadata::Command& command) { ASSERT_TRUE(catalogue_.apply(command)); }

  void serve() {
    for (const auto& link : std::vector(links)) link->serve();
  }

  static Record moving_record() {
    Record record;
    record.phase = Phase::moving;
    record.source.addresses["amqp"] = {"amqp://old:5672"};
    return record;
  }

  ManualClock clock;
  ScriptedLink::Lengths lengths;  ///< of the queues that are not empty
  std::vector<std::shared_ptr<ScriptedLink>> links;
  mutable std::size_t catalogue_reads{0};

 private:
  metadata::Catalogue catalogue_;
  NullLogger log_;
};

}  // namespace warren::migration
