#pragma once
// An I/O thread's end of a connection. It moves bytes between the socket and the exchange, through
// TLS and the codec. Private to this folder.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/net/socket_input.h"
#include "base/net/threads/in_place_codec.h"
#include "base/net/threads/read_budget.h"
#include "base/net/threads/socket_exchange.h"

namespace warren::net {

/// The connections of one thread share these buffers, so an idle connection holds none.
struct ReadBuffers {
  /// Above this many waiting bytes, the thread does not read ahead of the loop.
  static constexpr std::size_t kWaitingMax = 8 << 20;

  std::vector<char> ciphertext;
  BlockRef plain;
  std::atomic<std::size_t> waiting_bytes{0};  ///< input that the loop has not taken; any thread
};

/// Owner: the I/O thread. The loop uses only `exchange` and descriptor().
class SocketPump {
 public:
  struct Outcome {
    std::size_t bytes{0};   ///< read and written
    bool has_more{false};   ///< step() must be called again without a further event
    bool has_news{false};   ///< an event has occurred for which the loop waits
    bool is_closed{false};  ///< close() must be called
  };

  SocketPump(int descriptor, std::shared_ptr<TlsFilter> tls, std::unique_ptr<StreamCodec> codec,
             ReadBuffers& buffers);

  int descriptor() const { return descriptor_; }
  /// Records the edge-triggered events of epoll.
  void note_events(std::uint32_t events);
  /// Makes the next step report `error` in both directions.
  void fail(Error error) { failure_ = std::move(error); }
  /// Reads at most once, and writes at most one batch.
  Outcome step();
  void close();
  bool is_closed() const { return is_closed_; }

  SocketExchange exchange;

 private:
  using Clock = std::chrono::steady_clock;

  std::size_t begin_read();
  void take_batch();
  void read(std::size_t size, Outcome& outcome);
  Result<> receive_chunks(std::size_t size, std::vector<InputChunk>& chunks, Outcome& outcome);
  Result<> decode_input(SocketInput& input, std::size_t size, std::vector<InputChunk>& chunks);
  std::span<char> plain_buffer(std::size_t size);
  Result<> make_chunks(std::size_t size, std::vector<InputChunk>& chunks);
  std::size_t encoded_bytes();
  void write(Outcome& outcome);
  Result<std::size_t> flush();
  Result<std::size_t> send(std::span<const std::string_view> pieces);
  OutputBuffer& framed() { return codec_ ? codec_->encode(plain_, is_cut_) : plain_; }

  const int descriptor_;
  std::shared_ptr<TlsFilter> tls_;
  std::unique_ptr<StreamCodec> codec_;
  const bool is_exempt_{dynamic_cast<BudgetExemptCodec*>(codec_.get()) != nullptr};
  InPlaceCodec* const in_place_{dynamic_cast<InPlaceCodec*>(codec_.get())};
  ReadBuffers& buffers_;
  OutputBuffer plain_;          // the unsent part of the batch
  std::vector<Rope> messages_;  // own the bytes to which plain_ refers
  std::string trailer_;
  std::optional<Clock::time_point> blocked_since_;  // set while the batch waits for the socket
  std::optional<Error> failure_;
  bool is_cut_{false};
  bool is_readable_{false};
  bool is_writable_{true};
  bool reads_until_empty_{false};  // a short read does not show that the socket is empty
  bool is_closed_{false};
};

}  // namespace warren::net
