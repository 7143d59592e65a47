#include "node/net/socket_session.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "base/net/listening_socket.h"
#include "base/net/socket_round.h"
#include "node/broker/memory/client_rooms.h"
#include "node/broker/turn/client_turns.h"
#include "node/net/hang_up.h"
#include "node/net/peer_addresses.h"

namespace warren::server {

namespace {

constexpr std::size_t kPieces = 64;
constexpr std::size_t kEncryptedMax = 256 << 10;  // not yet sent
constexpr Millis kLingerMs = 30'000;  // for a peer to take what a finished connection still has to say

}  // namespace

void SocketShared::tick_sessions() {
  constexpr WorkUnits kTickCost = 4 * kMicrosecondOfWork;
  if (!tick_walk) tick_walk.emplace(broker.work(), sessions, kTickCost, [](const auto& session) { session->tick(); });
  if (!tick_walk->is_walking()) tick_walk->start();
}

SocketSession::SocketSession(SocketShared& shared, Socket socket, std::unique_ptr<TlsFilter> tls,
                             std::shared_ptr<const ClientProtocol> protocol)
    : shared_(shared),
      socket_(std::move(socket)),
      tls_(std::move(tls)),
      protocol_(std::move(protocol)),
      timers_(shared.loop.steady_ms(), shared.tls_handshake_ms),
      awaits_proxy_(protocol_->proxy_protocol.value_or(shared.proxy_protocol)) {}

broker::PeerInfo SocketSession::peer_info() const {
  broker::PeerInfo info = peer_addresses(socket_, proxy_);
  if (tls_) {
    const TlsFacts facts = connection_facts(*tls_);
    info.tls = true;
    info.tls_protocol = facts.protocol;
    info.tls_cipher = facts.cipher;
    info.cert_subject = facts.subject;
    info.cert_issuer = facts.issuer;
    info.cert_validity = facts.validity;
    info.cert_login = login_of(facts, shared_.cert_login);
    if (const auto& from = protocol_->client_id_from) info.cert_client_id = login_of(facts, *from);
  }
  return info;
}

void SocketSession::start() {
  shared_.broker.clients().turns().end_next();
  shared_.sessions.emplace(this, shared_from_this());
  if (!take_place(peer_info().peer_host)) return;
  if (!tls_ && !awaits_proxy_) begin_session();
  wait_readable();
}

void SocketSession::resume(std::string_view input, bool may_be_local) {
  shared_.broker.clients().turns().end_next();
  shared_.sessions.emplace(this, shared_from_this());
  awaits_proxy_ = false;
  broker::PeerInfo peer = peer_info();
  if (!take_place(peer.peer_host)) return;
  peer.loopback = peer.loopback && may_be_local;
  session_ = protocol_->make(*this, std::move(peer));
  read_on(feed(input));
}

/// One of the places for strangers, on the account of `address`. False: there is none, and it is closed.
bool SocketSession::take_place(const std::string& address) {
  const Millis now = shared_.loop.steady_ms();
  const auto gone = shared_.strangers.take(address, this, now);
  if (!gone) return true;
  if (shared_.strangers.worth_a_line(now))
    shared_.broker.log().warning(LogArea::connection,
                                 "{} connections have not logged in yet: new ones are refused, or replace one of the "
                                 "address with the most (the last one came from {})",
                                 shared_.strangers.size(), address);
  // A client that waits for the check of its login would take a bare close for a wrong password.
  if (broker::Client* waiting = (*gone)->client(); waiting != nullptr && (*gone)->session_->paused()) {
    waiting->close(broker::CloseReason::out_of_memory, "too many connections are waiting for their login");
    (*gone)->want_write();
  }
  (*gone)->close();
  return !closed_;
}

/// Offers what has come of a connection whose PROXY header is due. Gives how many bytes it took: more may be
/// needed, and are waited for. Nothing: it was no header, and the connection is closed.
std::optional<std::size_t> SocketSession::take_proxy_header(std::string_view bytes) {
  auto header = read_proxy_header(bytes);
  if (!header) {
    const broker::PeerInfo peer = peer_info();
    shared_.broker.log().warning(LogArea::connection, "closing connection {}:{} -> {}:{}: {}", peer.peer_host,
                                 peer.peer_port, peer.host, peer.port, header.error().text);
    close();
    return std::nullopt;
  }
  if (!*header) {
    kept_.assign(bytes);
    return 0;
  }
  kept_.clear();
  awaits_proxy_ = false;
  proxy_ = std::move(**header);
  if (proxy_->kind == ProxyHeader::Kind::known) {  // until here it counted as the proxy's
    shared_.strangers.leave(this);
    if (!take_place(proxy_->source)) return std::nullopt;
  }
  if (!tls_) begin_session();
  return proxy_->size;
}

void SocketSession::begin_session() {
  broker::PeerInfo peer = peer_info();
  peer.unread_ms = net::ms_since_last_data(socket_.native_handle());
  session_ = protocol_->make(*this, std::move(peer));
}

/// Until its login, a connection waits in one line with the listener, which thus accepts no faster than clients log in.
void SocketSession::move_behind_peers() {
  if (threaded_ || in_crowd_ || closed_ || !session_ || !session_->trusted()) return;
  if (shared_.io_threads != nullptr) return move_to_io_thread();
  if (shared_.sessions.size() > net::SocketRound::kSocketsMin) in_crowd_ = net::CrowdSocket::take(socket_);
}

/// The callbacks of a moved socket need no reference to the session, because close() drops them.
void SocketSession::wait_readable() {
  if (reading_ || closed_) return;
  reading_ = true;
  move_behind_peers();
  if (threaded_) return threaded_->when_readable(read_size_.get(read_max()), [this] { on_readable(); });
  if (in_crowd_) return in_crowd_->when_readable([this] { on_readable(); });
  socket_.async_wait(Socket::wait_read, [self = shared_from_this()](boost::system::error_code ec) {
    self->reading_ = false;
    if (self->threaded_ || self->in_crowd_) return self->wait_readable();  // the move has cancelled this wait
    if (ec || self->closed_) return;
    self->on_readable();
  });
}

void SocketSession::on_readable() {
  reading_ = false;
  shared_.loop.refresh(LoopWork::clients);
  if (shared_.after_pause.holds(shared_.loop.steady_ms())) [[unlikely]] {
    reading_ = true;
    return shared_.after_pause.then([self = shared_from_this()] {
      self->reading_ = false;
      self->wait_readable();
    });
  }
  if (threaded_) return read_from_thread();
  if (const auto window = tls_ ? broker::Protocol::BodyWindow() : body_window(); !window.body.empty())
    return read_body(window);
  char* buffer = shared_.buffer.data();
  const std::size_t kept = tls_ && !awaits_proxy_ ? 0 : kept_.size();  // what TLS keeps is plain text
  const std::size_t needed = kept + shared_.read_max;
  if (needed > shared_.buffer.size()) shared_.buffer.resize(needed), buffer = shared_.buffer.data();
  std::memcpy(buffer, kept_.data(), kept);
  const bool trusted = session_ && session_->trusted();
  const std::size_t most = trusted ? read_size_.get(read_max()) : std::min(kReadUntrustedMax, shared_.read_max);
  const ssize_t n = ::recv(descriptor(), buffer + kept, most, MSG_DONTWAIT);
  if (n <= 0) return end_input(n);
  if (!opened_counted_) shared_.strangers.heard(this, shared_.loop.steady_ms());
  if (!session_) timers_.heard(shared_.loop.steady_ms());
  auto got = static_cast<std::size_t>(n);
  std::size_t start = 0;
  if (awaits_proxy_) {
    const auto taken = take_proxy_header({buffer, kept + got});
    if (!taken) return;
    if (awaits_proxy_ || *taken == kept + got) return wait_readable();
    start = *taken;
    got = kept + got - *taken;
  } else {
    got += kept;
  }
  const bool full = trusted && static_cast<std::size_t>(n) == read_size_.get(shared_.read_max);
  const auto began = full ? ReadSize::Clock::now() : ReadSize::Clock::time_point();
  bool open;
  if (tls_) {
    open = feed_tls({buffer + start, got});
  } else {
    count_read(static_cast<std::size_t>(n));
    open = feed({buffer + start, got});
  }
  if (full) read_size_.adapt(ReadSize::Clock::now() - began, shared_.read_max);
  read_on(open);
}

/// A read has given nothing: the socket is empty, closed or broken.
void SocketSession::end_input(ssize_t result) {
  if (result < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)) return wait_readable();
  end_connection(result == 0 ? kClosedByClient : std::string("socket error: ") + std::strerror(errno));
}

