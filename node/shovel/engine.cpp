#include "node/shovel/engine.h"

#include <utility>

namespace warren::shovel {

/// One end with its URIs and its client.
class Engine::Side final : public ClientHandler {
 public:
  Side(Engine& engine, End end, std::vector<Uri> all)
      : uris(std::move(all)), engine_(engine), end_(end) {}

  void on_open() override { engine_.on_open(end_); }
  void on_delivery(const Incoming& message) override { engine_.on_delivery(message); }
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) override {
    if (end_ == End::destination) engine_.on_confirm(number, multiple, accepted);
  }
  void on_return(std::string_view reply_text) override {
    engine_.fail(end_, "the queue is gone: " + std::string(reply_text));
  }
  void on_blocked(bool blocked) override {
    if (end_ == End::destination) engine_.blocked_ = blocked;
  }
  void on_end(const std::string& why) override { engine_.on_end(end_, why); }

  const std::vector<Uri> uris;
  std::size_t at{0};    ///< the URI in use
  bool reached{false};  ///< the host is connected or connecting for this end
  std::unique_ptr<Endpoint> endpoint;
  /// These may still be on the call stack, so they are destroyed with the next client or tick.
  std::vector<std::unique_ptr<Endpoint>> former;

 private:
  Engine& engine_;
  const End end_;
};

Engine::Engine(EngineHost& host, std::vector<Uri> sources, std::vector<Uri> destinations)
    : engine_host_(host),
      sides_{std::make_unique<Side>(*this, End::source, std::move(sources)),
             std::make_unique<Side>(*this, End::destination, std::move(destinations))} {}

Engine::~Engine() = default;

// ---- connections --------------------------------------------------------------------------------

void Engine::start(Millis now) {
  now_ = now;
  rewind_uris();
  phase_ = Phase::connecting;
  on_start();
  connect(End::source);
}

void Engine::stop() {
  phase_ = Phase::idle;
  leave();
}

const Uri& Engine::uri_of(End end) const { return side(end).uris[side(end).at]; }

bool Engine::is_reached(End end) const { return side(end).reached; }

void Engine::rewind_uris() {
  for (const auto& one : sides_) one->at = 0;
}

bool Engine::try_next_uri(End end) {
  if (side(end).at + 1 >= side(end).uris.size()) return false;
  disconnect(end);
  ++side(end).at;
  connect(end);
  return true;
}

void Engine::connect(End end) {
  side(end).reached = true;
  engine_host_.connect(end, uri_of(end));
}

void Engine::connected(End end, Millis now) {
  now_ = now;
  Side& at = side(end);
  if (!at.reached) return;
  at.former.clear();
  at.endpoint = make_endpoint(end, at);
}

void Engine::on_open(End end) {
  if (end == End::source) return connect(End::destination);
  phase_ = Phase::preparing;
  on_both_open();
}

void Engine::failed(End end, const std::string& why, Millis now) {
  now_ = now;
  if (!side(end).reached) return;
  // A broker gives no reason when it refuses the virtual host of an AMQP 1.0 client.
  const End opening = is_reached(End::destination) ? End::destination : End::source;
  if (phase_ != Phase::connecting || end != opening || endpoint(end) == nullptr)
    return fail(end, why);
  fail(end, why +
                " (during the handshake: the virtual host may not exist, the user may have no "
                "access to it, or a connection limit may be reached; see that broker's log)");
}

void Engine::close_ends() {
  phase_ = is_ending() ? Phase::leaving : Phase::closing;
  endpoint(End::source)->close();
  endpoint(End::destination)->close();
}

void Engine::begin_drain(Millis now) {
  constexpr Millis kDrainMs = 3'000;
  now_ = now;
  deadline_ = now + kDrainMs;
  phase_ = phase_ == Phase::closing ? Phase::leaving : Phase::draining;
  continue_drain();
}

