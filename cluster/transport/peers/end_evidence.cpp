#include "cluster/transport/peers/end_evidence.h"

#include <utility>

#include "base/error_cause.h"

namespace warren::transport {

std::uint16_t EndEvidence::on_opening(const std::string& address, std::uint16_t port) {
  next_idle_ = std::make_unique<IdleConnection>(address, port);
  return next_idle_->source_port();
}

/// The peer has accepted a new stream, so it does not watch the former idle connection any more.
void EndEvidence::on_peer_reached(bool has_direct_connection) {
  has_left_port_ = false;
  own_idle_ = std::move(next_idle_);
  if (has_direct_connection) own_idle_.reset();
  if (own_idle_) own_idle_->connect();
}

/// Later failures do not withdraw the finding. The host may have gone, or a new process may be
/// starting there. A stopped application has lost its clients and transient queues, too.
void EndEvidence::on_dial_failed(const Error& why) {
  if (why.cause == Cause::port_closed || why.cause == Cause::other_node_answered ||
      why.cause == Cause::app_not_running)
    has_left_port_ = true;
}

void EndEvidence::on_peer_called(const std::string& address, std::uint32_t announced_port) {
  peers_.release();
  caller_address_ = address.substr(0, address.find('%'));
  announced_port_ = announced_port;
  closed_while_up_since_.reset();
}

bool EndEvidence::on_accepted(int descriptor, const std::string& address, std::uint16_t port) {
  if (!is_announced(address, port)) return false;
  peers_.hold(descriptor);
  return true;
}

void EndEvidence::on_not_idle(const std::string& address, std::uint16_t port) {
  if (is_announced(address, port)) peers_.release();
}

void EndEvidence::on_receiving_over(int descriptor) {
  announced_port_ = 0;
  peers_.hold(descriptor);
}

void EndEvidence::tick(Millis now, bool is_pair_up) {
  constexpr Millis kPairFallsWithinMs = 1'000;
  const bool watches_idle_connection = announced_port_ != 0;
  // A new connection, whose pair is not up yet, keeps its time limit.
  if (std::exchange(was_pair_up_, is_pair_up) && !is_pair_up) own_.outlast_cut();
  if (!is_pair_up) {
    if (!watches_idle_connection) peers_.discard_input();
  } else if (watches_idle_connection && peers_.is_closed_by_peer()) {
    // If the streams outlive the idle connection, something on the way has closed it.
    if (!closed_while_up_since_) closed_while_up_since_ = now;
    if (now - *closed_while_up_since_ >= kPairFallsWithinMs) peers_.release();
  }
}

void EndEvidence::close() {
  own_idle_.reset();
  next_idle_.reset();
  announced_port_ = 0;
  own_.release();
  peers_.release();
}

}  // namespace warren::transport
