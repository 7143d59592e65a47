#include "base/net/threads/threaded_socket.h"

#include <sys/ioctl.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/net/threads/io_thread.h"
#include "base/net/threads/io_threads.h"

namespace warren::net {

ThreadedSocket::ThreadedSocket(IoThreads& threads, Socket& socket, std::shared_ptr<TlsFilter> tls,
                               std::unique_ptr<StreamCodec> codec)
    : threads_(threads),
      thread_(threads.least_used()),
      pump_(std::make_shared<SocketPump>(socket.release(), std::move(tls), std::move(codec),
                                         thread_.buffers())) {
  pump_->exchange.owner = this;
  thread_.sockets().insert(this);
  threads_.notify_thread(thread_, pump_);
}

int ThreadedSocket::descriptor() const { return pump_->descriptor(); }

void ThreadedSocket::when_readable(std::size_t read_size, std::function<void()> then) {
  on_readable_ = std::move(then);
  SocketExchange::Input& input = pump_->exchange.input;
  std::unique_lock guard(pump_->exchange.lock);
  const bool is_ready = !input.chunks.empty() || input.end;
  const bool was_stalled = std::exchange(input.is_stalled, false);
  input.read_size = read_size;
  input.is_awaited = !is_ready;
  guard.unlock();
  if (was_stalled) threads_.notify_thread(thread_, pump_);
  if (is_ready) threads_.notify_owner(pump_);
}

Result<std::vector<InputChunk>> ThreadedSocket::read() {
  SocketExchange::Input& input = pump_->exchange.input;
  const std::lock_guard guard(pump_->exchange.lock);
  if (input.chunks.empty() && input.end) return *input.end;
  std::size_t memory = 0;
  auto end = input.chunks.begin();
  for (; end != input.chunks.end() && memory < input.read_size; ++end) memory += memory_of(*end);
  input.memory -= memory;
  thread_.buffers().waiting_bytes -= memory;
  if (end == input.chunks.end()) return std::exchange(input.chunks, {});
  std::vector<InputChunk> taken(std::make_move_iterator(input.chunks.begin()),
                                std::make_move_iterator(end));
  input.chunks.erase(input.chunks.begin(), end);
  return taken;
}

/// Order: the places are checked in the direction in which bytes move, so none is overlooked.
std::size_t ThreadedSocket::unread_bytes() const {
  int in_kernel = 0;
  ::ioctl(descriptor(), FIONREAD, &in_kernel);
  const SocketExchange::Input& input = pump_->exchange.input;
  const std::lock_guard guard(pump_->exchange.lock);
  if (input.is_refused) return 0;
  return static_cast<std::size_t>(in_kernel) + input.memory + (input.is_reading ? 1 : 0);
}

Result<std::size_t> ThreadedSocket::write(OutputBuffer& output, std::size_t window) {
  SocketExchange::Output& shared = pump_->exchange.output;
  std::unique_lock guard(pump_->exchange.lock);
  if (shared.failure) return *shared.failure;
  const std::size_t size = std::min(output.size(), shared.room(window));
  if (size == 0) return size;
  output.move_to(shared.bytes, size);
  shared.queued += size;
  shared.is_cut = !output.empty();
  guard.unlock();
  threads_.notify_thread(thread_, pump_);
  return size;
}

void ThreadedSocket::write(Rope message) {
  {
    const std::lock_guard guard(pump_->exchange.lock);
    pump_->exchange.output.queued += message.size();
    pump_->exchange.output.messages.push_back(std::move(message));
  }
  threads_.notify_thread(thread_, pump_);
}

void ThreadedSocket::write_trailer(std::string bytes) {
  if (bytes.empty()) return;
  {
    const std::lock_guard guard(pump_->exchange.lock);
    pump_->exchange.output.queued += bytes.size();
    pump_->exchange.output.trailer = std::move(bytes);
  }
  threads_.notify_thread(thread_, pump_);
}

bool ThreadedSocket::has_room(std::size_t window) const {
  const std::lock_guard guard(pump_->exchange.lock);
  return pump_->exchange.output.room(window) != 0;
}

std::vector<WriteReport> ThreadedSocket::take_reports() {
  const std::lock_guard guard(pump_->exchange.lock);
  return std::exchange(pump_->exchange.output.reports, {});
}

bool ThreadedSocket::is_flushed() const {
  const std::lock_guard guard(pump_->exchange.lock);
  return pump_->exchange.output.is_flushed();
}

std::size_t ThreadedSocket::unsent_bytes() const {
  const std::lock_guard guard(pump_->exchange.lock);
  return pump_->exchange.output.queued + pump_->exchange.output.writing;
}

Result<> ThreadedSocket::check_output() const {
  const std::lock_guard guard(pump_->exchange.lock);
  if (const auto& failure = pump_->exchange.output.failure) return *failure;
  return {};
}

void ThreadedSocket::when_sent(std::function<void()> then) {
  on_sent_ = std::move(then);
  SocketExchange::Output& output = pump_->exchange.output;
  std::unique_lock guard(pump_->exchange.lock);
  const bool is_ready = output.is_flushed() || output.failure;
  const bool waits_for_thread = !is_ready && !output.is_blocked;
  output.is_awaited = !is_ready;
  guard.unlock();
  if (waits_for_thread) threads_.write_priority_.begin_write(pump_);
  if (is_ready) threads_.notify_owner(pump_);
}

bool ThreadedSocket::dispatch(SocketPump& pump) {
  SocketExchange& exchange = pump.exchange;
  exchange.is_posted_to_loop = false;
  if (exchange.owner == nullptr) return true;
  ThreadedSocket& self = *exchange.owner;
  std::unique_lock guard(exchange.lock);
  const bool has_sent = self.on_sent_ && !exchange.output.is_awaited;
  const bool is_readable = self.on_readable_ && !exchange.input.is_awaited;
  const bool is_bulk = exchange.input.is_bulk();
  const bool has_ended = exchange.input.end && exchange.input.chunks.empty();
  guard.unlock();
  if (has_sent) self.threads_.end_write(self.pump_);
  if (is_readable && (!is_bulk || self.threads_.write_priority_.admits_bulk_read(self.pump_)))
    std::exchange(self.on_readable_, nullptr)();
  if (has_sent && exchange.owner != nullptr) std::exchange(self.on_sent_, nullptr)();
  return has_ended;
}

void ThreadedSocket::serve_first() { pump_->exchange.is_served_first = true; }

void ThreadedSocket::keep_connection_at_close() {
  const std::lock_guard guard(pump_->exchange.lock);
  pump_->exchange.keeps_connection = true;
}

void ThreadedSocket::close() {
  const std::shared_ptr<SocketPump> pump = std::exchange(pump_, nullptr);
  if (!pump) return;
  // The callbacks may hold the last reference to this object, so they are destroyed last.
  const std::pair callbacks(std::exchange(on_readable_, nullptr), std::exchange(on_sent_, nullptr));
  pump->exchange.owner = nullptr;
  {
    const std::lock_guard guard(pump->exchange.lock);
    pump->exchange.is_closed = true;
  }
  threads_.write_priority_.forget_reader(pump);
  threads_.end_write(pump);
  thread_.sockets().erase(this);
  threads_.notify_thread(thread_, pump);
}

}  // namespace warren::net
