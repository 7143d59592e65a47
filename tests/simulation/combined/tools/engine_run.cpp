#include "tests/simulation/combined/tools/engine_run.h"

#include <utility>

#include "node/protocols/amqp091/session.h"
#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

/// As server::LocalLink.
struct EngineRun::LocalEnd final : broker::SessionDriver {
  LocalEnd(broker::Broker& broker, std::function<void()> wake) : wake_host(std::move(wake)) {
    broker::PeerInfo peer;
    peer.loopback = true;
    peer.name = "shovel";
    peer.known = access::Identity{"guest"};
    session =
        std::make_unique<broker::Session>(broker, *this, std::move(peer), amqp::ConnectionLimits{});
  }

  void want_write() override { wake_host(); }
  void want_read() override { wake_host(); }

  void feed(amqp::Output* output, Millis now) {
    if (output != nullptr) input += take_output(*output);
    while (!input.empty() && !session->finished() && !session->paused()) {
      const std::size_t taken = session->on_bytes(input, now);
      if (taken == 0) return;
      input.erase(0, taken);
      wake_host();
    }
  }

  const std::function<void()> wake_host;
  std::unique_ptr<broker::Protocol> session;
  std::string input;
  bool is_announced{false};
};

EngineRun::EngineRun(whole_nodes::App& app, std::function<void()> wake)
    : app_(app), wake_(std::move(wake)), moves_(app.broker(), [this](shovel::End end) {
        return session_of(end) != nullptr ? session_of(end)->transaction_of(1) : nullptr;
      }) {}

EngineRun::~EngineRun() = default;

void EngineRun::tick() {
  for (const auto& end : ends_)
    if (end) end->session->tick();
  engine().on_tick(app_.steady_ms());
  moves_.tick(engine());
}

void EngineRun::carry_bytes() {
  closed_.clear();
  for (const shovel::End end : {shovel::End::source, shovel::End::destination})
    if (LocalEnd* link = link_of(end).get()) carry_bytes_of(end, *link);
}

void EngineRun::carry_bytes_of(shovel::End end, LocalEnd& link) {
  const Millis now = app_.steady_ms();
  if (!std::exchange(link.is_announced, true)) {
    engine().connected(end, now);
    return wake_();
  }
  if (auto* publishes = end == shovel::End::destination ? destination_publishes() : nullptr)
    publishes->keeps_refused = engine().keeps_refused();
  link.feed(engine().output(end), now);
  if (!engine().reads(end)) return;
  const std::string bytes = take_output(link.session->output());
  if (bytes.empty() && !link.session->finished()) return;
  wake_();
  if (bytes.empty()) return engine().failed(end, "the connection was closed", now);
  link.session->on_sent(now);
  engine().on_bytes(end, bytes, now);
}

void EngineRun::open(shovel::End end) {
  link_of(end) = std::make_unique<LocalEnd>(app_.broker(), wake_);
  wake_();
}

/// The session may be on the caller's stack.
void EngineRun::close(shovel::End end) {
  if (!link_of(end)) return;
  closed_.push_back(std::move(link_of(end)));
  closed_.back()->feed(engine().output(end), app_.steady_ms());
  wake_();
}

broker::Protocol* EngineRun::session_of(shovel::End end) {
  return link_of(end) ? link_of(end)->session.get() : nullptr;
}

broker::LinkPublishes* EngineRun::destination_publishes() {
  broker::Protocol* const session = session_of(shovel::End::destination);
  return session != nullptr ? session->link_publishes(1) : nullptr;
}

}  // namespace warren::simulation::combined