void SocketSession::end_connection(const std::string& why) {
  reading_ = input_ended_ = true;  // Nothing more is read.
  end_after_debts(why);
}

/// Every end that the peer causes comes here, whether a read or a write has shown it.
void SocketSession::end_after_debts(const std::string& why) {
  const auto end = [this, why] {
    // A client that has closed only its own direction still gets the answers to its input.
    if (broker::Client* known = client(); known != nullptr && known->touched && !output_lost_) known->flush();
    if (session_ && !session_->finished()) session_->disconnected(why);
    close();
  };
  if (client() == nullptr) return end();
  if (std::exchange(awaits_debts_, true)) return client()->debts.review();
  client()->debts.end_input([this] { return unhandled_bytes(); },
                            [this, end] {
                              if (!closed_) shared_.broker.clients().turns().end_soon(*client(), end);
                            });
}

/// The end of the input is read only when kept_ holds no complete frame.
std::size_t SocketSession::unhandled_bytes() const {
  if (input_ended_) return session_->paused() ? 1 : 0;
  return std::max<std::size_t>(1, kept_.size() + unread_bytes());
}

/// A peer that has closed its socket answers the next write with a reset. The kernel still has the input that came before.
void SocketSession::lose_output(const std::string& why) {
  if (client() == nullptr || session_->finished() || !session_->trusted()) return drop(why);
  if (std::exchange(output_lost_, true)) return;
  end_after_debts(why);
  if (!closed_) discard_output();
}

