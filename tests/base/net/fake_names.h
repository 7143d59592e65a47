#pragma once
// A resolver that a test controls, and a port that drops packets.

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/net/address_book.h"
#include "base/net/blocking_socket.h"

namespace warren::net {

/// A look-up hangs until the test has given an answer for its name.
class FakeNames {
 public:
  ~FakeNames() {
    const std::lock_guard guard(state_->lock);
    state_->has_ended = true;
    state_->changed.notify_all();
  }

  std::shared_ptr<AddressBook> book() const {
    return std::make_shared<AddressBook>([state = state_](const std::string& host) {
      std::unique_lock guard(state->lock);
      ++state->questions;
      state->changed.wait(guard, [&] { return state->has_ended || state->answers.contains(host); });
      return state->has_ended ? AddressBook::Answer(make_error(Errc::unavailable, "ended"))
                              : state->answers.at(host);
    });
  }
  void answer(const std::string& host, std::initializer_list<std::string> addresses) {
    put(host, std::vector<std::string>(addresses));
  }
  void fail(const std::string& host, Errc code) { put(host, make_error(code, "not resolved")); }
  int questions() const {
    const std::lock_guard guard(state_->lock);
    return state_->questions;
  }

 private:
  struct State {
    std::mutex lock;
    std::condition_variable changed;
    std::map<std::string, AddressBook::Answer> answers;
    int questions{0};
    bool has_ended{false};
  };

  void put(const std::string& host, const AddressBook::Answer& answer) {
    const std::lock_guard guard(state_->lock);
    state_->answers.insert_or_assign(host, answer);
    state_->changed.notify_all();
  }

  std::shared_ptr<State> state_{std::make_shared<State>()};
};

/// A listener whose queue is full, so that the kernel ignores further connections.
class SilentPort {
 public:
  SilentPort(const std::string& address, std::uint16_t port) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(port);
    ::inet_pton(AF_INET, address.c_str(), &at.sin_addr);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
    EXPECT_EQ(::listen(fd_, 0), 0);
    EXPECT_TRUE(filler_.connect(address, port, 10'000));
  }
  ~SilentPort() { ::close(fd_); }

 private:
  int fd_{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  BlockingSocket filler_;
};

}  // namespace warren::net
