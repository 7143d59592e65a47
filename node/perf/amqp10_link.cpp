#include "node/perf/amqp10_link.h"

#include <string>
#include <utility>

#include "base/field_table.h"
#include "base/uri.h"
#include "node/perf/load.h"
#include "node/wire/amqp10/client/link_client.h"

namespace warren::perf {
namespace {

Millis link_clock_ms() { return static_cast<Millis>(now_ns() / 1'000'000); }

amqp10::LinkClient::Options link_options(const Options& o, bool publishes) {
  amqp10::LinkClient::Options out;
  out.user = o.user;
  out.password = o.password;
  out.hostname = "vhost:" + o.vhost;
  out.container = "warren perf";
  out.address = "/queues/" + percent_encode(o.queue, is_unreserved);
  out.sends = publishes;
  out.settled = !publishes && o.auto_ack;
  return out;
}

class Amqp10Link final : public Link, private amqp10::LinkClient::Handler {
 public:
  Amqp10Link(Client socket, const Options& options, LinkEvents& events, bool publishes)
      : Link(std::move(socket)),
        options_(options),
        events_(events),
        client_(*this, link_options(options, publishes), out(), link_clock_ms()) {}

  Result<void> open() {
    return await([this] { return client_.attached(); });
  }
  std::uint64_t credit() const override { return client_.credit(); }
  void publish(std::string_view messages, std::size_t size) override {
    for (; !messages.empty(); messages.remove_prefix(size)) client_.send(messages.substr(0, size));
  }
  void start_reading() override {
    client_.set_prefetch(static_cast<std::uint32_t>(options_.prefetch));
  }
  void close() override {
    client_.close();
    (void)await([this] { return ended_; });
  }
  void tick() override { client_.on_tick(link_clock_ms(), true); }

 private:
  /// All messages of one read are accepted together.
  void on_bytes(std::string_view bytes) override {
    client_.on_bytes(bytes, link_clock_ms());
    if (!options_.auto_ack) client_.accept_up_to(received_);
  }
  void on_session() override { client_.attach(); }
  void on_attached() override {}
  void on_message(std::uint64_t number, std::string_view message) override {
    received_ = number;
    events_.on_message(message);
  }
  void on_outcome(std::uint64_t number, bool accepted) override {
    events_.on_confirm(number - 1, accepted);
  }
  void on_end(const std::string& why) override {
    ended_ = true;
    fail(why);
  }

  const Options& options_;
  LinkEvents& events_;
  amqp10::LinkClient client_;
  std::uint64_t received_{0};
  bool ended_{false};
};

template <class Ok, class Method>
Result<void> call_on_own_connection(const Options& options, const Method& method) {
  auto client = Client::connect(options, "perf topology");
  if (!client) return client.error();
  if (const auto answer = client->call<Ok>(method); !answer) return answer.error();
  return client->send_all(amqp::encode_frame(0, amqp::ConnectionClose{}));
}

}  // namespace

Result<std::unique_ptr<Link>> open_amqp10_link(const Options& options, LinkEvents& events,
                                               bool publishes) {
  auto socket = Client::open(options);
  if (!socket) return socket.error();
  auto link = std::make_unique<Amqp10Link>(std::move(*socket), options, events, publishes);
  if (auto opened = link->open(); !opened) return opened.error();
  return std::unique_ptr<Link>(std::move(link));
}

Result<void> declare_amqp10_queue(const Options& options) {
  FieldTable table;
  if (!options.queue_type.empty()) table.set("x-queue-type", FieldValue(options.queue_type));
  const std::string arguments = table.encode();
  amqp::QueueDeclare declare;
  declare.queue = options.queue;
  declare.durable = options.durable || options.queue_type == "quorum";
  declare.arguments.pairs = arguments;
  return call_on_own_connection<amqp::QueueDeclareOk>(options, declare);
}

Result<void> delete_amqp10_queue(const Options& options) {
  amqp::QueueDelete method;
  method.queue = options.queue;
  return call_on_own_connection<amqp::QueueDeleteOk>(options, method);
}

}  // namespace warren::perf
