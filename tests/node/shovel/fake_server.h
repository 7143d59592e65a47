#pragma once
// A scripted broker for one client. It answers synchronous methods, records the requests, and
// delivers and confirms when the test says so.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/message/properties.h"
#include "node/wire/amqp091/codec.h"
#include "node/wire/amqp091/output.h"

namespace warren::shovel::test {

inline std::string body_frames(std::string_view properties, std::string_view body) {
  amqp::Output out;
  out.content(1, properties, body, 4096, {});
  std::string bytes;
  while (!out.empty()) {
    std::string_view piece;
    out.gather({&piece, 1});
    bytes += piece;
    out.consume(piece.size());
  }
  return bytes;
}

class FakeServer {
 public:
  struct Published {
    std::string exchange, key, properties, body;
    bool mandatory{false};
  };

  /// Takes what the client has to say; gives the answers.
  std::string take(amqp::Output& output) {
    while (!output.empty()) {
      std::string_view piece;
      output.gather({&piece, 1});
      in_ += piece;
      output.consume(piece.size());
    }
    if (in_.starts_with("AMQP")) {
      in_.erase(0, 8);
      amqp::ConnectionStart start;
      start.mechanisms.text = mechanisms;
      start.server_properties.pairs = server_properties;
      say(0, start);
    }
    while (in_.size() >= amqp::kFrameOverhead) {
      const auto size = load_be<std::uint32_t>(in_.data() + 3);
      if (in_.size() < size + amqp::kFrameOverhead) break;
      const std::string payload = in_.substr(amqp::kFrameHeaderBytes, size);
      const char type = in_[0];
      in_.erase(0, size + amqp::kFrameOverhead);
      on_frame(static_cast<std::uint8_t>(type), payload);
    }
    return std::exchange(out_, {});
  }

  std::string deliver(std::uint64_t tag, std::string_view body, std::string_view properties = {}) {
    amqp::BasicDeliver deliver;
    deliver.consumer_tag = "shovel";
    deliver.delivery_tag = tag;
    deliver.exchange = "from";
    deliver.routing_key = "key";
    static const std::string none(2, '\0');
    return amqp::encode_frame(1, deliver) +
           body_frames(properties.empty() ? none : properties, body);
  }
  static std::string confirm(std::uint64_t number, bool multiple = false) {
    return amqp::encode_frame(1, amqp::BasicAck{number, multiple});
  }
  static std::string refuse(std::uint64_t number) {
    return amqp::encode_frame(1, amqp::BasicNack{number, false, false});
  }

  std::map<std::string, std::uint32_t> queues;  ///< with the number of their messages
  std::string mechanisms{"PLAIN AMQPLAIN"};
  std::string refuses_login;  ///< with this text
  // what the client did
  std::vector<std::string> log;
  std::vector<Published> published;
  std::vector<std::string> acks;  ///< "3", "3+" for all up to it, "-3" for one that goes back
  std::uint16_t prefetch{0};
  bool no_ack{false};
  std::string server_properties;  ///< encoded
  /// Sees each method first, and returns true if it has handled it.
  std::function<bool(amqp::MethodId, std::string_view arguments)> intercept;

  template <class Method>
  void say(std::uint16_t channel, const Method& method) {
    out_ += amqp::encode_frame(channel, method);
  }

 private:
  void on_frame(std::uint8_t type, std::string_view payload) {
    if (type == amqp::kFrameHeader) {
      left_ = load_be<std::uint64_t>(payload.data() + 4);
      published.back().properties = payload.substr(12);
      return;
    }
    if (type == amqp::kFrameBody) {
      published.back().body += payload;
      return;
    }
    if (type == amqp::kFrameHeartbeat) return void(log.emplace_back("heartbeat"));
    on_method(load_be<amqp::MethodId>(payload.data()), payload.substr(4));
  }

  void on_method(amqp::MethodId id, std::string_view arguments) {
    using namespace amqp;
    if (intercept && intercept(id, arguments)) return;
    switch (id) {
      case ConnectionStartOk::kId: {
        ConnectionStartOk ok;
        decode(arguments, ok);
        std::string response(ok.response.text);
        for (char& c : response)
          if (c == '\0') c = '|';
        log.push_back("login " + std::string(ok.mechanism) + " " + response);
        if (refuses_login.empty()) return say(0, ConnectionTune{2047, 4096, 60});
        ConnectionClose close;
        close.reply_code = 403;
        close.reply_text = refuses_login;
        return say(0, close);
      }
      case ConnectionOpen::kId: {
        ConnectionOpen open;
        decode(arguments, open);
        log.push_back("open " + std::string(open.virtual_host));
        return say(0, ConnectionOpenOk{});
      }
      case ChannelOpen::kId: return say(1, ChannelOpenOk{});
      case QueueDeclare::kId: {
        QueueDeclare declare;
        decode(arguments, declare);
        const std::string name(declare.queue.empty() ? "amq.gen-1" : declare.queue);
        log.push_back((declare.passive ? "look " : "declare ") + name);
        if (declare.passive && !queues.contains(name)) {
          ChannelClose close;
          close.reply_code = 404;
          close.reply_text = "NOT_FOUND - no such queue";
          return say(1, close);
        }
        QueueDeclareOk ok;
        ok.queue = name;
        ok.message_count = queues[name];
        return say(1, ok);
      }
      case QueueBind::kId: {
        QueueBind bind;
        decode(arguments, bind);
        log.push_back("bind " + std::string(bind.queue) + " to " + std::string(bind.exchange) +
                      " " + std::string(bind.routing_key));
        return say(1, QueueBindOk{});
      }
      case ConfirmSelect::kId: return log.emplace_back("confirm"), say(1, ConfirmSelectOk{});
      case BasicQos::kId: {
        BasicQos qos;
        decode(arguments, qos);
        prefetch = qos.prefetch_count;
        return say(1, BasicQosOk{});
      }
      case BasicConsume::kId: {
        BasicConsume consume;
        decode(arguments, consume);
        no_ack = consume.no_ack;
        log.push_back("consume " + std::string(consume.queue));
        BasicConsumeOk ok;
        ok.consumer_tag = consume.consumer_tag;
        return say(1, ok);
      }
      case BasicCancel::kId: {
        BasicCancel cancel;
        decode(arguments, cancel);
        log.emplace_back("cancel");
        BasicCancelOk ok;
        ok.consumer_tag = cancel.consumer_tag;
        if (!cancel.no_wait) say(1, ok);
        return;
      }
      case BasicPublish::kId: {
        BasicPublish to;
        decode(arguments, to);
        published.push_back(
            {std::string(to.exchange), std::string(to.routing_key), {}, {}, to.mandatory});
        return;
      }
      case BasicAck::kId: {
        BasicAck ack;
        decode(arguments, ack);
        acks.push_back(std::to_string(ack.delivery_tag) + (ack.multiple ? "+" : ""));
        return;
      }
      case BasicNack::kId: {
        BasicNack nack;
        decode(arguments, nack);
        acks.push_back("-" + std::to_string(nack.delivery_tag));
        return;
      }
      case ConnectionClose::kId: return log.emplace_back("close"), say(0, ConnectionCloseOk{});
      default: return;
    }
  }

  std::string in_, out_;
  std::uint64_t left_{0};
};

}  // namespace warren::shovel::test