void SocketSession::discard_output() {
  if (tls_) tls_->note_sent(tls_->outgoing().size());
  while (!closed_ && !session_->output().empty()) {
    session_->output().clear();
    session_->on_sent(shared_.loop.steady_ms());
  }
  if (session_->finished()) return close();
  if (std::exchange(output_pause_, false)) want_read();
}

void SocketSession::count_read(std::size_t bytes) {
  if (client() == nullptr) return;
  broker::SessionTraffic& traffic = session_->client().traffic();
  traffic.recv_oct += bytes;
  ++traffic.recv_cnt;
  shared_.broker.flow().count_bytes(bytes);
}

/// A body whose memory is promised is read in large parts, however many clients there are.
std::size_t SocketSession::read_max() {
  std::size_t most = shared_.broker.clients().rooms().read_limit();
  if (const auto* body = client() != nullptr ? &client()->memory.body : nullptr; body != nullptr && body->is_promised)
    most = std::max<std::size_t>(most, body->charge.bytes() - std::min(body->charge.bytes(), body->received));
  return std::min(most, shared_.read_max);
}

void SocketSession::count_kept() {
  if (broker::Client* known = client())
    known->memory.unread_input.set(shared_.broker.memory().account(MemoryUse::unread_input), kept_.size());
}

broker::Protocol::BodyWindow SocketSession::body_window() {
  if (!session_ || !kept_.empty() || session_->paused()) return {};
  return session_->body_window();
}

/// Reads parts of a large body straight into its block, and what follows each into the buffer.
void SocketSession::read_body(broker::Protocol::BodyWindow window) {
  // Enough for the frames that begin the next message, and little of its body.
  constexpr std::size_t kBehindBody = 4096;
  for (std::size_t total = 0; !window.body.empty() && total < shared_.read_max; window = body_window()) {
    const std::size_t behind = window.gap != 0 ? window.gap : std::min(kBehindBody, shared_.buffer.size());
    std::array<iovec, 2> vectors{{{window.body.data(), window.body.size()}, {shared_.buffer.data(), behind}}};
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = vectors.size();
    const ssize_t n = ::recvmsg(descriptor(), &message, MSG_DONTWAIT);
    if (n <= 0) return end_input(n);
    const auto got = static_cast<std::size_t>(n);
    const std::size_t of_body = std::min(got, window.body.size());
    count_read(got);
    if (!feed({window.body.data(), of_body})) return;
    const std::string_view rest(shared_.buffer.data(), got - of_body);
    if (!kept_.empty())
      kept_.append(rest);
    else if (!rest.empty() && !feed(rest))
      return;
    if (rest.size() < behind) break;
    total += got;
  }
  read_on(true);
}

