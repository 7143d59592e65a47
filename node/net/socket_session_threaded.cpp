// The part of SocketSession that is used once an I/O thread reads and writes the socket.

#include <utility>

#include "base/net/threads/read_budget.h"
#include "node/net/socket_session.h"

namespace warren::server {

void SocketSession::move_to_io_thread() {
  if (tls_ended_ || session_->paused() || session_->finished()) return;
  framed_ = dynamic_cast<broker::FramedProtocol*>(session_.get());
  if (framed_ != nullptr && !kept_.empty()) return;  // those bytes still have their framing
  threaded_ = std::make_unique<net::ThreadedSocket>(
      *shared_.io_threads, socket_, std::move(tls_),
      framed_ != nullptr ? framed_->release_codec() : nullptr);
}

void SocketSession::wait_for_thread_output() {
  threaded_->when_sent([this] {
    writing_ = false;
    shared_.loop.refresh(LoopWork::clients);
    session_->on_sent(shared_.loop.steady_ms());  // a slow reader is alive
    write_some();
  });
}

void SocketSession::read_from_thread() {
  const auto chunks = threaded_->read();
  if (!chunks) {
    const Error& end = chunks.error();
    return end_connection(end.code == Errc::unavailable ? kClosedByClient : end.text);
  }
  std::size_t size = 0;
  for (const InputChunk& chunk : *chunks) size += chunk.bytes().size();
  const auto scale =
      static_cast<int>(net::reads_per_full_read(size, read_size_.get(shared_.read_max)));
  const auto began = scale != 0 ? ReadSize::Clock::now() : ReadSize::Clock::time_point();
  for (const InputChunk& chunk : *chunks)
    if (!feed_chunk(chunk)) return;
  if (scale != 0) read_size_.adapt((ReadSize::Clock::now() - began) * scale, shared_.read_max);
  read_on(true);
}

/// Returns false if the connection has closed.
bool SocketSession::feed_chunk(const InputChunk& chunk) {
  const std::string_view bytes = chunk.bytes();
  if (bytes.empty() || chunk.kind != InputChunk::kData) {
    if (framed_ == nullptr) return true;
    framed_->on_control(chunk, shared_.loop.steady_ms());
    return feed({});
  }
  count_read(bytes.size());
  if (kept_.empty()) return feed(bytes);
  kept_.append(bytes);
  count_kept();
  return session_->paused() || output_pause_ || feed(std::exchange(kept_, {}));
}

/// Bytes that the thread has taken count as sent, like those in the kernel's buffer.
void SocketSession::write_to_thread() {
  while (!closed_ && !session_->output().empty()) {
    const auto taken = threaded_->write(session_->output(), shared_.broker.options().output_bytes);
    if (!taken) return lose_output(taken.error().text);
    if (*taken == 0) return wait_writable();
    note_sent(*taken);
  }
  if (closed_ || !session_->finished()) return;
  if (framed_ != nullptr) threaded_->write_trailer(framed_->take_last_frame());
  threaded_->is_flushed() || !threaded_->check_output() ? close() : wait_writable();
}

}  // namespace warren::server
