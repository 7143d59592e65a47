#include "node/bridges/local_link.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "node/clients/link_publishes.h"

namespace warren::server {

namespace {

constexpr std::size_t kStep = 32 << 10;  // bytes each way in one step
constexpr std::size_t kLocalPieces = 64;
constexpr std::size_t kRefusedCopyBytesMax = 16 << 20;  // Beyond it, the session gets no input.

/// As in RabbitMQ, a shovel may read and write in its whole vhost. A URI with a user name gives it
/// that user's rights instead.
access::Identity identity_of(const shovel::Uri& uri) {
  if (uri.user) return {*uri.user};
  access::TokenLogin login;
  login.user = "none";
  login.tags = {"impersonator"};  // messages keep their user_id
  for (const char* scope : {"configure:*/*", "read:*/*/*", "write:*/*/*"})
    login.scopes.push_back(*access::parse_scope(scope));
  return access::Identity(std::make_shared<const access::TokenLogin>(std::move(login)));
}

broker::PeerInfo peer_of(const shovel::Uri& uri, const std::string& name) {
  broker::PeerInfo peer;
  peer.loopback = true;
  peer.name = name;
  if (!uri.password) peer.known = identity_of(uri);  // otherwise it logs in normally
  return peer;
}

/// Takes up to `most` bytes from the front.
void take(OutputBuffer& output, std::string& to, std::size_t most) {
  while (!output.empty() && to.size() < most) {
    std::array<std::string_view, kLocalPieces> pieces;
    const std::size_t count = output.gather(pieces);
    std::size_t taken = 0;
    for (std::size_t i = 0; i < count && to.size() < most; ++i) {
      const std::string_view part = pieces[i].substr(0, most - to.size());
      to += part;
      taken += part.size();
    }
    output.consume(taken);
  }
}

}  // namespace

LocalLink::LocalLink(SocketShared& shared, LinkUser& user, const shovel::Uri& uri,
                     const std::string& name)
    : shared_(shared), user_(&user) {
  session_ = shared.local_protocol(*this, peer_of(uri, name));
}

void LocalLink::begin() {
  shared_.loop.post([self = shared_from_this()] {
    if (self->user_ == nullptr) return;
    self->shared_.loop.refresh();
    self->user_->on_connected();
    self->want_step();
  });
}

void LocalLink::want_step() {
  if (wanted_ || user_ == nullptr) return;
  wanted_ = true;
  shared_.loop.post([self = shared_from_this()] {
    self->wanted_ = false;
    if (self->user_ == nullptr) return;
    self->shared_.loop.refresh();
    self->step();
  });
}

void LocalLink::step() {
  const LongTurns::Watch watch(shared_.loop.long_turns(), user_->cause());
  const bool more = to_session();
  if (from_session() || more) want_step();
}

bool LocalLink::to_session() {
  broker::Protocol& connection = *session_;
  if (broker::LinkPublishes* state = user_->repeats_refused() ? publishes() : nullptr) {
    user_->exchange_state(*state);
    if (state->kept_bytes >= kRefusedCopyBytesMax) return false;
  }
  if (connection.paused() || session_->output().size() > connection.output_max()) return false;
  amqp::Output* output = user_->output();
  if (output == nullptr) return false;
  const std::size_t before = kept_.size();
  take(*output, kept_, before + kStep);
  session_->client().traffic().recv_oct += kept_.size() - before;
  std::size_t done = 0;
  while (done < kept_.size() && !connection.finished()) {
    const std::size_t taken =
        connection.on_bytes(std::string_view(kept_).substr(done), shared_.loop.steady_ms());
    done += taken;
    if (taken == 0 || connection.paused()) break;
  }
  kept_.erase(0, done);
  if (done > 0) shared_.broker.clients().touch(session_->client());
  return !output->empty() && !connection.paused();
}

bool LocalLink::from_session() {
  if (!user_->reads()) return false;
  OutputBuffer& output = session_->output();
  incoming_.clear();
  take(output, incoming_, kStep);
  if (incoming_.empty()) {
    std::string().swap(incoming_);
    if (!session_->finished()) return false;
    std::exchange(user_, nullptr)->on_failed("the connection was closed");
    return false;
  }
  session_->client().traffic().send_oct += incoming_.size();
  session_->on_sent(shared_.loop.steady_ms());
  user_->on_bytes(incoming_);
  return user_ != nullptr && (!output.empty() || session_->finished());
}

void LocalLink::tick() {
  if (user_ == nullptr) return;
  session_->tick();
  want_step();
}

void LocalLink::close() {
  if (user_ == nullptr) return;
  if (!session_->finished()) to_session();
  user_ = nullptr;
  // The session is destroyed later, because it may be on the caller's stack.
  shared_.loop.post([self = shared_from_this()] { self->session_.reset(); });
}

}  // namespace warren::server
