#include "tests/simulation/protocols/wire_client.h"

namespace warren::simulation {

WireClient::WireClient(Shared& shared, std::string name, std::string heartbeat)
    : world_(shared.world),
      shared_(shared),
      name_(std::move(name)),
      heartbeat_(std::move(heartbeat)) {
  act_soon();
}

void WireClient::act_soon() {
  world_.after(world_.prng.between(1, 100'000), [this] {
    act();
    act_soon();
  });
}

void WireClient::act() {
  constexpr Micros kPatience = 5'000'000, kHeartbeatGap = 1'000'000;
  if (!socket_) return dial();
  if (absent_ || world_.now() - heard_at_ > kPatience) return hang_up();
  if (restless() && world_.prng.chance(1, 120)) return hang_up(world_.prng.chance(1, 3));
  if (!open_) return;
  if (world_.now() - beat_at_ >= kHeartbeatGap) {
    beat_at_ = world_.now();
    send(heartbeat_);
  }
  work();
}

void WireClient::dial() {
  ++connection_attempts_;
  if (absent_) return;
  socket_ = shared_.network.dial(
      shared_.make_session,
      {[this](std::string_view bytes) { on_bytes(bytes); }, [this] { hang_up(); }});
  if (!socket_) return;
  say("connects");
  heard_at_ = world_.now();
  greet();
}

void WireClient::send(std::string bytes) {
  if (socket_) socket_->send(std::move(bytes));
}

void WireClient::hang_up(bool silent) {
  if (!socket_) return;
  say("leaves{}", silent ? " silently" : "");
  std::exchange(socket_, nullptr)->close(silent);
  open_ = false;
  input_.clear();
  connection_ended();
}

void WireClient::on_bytes(std::string_view bytes) {
  heard_at_ = world_.now();
  const std::string input = std::exchange(input_, {}).append(bytes);
  std::string_view rest = input;
  while (socket_) {
    const std::size_t size = take(rest);
    if (size == 0) return void(input_ = rest);
    rest.remove_prefix(size);
  }
}

}  // namespace warren::simulation
