#include "base/net/threads/socket_pump.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <iterator>
#include <system_error>
#include <utility>

namespace warren::net {

namespace {

constexpr std::size_t kPiecesPerSend = 64;
constexpr std::size_t kCiphertextPerSend = 256 << 10;
/// TLS and the codec answer some input themselves. Above this many unsent bytes, reading stops.
constexpr std::size_t kAnswersMax = 2 << 20;

Error socket_error() {
  return make_error(Errc::io, "socket error: " + std::generic_category().message(errno));
}

}  // namespace

SocketPump::SocketPump(int descriptor, std::shared_ptr<TlsFilter> tls,
                       std::unique_ptr<StreamCodec> codec, ReadBuffers& buffers)
    : descriptor_(descriptor), tls_(std::move(tls)), codec_(std::move(codec)), buffers_(buffers) {
  // The filter and the codec may bring unsent bytes along.
  exchange.output.writing = encoded_bytes();
}

void SocketPump::note_events(std::uint32_t events) {
  if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR | EPOLLPRI)) != 0) reads_until_empty_ = true;
  if ((events & EPOLLIN) != 0 || reads_until_empty_) is_readable_ = true;
  if ((events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0) is_writable_ = true;
}

SocketPump::Outcome SocketPump::step() {
  Outcome outcome;
  std::unique_lock guard(exchange.lock);
  outcome.is_closed = exchange.is_closed;
  const std::size_t read_size = outcome.is_closed ? 0 : begin_read();
  if (!blocked_since_) take_batch();
  guard.unlock();
  if (read_size != 0) read(read_size, outcome);
  write(outcome);
  return outcome;
}

void SocketPump::close() {
  is_closed_ = true;
  // The loop has set this flag before it asked for the close, so no lock is needed.
  if (!exchange.keeps_connection) ::shutdown(descriptor_, SHUT_RDWR);
  ::close(descriptor_);
  const std::lock_guard guard(exchange.lock);
  buffers_.waiting_bytes -= std::exchange(exchange.input.memory, 0);
}

// ---- input

/// Returns the number of bytes that may be read. Requires: the exchange is locked.
std::size_t SocketPump::begin_read() {
  SocketExchange::Input& input = exchange.input;
  if (!(is_readable_ || failure_) || input.end || input.is_refused) return 0;
  std::size_t size = input.memory < input.read_size * 3 / 2 ? input.read_size : 0;
  // The input of blocked publishers may fill the budget for a long time. Other connections go on.
  if (!is_exempt_ && buffers_.waiting_bytes > ReadBuffers::kWaitingMax)
    size = input.is_awaited ? size / kReducedReadDivisor : 0;
  if (size != 0) input.last_read = size;
  input.is_stalled = size == 0;
  input.is_reading = size != 0;
  return size;
}

void SocketPump::read(std::size_t size, Outcome& outcome) {
  std::vector<InputChunk> chunks;
  const Result<> received = receive_chunks(size, chunks, outcome);
  if (outcome.bytes != 0 && chunks.empty()) chunks.emplace_back();
  std::size_t memory = 0;
  for (const InputChunk& chunk : chunks) memory += memory_of(chunk);
  buffers_.waiting_bytes += memory;
  outcome.has_more = received && (is_readable_ || failure_);

  SocketExchange::Input& input = exchange.input;
  const std::lock_guard guard(exchange.lock);
  if (input.chunks.empty())
    input.chunks.swap(chunks);
  else
    std::move(chunks.begin(), chunks.end(), std::back_inserter(input.chunks));
  input.memory += memory;
  input.is_reading = false;
  if (!received) input.end = received.error();
  if (memory != 0 || !received) outcome.has_news = std::exchange(input.is_awaited, false);
}

Result<> SocketPump::receive_chunks(std::size_t size, std::vector<InputChunk>& chunks,
                                    Outcome& outcome) {
  SocketInput input(descriptor_, size);
  Result<> decoded = decode_input(input, size, chunks);
  outcome.bytes = input.received();
  is_readable_ = outcome.bytes == size || (outcome.bytes != 0 && reads_until_empty_);
  if (outcome.bytes == 0 && failure_) return *failure_;
  if (input.end()) return *input.end();
  return decoded;
}

Result<> SocketPump::decode_input(SocketInput& input, std::size_t size,
                                  std::vector<InputChunk>& chunks) {
  if (!tls_) return make_chunks(input.read(plain_buffer(size)), chunks);
  if (in_place_ != nullptr)
    return in_place_->decode_from([&](std::span<char> into) { return tls_->read(input, into); },
                                  chunks);
  if (buffers_.ciphertext.size() < size) buffers_.ciphertext.resize(size);
  std::string_view ciphertext(buffers_.ciphertext.data(), input.read(buffers_.ciphertext));
  for (;;) {
    const auto decrypted = tls_->read(ciphertext, plain_buffer(size));
    if (!decrypted) return decrypted.error();
    if (*decrypted == 0) return {};
    if (auto made = make_chunks(*decrypted, chunks); !made) return made;
  }
}

