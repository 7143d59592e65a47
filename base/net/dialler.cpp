#include "base/net/dialler.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <list>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/net/address_book.h"

namespace warren::net {

using boost::asio::ip::tcp;
using boost::system::error_code;

struct Dialler::Attempt : std::enable_shared_from_this<Attempt> {
  static constexpr std::size_t kAddressesMax = 32;

  /// A look-up may outlast the attempt, and then also the loop.
  struct WayBack {
    std::mutex lock;
    std::optional<Executor> loop;
  };

  Attempt(const Executor& on, DialTarget to, Done then)
      : loop(on), name_timer(on), head_start(on), target(std::move(to)), done(std::move(then)) {
    way_back->loop = loop;
    if (!target.book) target.book = AddressBook::of_process();
  }

  std::string peer() const { return target.host + ":" + std::to_string(target.port); }

  void look_up() {
    is_resolving = true;
    const auto began = target.book->look_up(
        target.host, weak_from_this(),
        [weak = weak_from_this(), way = way_back](const AddressBook::Answer& answer) {
          const std::lock_guard held(way->lock);
          if (!way->loop) return;
          boost::asio::post(*way->loop, [weak, answer] {
            if (const auto self = weak.lock(); self && self->done) self->on_answer(answer);
          });
        });
    name_timer.expires_at(began + target.name_wait);
    name_timer.async_wait([self = shared_from_this()](error_code) {
      if (self->done && self->is_resolving) self->try_known();
    });
  }

  void on_answer(const AddressBook::Answer& answer) {
    is_resolving = false;
    if (answer) return try_all(*answer);
    name_failure = make_error(Errc::not_found, answer.error().text);
    if (answer.error().code != Errc::not_found || target.proves_identity) return try_known();
    target.book->forget(peer());  // the name was deleted, and another host may get its address
    finish(*name_failure);
  }

  void try_known() {
    AddressBook::Known known = target.book->known(target.host, peer());
    if (known.answer.empty() && known.last_good) known.answer = {known.last_good->address};
    try_all(known.answer);
  }

  void try_all(const std::vector<std::string>& more) {
    for (const std::string& address : more)
      if (addresses.size() < kAddressesMax && std::ranges::count(addresses, address) == 0)
        addresses.push_back(address);
    try_next();
    if (!done || !has_untried()) return;
    head_start.expires_after(kHeadStart);
    head_start.async_wait([self = shared_from_this()](error_code cancelled) {
      while (!cancelled && self->done && self->has_untried()) self->try_next();
    });
  }

  bool has_untried() const { return sockets.size() < addresses.size(); }

  void try_next() {
    if (!has_untried()) {
      if (connecting == 0 && !is_resolving) finish(name_failure.value_or(last_failure));
      return;
    }
    const std::string address = addresses[sockets.size()];
    Socket& socket = sockets.emplace_back(loop);
    ++connecting;
    error_code ignored;  // the address is numeric
    socket.async_connect({boost::asio::ip::make_address(address, ignored), target.port},
                         [self = shared_from_this(), &socket, address](error_code failure) {
                           if (self->done) self->on_connected(socket, address, failure);
                         });
  }

  void on_connected(Socket& socket, const std::string& address, error_code failure) {
    --connecting;
    if (!failure) socket.set_option(tcp::no_delay(true), failure);
    if (!failure) socket.non_blocking(true, failure);
    if (!failure) {
      if (address != target.host) target.book->note_reached(peer(), {address, target.port});
      return finish(std::move(socket));
    }
    const bool refused = failure == boost::asio::error::connection_refused;
    last_failure = make_error(refused ? Errc::unavailable : Errc::io, failure.message());
    try_next();
  }

  void finish(Result<Socket> outcome) {
    const Done then = std::exchange(done, nullptr);
    stop();
    if (then) then(std::move(outcome));
  }

  void stop() {
    done = nullptr;
    name_timer.cancel();
    head_start.cancel();
    error_code ignored;
    for (Socket& socket : sockets) socket.close(ignored);
    const std::lock_guard held(way_back->lock);
    way_back->loop.reset();
  }

  const Executor loop;
  boost::asio::steady_timer name_timer, head_start;
  DialTarget target;
  Done done;
  std::vector<std::string> addresses;
  std::list<Socket> sockets;  ///< one for each address that has been tried
  std::size_t connecting{0};
  bool is_resolving{false};
  std::optional<Error> name_failure;
  Error last_failure;
  const std::shared_ptr<WayBack> way_back{std::make_shared<WayBack>()};
};

void Dialler::dial(const Executor& loop, const DialTarget& target, Done done) {
  cancel();
  attempt_ = std::make_shared<Attempt>(loop, target, std::move(done));
  error_code is_name;
  boost::asio::ip::make_address(target.host, is_name);
  is_name ? attempt_->look_up() : attempt_->try_all({target.host});
}

void Dialler::cancel() {
  if (const auto attempt = std::exchange(attempt_, nullptr)) attempt->stop();
}

}  // namespace warren::net
