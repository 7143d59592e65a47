#include "node/bridges/engine_links.h"

#include <utility>

#include "node/clients/link_publishes.h"
#include "node/net/socket_session.h"

namespace warren::server {

/// Connects one end of the engine to its link.
class EngineLinks::Port final : public LinkUser {
 public:
  Port(EngineLinks& links, shovel::End end) : links_(links), end_(end) {}

  void on_connected() override {
    links_.engine_->connected(end_, now());
    links_.flush();
  }
  void on_failed(const std::string& why) override {
    links_.engine_->failed(end_, why, now());
    links_.flush();
  }
  void on_bytes(std::string_view bytes) override {
    links_.engine_->on_bytes(end_, bytes, now());
    links_.flush();
  }
  amqp::Output* output() override { return links_.engine_->output(end_); }
  bool reads() const override { return links_.engine_->reads(end_); }
  const char* cause() const override { return links_.cause_; }
  const char* noun() const override { return links_.noun_; }
  bool repeats_refused() const override { return end_ == shovel::End::destination; }
  void exchange_state(broker::LinkPublishes& publishes) override {
    publishes.keeps_refused = links_.engine_->keeps_refused();
    links_.kept_refusals_ += std::exchange(publishes.refusals, 0);
  }

  std::shared_ptr<ShovelLink> link;

 private:
  Millis now() const { return links_.shared_.loop.running_ms(); }

  EngineLinks& links_;
  const shovel::End end_;
};

EngineLinks::EngineLinks(SocketShared& shared, const char* cause, const char* noun)
    : shared_(shared),
      cause_(cause),
      noun_(noun),
      ports_{std::make_unique<Port>(*this, shovel::End::source),
             std::make_unique<Port>(*this, shovel::End::destination)},
      moves_(shared.broker, std::bind_front(&EngineLinks::transaction, this)) {}

EngineLinks::~EngineLinks() = default;

void EngineLinks::connect(shovel::Engine& engine, shovel::End end, const shovel::Uri& uri,
                          const std::string& name) {
  engine_ = &engine;
  Port& port = *ports_[static_cast<std::size_t>(end)];
  port.link = open_link(shared_, port, uri, name);
}

void EngineLinks::disconnect(shovel::End end) {
  Port& port = *ports_[static_cast<std::size_t>(end)];
  if (const auto link = std::exchange(port.link, nullptr)) link->close();
}

broker::TransactionCommit* EngineLinks::transaction(shovel::End end) const {
  const auto& link = ports_[static_cast<std::size_t>(end)]->link;
  return link ? link->transaction() : nullptr;
}

broker::LinkPublishes* EngineLinks::publishes() const {
  const auto& link = ports_[static_cast<std::size_t>(shovel::End::destination)]->link;
  return link ? link->publishes() : nullptr;
}

void EngineLinks::flush() {
  for (const auto& port : ports_) {
    const std::shared_ptr<ShovelLink> link = port->link;
    const amqp::Output* output = link == nullptr ? nullptr : port->output();
    if (output == nullptr) continue;
    if (!output->empty()) link->send();
    if (port->reads()) link->receive();
  }
}

void EngineLinks::tick(shovel::Engine& engine) {
  for (const auto& port : ports_)
    if (const std::shared_ptr<ShovelLink> link = port->link) link->tick();
  engine.on_tick(shared_.loop.running_ms());
  moves_.tick(engine);
  flush();
}

}  // namespace warren::server
