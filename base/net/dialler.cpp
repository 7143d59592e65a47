#include "base/net/dialler.h"

#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace warren::net {

using boost::asio::ip::tcp;
using boost::system::error_code;

struct Dialler::Attempt : std::enable_shared_from_this<Attempt> {
  /// A look-up may outlast the attempt, and then also the loop.
  struct WayBack {
    std::mutex lock;
    std::optional<Executor> loop;
  };

  Attempt(const Executor& loop, std::uint16_t to, Done then)
      : socket(loop), pause(loop), port(to), done(std::move(then)) {
    way_back->loop = loop;
  }

  void look_up(Workers& workers, const std::string& host) {
    const bool taken = workers.run([weak = weak_from_this(), way = way_back, host] {
      if (weak.expired()) return;
      const auto addresses = resolve_host(host);
      const std::lock_guard held(way->lock);
      if (!way->loop) return;
      boost::asio::post(*way->loop, [weak, addresses] {
        const auto self = weak.lock();
        if (!self || !self->done) return;
        addresses ? self->connect(*addresses) : self->finish(addresses.error());
      });
    });
    if (taken) return;
    pause.expires_after(std::chrono::milliseconds(100));  // too many look-ups are waiting
    pause.async_wait([self = shared_from_this(), &workers, host](error_code) {
      if (self->done) self->look_up(workers, host);
    });
  }

  void connect(const std::vector<std::string>& addresses) {
    std::vector<tcp::endpoint> endpoints;
    for (const std::string& address : addresses) {
      error_code invalid;
      const auto ip = boost::asio::ip::make_address(address, invalid);
      if (!invalid) endpoints.emplace_back(ip, port);
    }
    boost::asio::async_connect(
        socket, endpoints, [self = shared_from_this()](error_code failure, const tcp::endpoint&) {
          self->connected(failure);
        });
  }

  void connected(error_code failure) {
    if (!failure) socket.set_option(tcp::no_delay(true), failure);
    if (!failure) socket.non_blocking(true, failure);
    if (!failure) return finish(std::move(socket));
    const bool refused = failure == boost::asio::error::connection_refused;
    finish(make_error(refused ? Errc::unavailable : Errc::io, failure.message()));
  }

  void finish(Result<Socket> outcome) {
    if (const Done then = std::exchange(done, nullptr)) then(std::move(outcome));
  }

  Socket socket;
  boost::asio::steady_timer pause;
  const std::uint16_t port;
  Done done;
  const std::shared_ptr<WayBack> way_back{std::make_shared<WayBack>()};
};

void Dialler::dial(const Executor& loop, Workers& workers, const std::string& host,
                   std::uint16_t port, Done done) {
  cancel();
  attempt_ = std::make_shared<Attempt>(loop, port, std::move(done));
  error_code is_name;
  boost::asio::ip::make_address(host, is_name);
  is_name ? attempt_->look_up(workers, host) : attempt_->connect({host});
}

void Dialler::cancel() {
  const auto attempt = std::exchange(attempt_, nullptr);
  if (!attempt) return;
  attempt->done = nullptr;
  error_code ignored;
  attempt->socket.close(ignored);
  const std::lock_guard held(attempt->way_back->lock);
  attempt->way_back->loop.reset();
}

}  // namespace warren::net