void SocketSession::read_on(bool open) {
  if (open && session_ && session_->paused()) return;  // want_read comes
  output_pause_ = open && session_ && output_full();
  if (output_pause_) return;
  if (open) wait_readable();
}

/// Offers bytes to the session and keeps the rest. False when the connection has closed.
bool SocketSession::feed(std::string_view bytes) {
  if (const broker::Client* known = client(); known != nullptr && known->is_leaving) [[unlikely]]
    shared_.broker.clients().turns().end_now(*known);
  feeding_ = true;
  std::size_t done = 0;
  if (bytes.empty() && session_->holds_input()) session_->on_bytes({}, shared_.loop.steady_ms());
  while (done < bytes.size() && !session_->finished()) {
    const std::size_t n = session_->on_bytes(bytes.substr(done), shared_.loop.steady_ms());
    done += n;
    if (n == 0 || session_->paused()) break;
  }
  feeding_ = false;
  if (session_->finished()) done = bytes.size();  // nobody takes it any more
  note_opened();
  if (done == bytes.size()) {
    if (kept_.capacity() > 4096) std::string().swap(kept_);
    kept_.clear();
  } else {
    kept_.assign(bytes.substr(done));
  }
  count_kept();
  output_pause_ = output_full();
  if (client() != nullptr && (session_->finished() || !session_->output().empty()))
    shared_.broker.clients().touch(session_->client());
  return !closed_;
}

bool SocketSession::feed_tls(std::string_view ciphertext) {
  if (!tls_->established()) {
    hand_over(ciphertext);
    return false;  // read on when it is back
  }
  constexpr std::size_t kDecryptedAhead = 32 << 10;  // of earlier reads, that OpenSSL may still hold
  count_read(0);  // one read of the socket, whose bytes count as they are decrypted
  for (std::size_t gap = 0;;) {
    const auto window = body_window();
    const std::size_t kept = kept_.size();
    std::span<char> into = window.body;
    if (into.empty()) {
      const std::size_t room = gap != 0 ? gap : ciphertext.size() + kDecryptedAhead;
      if (shared_.plain.size() < kept + room) shared_.plain.resize(kept + room);
      kept_.copy(shared_.plain.data(), kept);
      into = {shared_.plain.data() + kept, room};
    }
    const auto got = tls_->read(ciphertext, into);
    tls_ended_ = !got && got.error().code == Errc::cancelled && session_->paused();
    if (tls_ended_) break;
    if (!got) return take_plain(got.error(), {});
    if (*got == 0) break;
    if (broker::Client* known = client()) known->traffic().recv_oct += *got;
    shared_.broker.flow().count_bytes(*got);
    if (!feed({into.data() - kept, kept + *got})) return false;
    gap = window.gap;
  }
  if (!tls_->outgoing().empty()) write_some();
  return !closed_;
}

/// Until the step is done nothing is read or written, and only close() is called.
void SocketSession::hand_over(std::string_view ciphertext) {
  handed_over_ = true;
  shared_.handshakes.take(std::move(tls_), ciphertext, [self = shared_from_this()](Handshakes::Step step) {
    if (self->closed_) return;
    self->handed_over_ = false;
    self->tls_ = std::move(step.tls);
    self->read_on(self->take_plain(step.result, step.plain));
  });
}

/// False when the connection has closed.
bool SocketSession::take_plain(const Result<void>& result, const std::string& plain) {
  if (tls_->established() && !session_) begin_session();
  if (!result) {
    if (session_ && !plain.empty()) feed(plain);  // what came before the end still counts
    if (session_ && result.error().code == Errc::cancelled) {  // the peer has closed TLS in order
      write_some();
      if (!closed_) end_connection(result.error().text);
      return false;
    }
    if (session_) session_->disconnected(result.error().text);
    else
      shared_.broker.log().warning(LogArea::connection, "TLS connection refused: {}", result.error().text);
    write_some();
    close();
    return false;
  }
  if (!session_) {
    write_some();
    return !closed_;
  }
  count_read(plain.size());
  const bool open = feed(plain);
  if (!tls_->outgoing().empty()) write_some();
  return open;
}

