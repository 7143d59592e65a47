#pragma once
// A link between two scripted brokers. The upstream keeps its exchanges, bindings and queues across
// connections.

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/federation/link.h"
#include "tests/node/shovel/fake_server.h"

namespace warren::federation::test {

using shovel::test::FakeServer;

class LinkRig : public LinkHost {
 public:
  struct Exchange {
    std::string type;
    std::multimap<std::string, FieldTable> bindings{};  ///< those that lead to it, by key
  };

  LinkRig() {
    settings.name = "up";
    settings.consumer_tag = "federation-link-up";
    settings.uris = {*shovel::parse_uri("amqp://u:secret@one/a")};
    federated.cluster = "here";
    federated.vhost = "b";
    federated.name = "x";
    federated.exchange_type = "topic";
  }

  void make() { link = make_link(*this, settings, federated); }
  void start() {
    if (!link) make();
    link->start(now);
    pump();
  }
  void tick(Millis by = 500) {
    link->on_tick(now += by);
    pump();
  }
  void feed(End end, const std::string& bytes) {
    link->on_bytes(end, bytes, now);
    pump();
  }
  void deliver(std::uint64_t tag, std::string_view properties = {}) {
    feed(End::upstream, up().deliver(tag, "body", properties));
  }
  void cut() {
    link->failed(End::upstream, "the connection was reset", now);
    pump();
  }
  FakeServer& up() { return *servers_[0]; }
  FakeServer& down() { return *servers_[1]; }
  LinkStatus::State state() const { return link->status().state; }

  /// Carries bytes until both brokers have nothing more to say, or `steps_left` is used up.
  void pump() {
    for (bool moved = true; moved;) {
      moved = false;
      for (const End end : {End::upstream, End::downstream}) moved = step(end) || moved;
    }
  }

  Upstream settings;
  Downstream federated;
  std::unique_ptr<Link> link;
  Millis now{1'000};
  std::set<std::string> unreachable;  ///< hosts
  int type_refusal{0};                ///< the code with which x-federation-upstream is refused
  int steps_left{-1};                 ///< answers of the upstream; negative = no limit
  std::map<std::string, Exchange> exchanges;
  std::map<std::string, std::string> queue_arguments;
  std::optional<std::string> outcome;  ///< of finish()
  std::function<void()> after_change;  ///< is called after each change of the exchanges
  FieldTable consumer_arguments;
  bool has_consumer{false};

 private:
  void connect(End end, const shovel::Uri& uri) override { wanted_[index(end)] = uri.host; }
  void disconnect(End end) override {
    wanted_[index(end)].reset();
    if (amqp::Output* rest = link->output(end); rest != nullptr && steps_left != 0)
      servers_[index(end)]->take(*rest);
    if (end == End::upstream) has_consumer = false;
  }
  void status_changed() override {}
  void finished(const std::string& problem) override { outcome = problem; }
  static std::size_t index(End end) { return static_cast<std::size_t>(end); }

  bool step(End end) {
    if (const auto host = std::exchange(wanted_[index(end)], std::nullopt)) {
      if (unreachable.contains(*host)) return link->failed(end, "connection refused", now), true;
      open(end);
    }
    amqp::Output* output = link->output(end);
    if (output == nullptr || output->empty()) return false;
    if (end == End::upstream && steps_left == 0) return false;
    if (end == End::upstream && steps_left > 0) --steps_left;
    link->on_bytes(end, servers_[index(end)]->take(*output), now);
    return true;
  }

  void open(End end) {
    auto& server = servers_[index(end)] = std::make_unique<FakeServer>();
    if (end == End::downstream) {
      server->queues[federated.name] = 0;
    } else {
      FieldTable properties;
      properties.set("cluster_name", "there");
      server->server_properties = properties.encode();
      server->intercept = [this](amqp::MethodId id, std::string_view arguments) {
        const bool handled = on_topology(id, arguments);
        if (handled && after_change) after_change();
        return handled;
      };
    }
    link->connected(end, now);
  }

  template <class Method>
  static Method read(std::string_view arguments) {
    Method method;
    amqp::decode(arguments, method);
    return method;
  }
  template <class Method>
  bool answer(const Method& method) {
    up().say(1, method);
    return true;
  }
  bool refuse(int code, std::string_view text) {
    amqp::ChannelClose close;
    close.reply_code = static_cast<std::uint16_t>(code);
    close.reply_text = text;
    has_consumer = false;
    return answer(close);
  }

  bool on_exchange(const amqp::ExchangeDeclare& declare) {
    const std::string name(declare.exchange);
    if (declare.passive && !exchanges.contains(name)) return refuse(404, "NOT_FOUND - exchange");
    if (declare.type == "x-federation-upstream" && type_refusal == 406)
      return refuse(406, "PRECONDITION_FAILED - unknown exchange type");
    if (declare.type == "x-federation-upstream" && type_refusal == 503) {
      amqp::ConnectionClose close;
      close.reply_code = 503;
      close.reply_text = "COMMAND_INVALID - unknown exchange type";
      return up().say(0, close), true;
    }
    exchanges.try_emplace(name, Exchange{std::string(declare.type)});
    return answer(amqp::ExchangeDeclareOk{});
  }

  bool on_queue(const amqp::QueueDeclare& declare) {
    const std::string name(declare.queue);
    if (declare.passive && !queue_arguments.contains(name)) return refuse(404, "NOT_FOUND - queue");
    const auto& arguments =
        queue_arguments.try_emplace(name, declare.arguments.pairs).first->second;
    if (!declare.passive && arguments != declare.arguments.pairs)
      return refuse(406, "PRECONDITION_FAILED - inequivalent arg");
    return answer(amqp::QueueDeclareOk{name, 0, 0});
  }

  template <class Method>
  bool on_binding(const Method& method, bool adds) {
    auto& bindings = exchanges.at(std::string(method.destination)).bindings;
    const std::string key(method.routing_key);
    const FieldTable arguments = *FieldTable::decode(method.arguments.pairs);
    std::erase_if(bindings,
                  [&](const auto& one) { return one.first == key && one.second == arguments; });
    if (adds) bindings.emplace(key, arguments);
    return true;
  }

  bool on_topology(amqp::MethodId id, std::string_view arguments) {
    using namespace amqp;
    switch (id) {
      case ExchangeDeclare::kId: return on_exchange(read<ExchangeDeclare>(arguments));
      case QueueDeclare::kId: return on_queue(read<QueueDeclare>(arguments));
      case ExchangeBind::kId: return on_binding(read<ExchangeBind>(arguments), true);
      case ExchangeUnbind::kId: return on_binding(read<ExchangeUnbind>(arguments), false);
      case ExchangeDelete::kId:
        exchanges.erase(std::string(read<ExchangeDelete>(arguments).exchange));
        return answer(ExchangeDeleteOk{});
      case QueueDelete::kId:
        queue_arguments.erase(std::string(read<QueueDelete>(arguments).queue));
        return answer(QueueDeleteOk{});
      case BasicConsume::kId:
        consumer_arguments = *FieldTable::decode(read<BasicConsume>(arguments).arguments.pairs);
        has_consumer = true;
        return false;
      case BasicCancel::kId: has_consumer = false; return false;
      default: return false;
    }
  }

  std::array<std::optional<std::string>, 2> wanted_;
  std::array<std::unique_ptr<FakeServer>, 2> servers_;
};

}  // namespace warren::federation::test
