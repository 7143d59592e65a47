#pragma once
// The data of one connection on its way between the event loop and an I/O thread. Private to this
// folder.

#include <atomic>
#include <cstddef>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/net/threads/threaded_socket.h"

namespace warren::net {

/// The memory that a chunk occupies. Its overhead counts, so tiny chunks are bounded as well.
inline std::size_t memory_of(const InputChunk& chunk) {
  return sizeof chunk + (chunk.block ? chunk.block->capacity() : chunk.text.capacity());
}

/// No thread holds the lock during a system call, encryption or a callback.
struct SocketExchange {
  struct Input {
    std::vector<InputChunk> chunks;
    std::size_t memory{0};     ///< of the chunks
    std::size_t read_size{0};  ///< 0 until the loop first asks for input
    std::size_t last_read{0};  ///< the buffer size of the latest read, which may be reduced
    std::optional<Error> end;  ///< follows the chunks
    bool is_awaited{false};    ///< the loop wants a notice when input arrives
    bool is_reading{false};    ///< bytes may have left the socket that are not in `chunks` yet
    bool is_stalled{false};    ///< the thread needs a notice before it reads again
    bool is_refused{false};    ///< the peer does not take the answers to its input

    bool is_bulk() const { return memory >= last_read / 2; }
  };
  struct Output {
    OutputBuffer bytes;
    std::vector<Rope> messages;
    std::string trailer;     ///< follows all other output, and is not framed
    std::size_t queued{0};   ///< the size of those three
    std::size_t writing{0};  ///< the size of the batch that the thread has taken
    std::vector<WriteReport> reports;
    std::optional<Error> failure;
    bool is_cut{false};      ///< as for StreamCodec::encode
    bool is_blocked{false};  ///< the socket is full
    bool is_awaited{false};  ///< the loop wants a notice when bytes have been sent

    bool is_flushed() const { return queued + writing == 0 && !is_blocked; }
    std::size_t room(std::size_t window) const {
      return is_blocked || queued + writing >= window ? 0 : window - queued - writing;
    }
  };

  std::mutex lock;  ///< guards the next three members
  Input input;
  Output output;
  bool is_closed{false};
  bool keeps_connection{false};  ///< see ThreadedSocket::keep_connection_at_close()

  // These flags keep a connection from being in a mailbox twice.
  std::atomic<bool> is_posted_to_thread{false};
  std::atomic<bool> is_posted_to_loop{false};
  ThreadedSocket* owner{nullptr};  ///< used only by the loop; null after the close
  bool is_served_first{false};     ///< used only by the loop
};

}  // namespace warren::net
