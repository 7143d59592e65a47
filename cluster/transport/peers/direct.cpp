#include "cluster/transport/peers/direct.h"

#include <sys/socket.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <utility>

#include "cluster/transport/auth/crypto.h"
#include "cluster/transport/auth/direct_greeting.h"
#include "cluster/transport/peers/lane_decoder.h"
#include "cluster/transport/peers/peer_streams.h"
#include "cluster/transport/sockets/send_backlog.h"

namespace warren::transport {
namespace {

using boost::system::error_code;

constexpr std::chrono::milliseconds kGreetingDeadline{2'000};
/// The most bytes that one turn of the event loop reads from or writes to one peer.
constexpr std::size_t kTurnBytes = 256u << 10;

/// Starts a handshake, and calls `done` on the event loop if `owner` still exists by then.
template <class Done>
std::unique_ptr<DirectTlsHandshake> start_handshake(net::Socket& socket, net::TlsRole role,
                                                    DirectKey key, const std::weak_ptr<void>& owner,
                                                    Done done) {
  return std::make_unique<DirectTlsHandshake>(
      socket.native_handle(), role, std::move(key),
      [loop = socket.get_executor(), owner, done](DirectTlsHandshake::Outcome tls) {
        boost::asio::post(loop, [owner, done, tls = std::move(tls)] {
          if (const auto alive = owner.lock()) done(tls);
        });
      });
}

void log_tls_failure(PeerNetCore& core, const std::string& why) {
  core.log.warning(LogArea::cluster,
                   "no direct connection to a peer, queue traffic uses gRPC: reason=\"{}\"", why);
}

}  // namespace

// ---- the sending end

DirectOut::DirectOut(std::shared_ptr<PeerNetCore> core, std::shared_ptr<OutStream> stream)
    : core_(std::move(core)),
      stream_(std::move(stream)),
      connection_(*core_->options.loop.io),
      timer_(*core_->options.loop.io) {}

void DirectOut::connect(Session& session, std::uint64_t number, std::function<void(bool)> done) {
  done_ = std::move(done);
  DirectGreeting greeting;
  greeting.session_id = session.proved.session_id;
  greeting.number = ++session.counter;
  greeting.stream = number;
  const std::string request = direct_request(number);
  const auto proof = [&](const char* method) {
    return call_proof(session.proved.key, greeting.session_id, greeting.number, method, request);
  };
  greeting.proof = proof(kDirectMethod);
  greeting_ = greeting_bytes(greeting);
  answer_ = proof(kDirectLabel);
  key_ = {session.proved.terms(), proof(kDirectTlsLabel)};
  timer_.expires_after(kGreetingDeadline);
  timer_.async_wait([self = shared_from_this(), where = session.address](error_code ended) {
    if (ended || !self->done_ || self->handshake_) return;
    self->core_->swallowed(where);
    self->finish(false);
  });
  dialler_.dial(core_->options.loop.io->get_executor(), {session.address, session.port},
                [this](Result<net::Socket> socket) {
                  const auto self = shared_from_this();
                  socket ? greet(std::move(*socket)) : finish(false);
                });
}

void DirectOut::greet(net::Socket socket) {
  connection_.socket() = std::move(socket);
  const int fd = connection_.socket().native_handle();
  send_promptly(fd);
  hold_back(fd, stream_->pace().backlog_bytes());
  boost::asio::async_write(connection_.socket(), boost::asio::buffer(greeting_),
                           [self = shared_from_this()](error_code broke, std::size_t) {
                             broke ? self->finish(false) : self->check_answer();
                           });
}

void DirectOut::check_answer() {
  greeting_.resize(answer_.size());
  boost::asio::async_read(
      connection_.socket(), boost::asio::buffer(greeting_),
      [self = shared_from_this()](error_code broke, std::size_t) {
        const bool proved = !broke && equal_secret(self->greeting_, self->answer_);
        proved && self->key_.terms.wire == Wire::tls ? self->start_tls() : self->finish(proved);
      });
}

void DirectOut::start_tls() {
  if (!done_) return;
  timer_.expires_after(DirectTlsHandshake::kDeadline);
  timer_.async_wait([self = shared_from_this()](error_code ended) {
    if (ended || !self->done_) return;
    log_tls_failure(*self->core_, "TLS: the handshake did not end in time");
    self->finish(false);
  });
  handshake_ = start_handshake(connection_.socket(), net::TlsRole::client, std::move(key_),
                               weak_from_this(), [this](const DirectTlsHandshake::Outcome& tls) {
                                 if (!done_) return;
                                 if (!tls) log_tls_failure(*core_, tls.error().text);
                                 finish(tls.has_value(), tls ? *tls : nullptr);
                               });
}

void DirectOut::finish(bool taken, std::shared_ptr<net::TlsFilter> tls) {
  const auto done = std::exchange(done_, nullptr);
  if (!done) return;
  dialler_.cancel();
  timer_.cancel();
  handshake_.reset();
  greeting_.clear();
  if (taken) connection_.establish(std::move(tls));
  done(taken);
}

void DirectOut::write_soon() {
  if (std::exchange(waiting_, true)) return;
  // The write runs after the handlers that are already ready, so their frames join the same write.
  boost::asio::post(core_->options.loop.io->get_executor(),
                    [self = shared_from_this()] { self->write(); });
}

/// Updates the estimate of the link's speed from the time that the message had to wait.
void DirectOut::wrote() {
  using std::chrono::steady_clock, std::chrono::milliseconds;
  milliseconds waited{0};
  if (waits_since_)
    waited = std::chrono::duration_cast<milliseconds>(steady_clock::now() - *waits_since_);
  waits_since_.reset();
  if (stream_->pace().wrote(std::exchange(writing_bytes_, 0), waited))
    connection_.limit_backlog(stream_->pace().backlog_bytes());
}

/// Frames stay in their lanes while the socket is full, so a heartbeat can still overtake them.
void DirectOut::write_to_thread(net::ThreadedSocket& socket) {
  if (const Result<> sent = socket.check_output(); !sent)
    return stream_->direct_broke(sent.error().text);
  WritePace& pace = stream_->pace();
  for (const net::WriteReport& report : socket.take_reports())
    if (pace.wrote(report.bytes, report.waited)) connection_.limit_backlog(pace.backlog_bytes());
  for (std::size_t written = 0; written < kTurnBytes && socket.has_room(pace.bytes());) {
    Rope message;
    if (!stream_->next_write(message)) return;
    written += message.size();
    socket.write(std::move(message));
  }
  waiting_ = true;
  connection_.when_writable([self = shared_from_this()] { self->write(); });
}

void DirectOut::write() {
  waiting_ = false;
  if (net::ThreadedSocket* socket = connection_.threaded()) return write_to_thread(*socket);
  for (std::size_t written = 0; stream_ != nullptr;) {
    if (written >= kTurnBytes) return write_soon();
    if (writing_bytes_ == 0) {
      if (!stream_->next_write(message_)) return;
      writing_bytes_ = message_.size();
      if (const Result<> begun = connection_.begin_write(message_); !begun)
        return stream_->direct_broke(begun.error().text);
    }
    const Result<bool> flushed = connection_.flush();
    if (!flushed) return stream_->direct_broke(flushed.error().text);
    if (!*flushed) {
      waiting_ = true;
      if (!waits_since_) waits_since_ = std::chrono::steady_clock::now();
      return connection_.when_writable([self = shared_from_this()] { self->write(); });
    }
    written += writing_bytes_;
    wrote();
  }
}

void DirectOut::close() {
  done_ = nullptr;
  stream_ = nullptr;
  dialler_.cancel();
  timer_.cancel();
  handshake_.reset();
  connection_.close();
}

// ---- the receiving end

DirectIn::DirectIn(std::shared_ptr<PeerNetCore> core, std::string answer, DirectKey key)
    : core_(std::move(core)),
      connection_(*core_->options.loop.io),
      timer_(*core_->options.loop.io),
      answer_(std::move(answer)),
      key_(std::move(key)) {}

bool DirectIn::take(int fd) { return net::adopt(connection_.socket(), fd); }

void DirectIn::begin(std::shared_ptr<InStream> stream) {
  const ssize_t n = ::send(connection_.socket().native_handle(), answer_.data(), answer_.size(),
                           MSG_DONTWAIT | MSG_NOSIGNAL);
  if (n != static_cast<ssize_t>(answer_.size())) return close();
  key_.terms.wire == Wire::clear ? attach(std::move(stream), nullptr) : start_tls(stream);
}

/// If the handshake fails, the peer notices that as well and continues over gRPC.
void DirectIn::start_tls(const std::shared_ptr<InStream>& stream) {
  // The opener's deadline must pass first, or it could use a connection that is closed here.
  timer_.expires_after(2 * DirectTlsHandshake::kDeadline);
  timer_.async_wait([self = shared_from_this()](error_code ended) {
    if (!ended && self->handshake_) self->close();
  });
  const std::weak_ptr<InStream> wanted = stream;
  handshake_ =
      start_handshake(connection_.socket(), net::TlsRole::server, std::move(key_), weak_from_this(),
                      [this, wanted](const DirectTlsHandshake::Outcome& tls) {
                        if (!handshake_) return;
                        if (!tls) log_tls_failure(*core_, tls.error().text);
                        const auto receiver = wanted.lock();
                        if (!tls || !receiver) return close();
                        handshake_.reset();
                        timer_.cancel();
                        core_->enter([&] { attach(receiver, *tls); });
                      });
}

void DirectIn::attach(std::shared_ptr<InStream> stream, std::shared_ptr<net::TlsFilter> tls) {
  connection_.establish(std::move(tls), std::make_unique<LaneDecoder>());
  stream_ = std::move(stream);
  stream_->take_direct(shared_from_this());
}

void DirectIn::read_on() {
  if (stream_ == nullptr || std::exchange(waiting_, true)) return;
  connection_.when_readable([self = shared_from_this()] {
    self->waiting_ = false;
    self->core_->enter([&self] { self->read(); });
  });
}

Result<> DirectIn::read_frames(std::vector<LaneFrame>& frames) {
  if (connection_.threaded() == nullptr)
    return connection_.read(kTurnBytes, core_->buffer, reader_, frames);
  auto chunks = connection_.read_chunks();
  if (!chunks) return chunks.error();
  LaneDecoder::unpack(*chunks, frames);
  return {};
}

void DirectIn::read() {
  if (stream_ == nullptr) return;
  std::vector<LaneFrame> frames;
  const bool was_unused = !connection_.has_received();
  const Result<> decoded = read_frames(frames);
  // Without a byte, the peer has either not written yet, or abandoned the connection for gRPC.
  if (!connection_.has_received()) return decoded ? read_on() : close();
  if (was_unused) stream_->on_direct_used(connection_.descriptor());
  if (!decoded) return stream_->direct_broke(decoded.error().text);
  if (stream_->take_frames(std::move(frames))) read_on();
}

void DirectIn::close() {
  timer_.cancel();
  handshake_.reset();
  stream_ = nullptr;
  connection_.close();
}

}  // namespace warren::transport