/// The consumer is cancelled first, because each acknowledgement would bring another delivery.
/// Confirmed messages behind a refused one may wait until that one is requeued.
void Engine::continue_drain() {
  if (phase_ != Phase::draining) return;
  if (consuming() && client(End::source).running() && !client(End::source).calling()) cancel();
  const bool is_answered =
      !consuming() && (batches_ ? batches_->committing() : unsettled_.sent()) == 0;
  if (is_answered && can_requeue()) requeue_refused();
  acknowledge_confirmed();
  if (is_answered) close_ends();
}

void Engine::on_end(End end, const std::string& why) {
  if (phase_ != Phase::closing && phase_ != Phase::leaving) return fail(end, why);
  disconnect(end);
  if (!is_reached(End::source) && !is_reached(End::destination)) on_both_closed();
}

void Engine::disconnect(End end) {
  Side& at = side(end);
  if (at.endpoint) before_disconnect(*at.endpoint);
  if (std::exchange(at.reached, false)) engine_host_.disconnect(end);
  if (!at.endpoint) return;
  at.endpoint->abandon();
  at.former.push_back(std::move(at.endpoint));
}

void Engine::leave() {
  disconnect(End::source);
  disconnect(End::destination);
  unsettled_ = {};
  batches_.reset();
  published_ = 0;
  blocked_ = false;
  consumer_tag_.reset();
}

// ---- bytes and time -----------------------------------------------------------------------------

Endpoint* Engine::endpoint(End end) const { return side(end).endpoint.get(); }

amqp::Output* Engine::output(End end) {
  return endpoint(end) != nullptr ? &endpoint(end)->output() : nullptr;
}

void Engine::on_bytes(End end, std::string_view bytes, Millis now) {
  now_ = now;
  if (endpoint(end) == nullptr) return;
  endpoint(end)->on_bytes(bytes, now);
  settle();
  continue_drain();
}

void Engine::on_tick(Millis now) {
  now_ = now;
  for (const End end : {End::source, End::destination}) {
    side(end).former.clear();
    if (endpoint(end) != nullptr) endpoint(end)->on_tick(now, expects_answers(end));
  }
  if (phase_ == Phase::waiting && now >= deadline_) start(now);
  if (is_ending() && now >= deadline_) on_both_closed();
  tick();
  continue_drain();
}

// ---- messages -----------------------------------------------------------------------------------

bool Engine::destination_is_full() const {
  constexpr std::size_t kUnsentMax = 1 << 20;
  const Endpoint* to = endpoint(End::destination);
  return to != nullptr && to->unsent() >= kUnsentMax;
}

void Engine::select_confirms(std::function<void()> done) {
  client(End::destination)
      .call<amqp::ConfirmSelectOk>(
          amqp::ConfirmSelect{},
          [done = std::move(done)](const amqp::ConfirmSelectOk&) { done(); });
}

void Engine::begin_consuming(Consumer consumer, std::function<void()> done) {
  amqp::BasicQos qos;
  qos.prefetch_count = consumer.prefetch;
  const auto consume = [this, consumer = std::move(consumer),
                        done = std::move(done)](const amqp::BasicQosOk&) {
    amqp::BasicConsume method;
    method.queue = consumer.queue;
    method.consumer_tag = consumer.tag;
    method.no_ack = consumer.no_ack;
    method.arguments.pairs = consumer.arguments;
    client(End::source)
        .call<amqp::BasicConsumeOk>(method, [this, done](const amqp::BasicConsumeOk& ok) {
          consumer_tag_ = ok.consumer_tag;
          if (done) done();
        });
  };
  client(End::source).call<amqp::BasicQosOk>(qos, consume);
}

void Engine::cancel() {
  client(End::source)
      .call<amqp::BasicCancelOk>(amqp::BasicCancel{*consumer_tag_, false},
                                 [this](const amqp::BasicCancelOk&) { consumer_tag_.reset(); });
}

std::size_t Engine::requeue_refused() {
  const std::vector<std::uint64_t> tags = unsettled_.take_refused();
  for (const std::uint64_t tag : tags) endpoint(End::source)->requeue(tag);
  return tags.size();
}

void Engine::acknowledge_each() {
  for (const std::uint64_t tag : unsettled_.take_each_accepted())
    client(End::source).send(amqp::BasicAck{tag, false});
}

}  // namespace warren::shovel