/// From open on it counts as a client; until then as a stranger, of whom there may be so many.
void SocketSession::note_opened() {
  if (opened_counted_ || !session_->trusted()) return;
  opened_counted_ = true;
  shared_.strangers.leave(this);
}

bool SocketSession::output_full() const { return session_->output().size() > session_->output_max(); }

void SocketSession::want_read() {
  if (closed_ || reading_ || feeding_ || output_pause_) return;
  // From the loop, not from here: the broker is in the middle of something.
  shared_.loop.post([self = shared_from_this()] {
    if (self->closed_ || self->reading_ || !self->session_) return;
    self->shared_.loop.refresh(LoopWork::clients);
    if (self->session_->paused()) return;
    if (!self->kept_.empty() || self->session_->holds_input()) {
      const std::string bytes = std::move(self->kept_);
      self->kept_.clear();
      if (!self->feed(bytes)) return;
    }
    if (self->session_->paused() || self->output_pause_) return;
    if (self->tls_ended_ && !self->session_->finished()) return self->read_on(self->feed_tls({}));
    self->wait_readable();
  });
}

std::size_t SocketSession::unread_bytes() const {
  if (threaded_ && !closed_) return threaded_->unread_bytes();
  int bytes = 0;
  return !closed_ && ::ioctl(descriptor(), FIONREAD, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

std::size_t SocketSession::unsent_bytes() const {
  if (closed_) return 0;
  return threaded_ ? threaded_->unsent_bytes() : tls_ ? tls_->outgoing().size() : 0;
}

int SocketSession::descriptor() const {
  if (in_crowd_) return in_crowd_->descriptor();
  return threaded_ ? threaded_->descriptor() : const_cast<Socket&>(socket_).native_handle();
}

bool SocketSession::has_sent_within(Millis time) const {
  return !closed_ && net::ms_since_last_send(descriptor()) < time;
}

bool SocketSession::has_hung_up() const { return closed_ || server::has_hung_up(descriptor()); }

bool SocketSession::has_hung_up_in_stall() const {
  return !closed_ && server::has_hung_up_in_stall(descriptor(), shared_.loop.running());
}

void SocketSession::want_write() {
  if (closed_ || writing_) return;
  write_some();
}

void SocketSession::write_some() {
  if (closed_) return;
  if (output_lost_) return discard_output();
  if (threaded_) return write_to_thread();
  auto* output = session_ ? &session_->output() : nullptr;
  for (;;) {
    std::array<iovec, kPieces> vectors;
    std::size_t count = 0, total = 0;
    std::array<std::string_view, kPieces> pieces;
    if (tls_) {
      const std::size_t ahead = session_ ? std::min(kEncryptedMax, session_->output_max()) : 0;
      if (output != nullptr && tls_->established() && tls_->outgoing().empty()) tls_->encrypt(*output, ahead);
      count = tls_->outgoing().empty() ? 0 : 1;
      pieces[0] = tls_->outgoing();
    } else {
      count = output != nullptr ? output->gather(pieces) : 0;
    }
    if (count == 0) break;
    for (std::size_t i = 0; i < count; ++i) {
      vectors[i] = {const_cast<char*>(pieces[i].data()), pieces[i].size()};
      total += pieces[i].size();
    }
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = count;
    const ssize_t n = ::sendmsg(descriptor(), &message, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n < 0) {
      if (errno == EINTR) continue;
      if (errno == EAGAIN || errno == EWOULDBLOCK) return wait_writable();
      return lose_output(std::string("socket error: ") + std::strerror(errno));
    }
    const auto sent = static_cast<std::size_t>(n);
    if (tls_)
      tls_->note_sent(sent);
    else
      output->consume(sent);
    note_sent(sent);
    if (sent < total) return wait_writable();
  }
  if (session_ && session_->finished()) close();
}

void SocketSession::note_sent(std::size_t bytes) {
  constexpr std::size_t kBytesPerUnit = 8;
  shared_.broker.work().budget().pay(static_cast<WorkUnits>(bytes / kBytesPerUnit));
  if (broker::Client* known = client()) {
    known->traffic().send_oct += bytes;
    ++known->traffic().send_cnt;
  }
  if (session_) session_->on_sent(shared_.loop.steady_ms());
  if (output_pause_ && session_->output().size() < session_->output_max() / 2) {
    output_pause_ = false;
    want_read();
  }
}

void SocketSession::wait_writable() {
  if (writing_ || closed_) return;
  writing_ = true;
  if (threaded_) return wait_for_thread_output();
  if (in_crowd_) return in_crowd_->when_writable([this] { on_writable(); });
  socket_.async_wait(Socket::wait_write, [self = shared_from_this()](boost::system::error_code) { self->on_writable(); });
}

void SocketSession::on_writable() {
  writing_ = false;
  if (closed_) return;
  shared_.loop.refresh(LoopWork::clients);
  write_some();
}

/// Nobody reads the socket of a client that an alarm blocks, so nobody else would notice that it went; and half a message
/// of its could keep the alarm up.
void SocketSession::look_for_peer() {
  if (awaits_debts_) return;
  if (threaded_ && !reading_)
    if (const auto written = threaded_->check_output(); !written) return lose_output(written.error().text);
  const bool is_held = session_->held_in_message();
  const broker::Client* known = client();
  // A client that has given up a waiting request would keep its deliveries until the outage ends.
  const bool ends_at_close = is_held || (known != nullptr && session_->paused() &&
                                         shared_.broker.clients().rooms().requests().has_request_of(known->id()));
  if (!ends_at_close && (known == nullptr || known->flow.waits_since == 0 ||
                         known->flow.last_reason != broker::WaitReason::body_memory))
    return;
  // A body that waits for memory may be complete in the socket, so only a reset limits its wait.
  pollfd socket{descriptor(), ends_at_close ? short{POLLRDHUP} : short{0}, 0};
  if (::poll(&socket, 1, 0) != 1 || (is_held && session_->peer_gone())) return;
  ends_at_close && !client()->debts.outstay_peer() ? drop(kClosedByClient) : lose_output(kClosedByClient);
}

void SocketSession::tick() {
  if (closed_ || (client() != nullptr && client()->is_leaving)) return;
  if (session_) {
    move_behind_peers();  // a client may send nothing after its login
    session_->tick();
    if (!closed_) look_for_peer();
    if (!closed_ && client() != nullptr) client()->debts.tick();
    if (closed_ || !session_->finished()) return;
    const Millis now = shared_.loop.running_ms();
    if (finished_ == 0) finished_ = now;
    if (now - finished_ > kLingerMs) close();
    return;
  }
  if (timers_.tick(shared_.loop.steady_ms(), {handed_over_}, *this) == broker::ConnectionTimers::Due::deadline)
    drop("no PROXY header or TLS handshake in time");
}

void SocketSession::drop(const std::string& why) {
  if (const broker::Client* known = client(); awaits_debts_ && !known->over() && !known->debts.is_clear())
    shared_.broker.log().warning(LogArea::connection, "connection {} ends, and gives up the rest of its input: {}",
                                 known->name(), why);
  if (session_) session_->disconnected(why);
  close();
}

void SocketSession::close() {
  if (closed_) return;
  closed_ = true;
  constexpr WorkUnits kCloseCost = 30 * kMicrosecondOfWork;
  shared_.broker.work().budget().pay(kCloseCost);
  shared_.strangers.leave(this);
  if (threaded_) threaded_->close();
  in_crowd_.reset();
  boost::system::error_code ignored;
  socket_.shutdown(Socket::shutdown_both, ignored);
  socket_.close(ignored);
  // The session may be on the stack of whoever closes it; it goes with the next turn.
  const auto remove = [this] {
    shared_.loop.post([self = shared_from_this()] {
      self->session_.reset();
      self->shared_.sessions.erase(self.get());
    });
  };
  if (client() == nullptr) return remove();
  client()->debts.abandon_deletions();
  client()->debts.when_paid(remove);
}

}  // namespace warren::server