std::span<char> SocketPump::plain_buffer(std::size_t size) {
  if (!buffers_.plain || buffers_.plain->capacity() < size) buffers_.plain = Block::make(size);
  return {buffers_.plain->data(), size};
}

/// Takes `size` bytes from plain_buffer(). A buffer that is mostly empty is copied and used again.
Result<> SocketPump::make_chunks(std::size_t size, std::vector<InputChunk>& chunks) {
  if (size == 0) return {};
  const std::string_view bytes(buffers_.plain->data(), size);
  if (codec_) return codec_->decode(bytes, chunks);
  if (size < buffers_.plain->capacity() / 2) {
    chunks.push_back({Block::copy_of(bytes)});
  } else {
    buffers_.plain->append(size);
    chunks.push_back({std::move(buffers_.plain)});
  }
  return {};
}

// ---- output

/// Requires: the exchange is locked, and the last batch has been sent.
void SocketPump::take_batch() {
  SocketExchange::Output& output = exchange.output;
  if (output.queued == 0 || failure_) return;
  output.writing = std::exchange(output.queued, 0);
  output.bytes.move_to(plain_, output.bytes.size());
  is_cut_ = output.is_cut;
  trailer_.swap(output.trailer);
  messages_.swap(output.messages);
  for (const Rope& message : messages_) {
    message.each(0, [this](std::string_view piece) {
      plain_.append_shared(nullptr, piece);
      return true;
    });
  }
}

/// Returns the number of unsent bytes in the codec and in the TLS filter.
std::size_t SocketPump::encoded_bytes() {
  return (codec_ ? framed().size() : 0) + (tls_ ? tls_->outgoing().size() : 0);
}

void SocketPump::write(Outcome& outcome) {
  const Result<std::size_t> sent = flush();
  if (!sent && !failure_) {
    failure_ = sent.error();
    outcome.has_more = true;  // the input ends as well, after the bytes that have arrived
  }
  const bool is_blocked = sent && !is_writable_;
  const bool is_flushed = sent && is_writable_;
  const bool has_report = is_flushed && !messages_.empty();
  const std::size_t answers = is_blocked ? encoded_bytes() : 0;
  std::chrono::milliseconds waited{0};
  if (is_blocked && !blocked_since_) blocked_since_ = Clock::now();
  if (is_flushed && blocked_since_) {
    waited = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - *blocked_since_);
    blocked_since_.reset();
  }
  if (is_flushed) messages_.clear();
  if (sent) outcome.bytes += *sent;

  SocketExchange::Output& output = exchange.output;
  const std::lock_guard guard(exchange.lock);
  if (has_report) output.reports.push_back({output.writing, waited});
  if (is_flushed) output.writing = 0;
  const bool was_blocked = std::exchange(output.is_blocked, is_blocked);
  output.failure = failure_;
  if (!sent || *sent != 0 || output.is_flushed() || is_blocked != was_blocked)
    outcome.has_news |= std::exchange(output.is_awaited, false);
  const bool was_refused = std::exchange(exchange.input.is_refused, answers > kAnswersMax);
  outcome.has_more |= (is_flushed && output.queued != 0) || (was_refused && answers <= kAnswersMax);
}

/// Sends until nothing is left or the socket is full, and returns the number of bytes.
Result<std::size_t> SocketPump::flush() {
  if (failure_) return *failure_;
  std::size_t total = 0;
  while (is_writable_) {
    OutputBuffer& output = framed();
    if (output.empty() && !trailer_.empty()) output.append(std::exchange(trailer_, {}));
    if (tls_ && tls_->outgoing().empty() && !output.empty()) {
      tls_->encrypt(output, kCiphertextPerSend);
      if (tls_->outgoing().empty())
        return make_error(Errc::io, "TLS: a record cannot be encrypted");
    }
    if (tls_ ? tls_->outgoing().empty() : output.empty()) break;
    std::array<std::string_view, kPiecesPerSend> pieces;
    if (tls_) pieces[0] = tls_->outgoing();
    const auto sent = send(std::span(pieces).first(tls_ ? 1 : output.gather(pieces)));
    if (!sent) return sent.error();
    if (tls_)
      tls_->note_sent(*sent);
    else
      output.consume(*sent);
    total += *sent;
  }
  return total;
}

Result<std::size_t> SocketPump::send(std::span<const std::string_view> pieces) {
  std::array<iovec, kPiecesPerSend> vectors;
  msghdr message{};
  message.msg_iov = vectors.data();
  for (const std::string_view piece : pieces)
    vectors[message.msg_iovlen++] = {const_cast<char*>(piece.data()), piece.size()};
  const ssize_t count = ::sendmsg(descriptor_, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (count < 0 && errno != EAGAIN) return socket_error();
  is_writable_ = count >= 0;
  return count < 0 ? 0 : static_cast<std::size_t>(count);
}

}  // namespace warren::net
