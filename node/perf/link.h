#pragma once
// A connection of AMQP 1.0 or the stream protocol that either publishes to one queue or reads it.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "node/perf/client.h"

namespace warren::perf {

class LinkEvents {
 public:
  virtual ~LinkEvents() = default;
  /// `sequence` counts the link's messages from 0.
  virtual void on_confirm(std::uint64_t sequence, bool accepted) = 0;
  /// `message` holds the sections of AMQP 1.0, in both protocols.
  virtual void on_message(std::string_view message) = 0;
};

/// Owner: the load's thread.
class Link {
 public:
  virtual ~Link() = default;
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  /// The number of messages that the broker allows now.
  virtual std::uint64_t credit() const = 0;
  /// `messages` are encoded messages of `size` bytes each, one behind the other.
  virtual void publish(std::string_view messages, std::size_t size) = 0;
  /// Makes the broker begin to deliver.
  virtual void start_reading() = 0;
  /// Closes the connection in order, and waits for the broker's answer.
  virtual void close() = 0;
  virtual void tick() {}

  int fd() const { return socket_.fd(); }
  std::size_t unsent() const { return out_.size() - out_at_; }
  /// Writes as much as the socket takes.
  void flush();
  /// Reads once, and handles what has come.
  void receive();
  /// Empty while the connection works.
  const std::string& failure() const { return failure_; }

 protected:
  explicit Link(Client socket) : socket_(std::move(socket)) { socket_.set_non_blocking(); }
  virtual void on_bytes(std::string_view bytes) = 0;
  /// Sends and receives until `done` returns true.
  /// Errors: unavailable: the connection has failed, or the broker stays silent.
  Result<void> await(const std::function<bool()>& done);
  void fail(const std::string& why) {
    if (failure_.empty()) failure_ = why;
  }
  std::string& out() { return out_; }

 private:
  Client socket_;
  std::string out_, failure_;
  std::string buffer_ = std::string(256 << 10, '\0');
  std::size_t out_at_{0};
};

}  // namespace warren::perf
