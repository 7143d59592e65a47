#include "cluster/transport/sockets/inter_node_acceptor.h"

#include <fcntl.h>
#include <linux/tcp.h>  // its tcp_info counts bytes; netinet/tcp.h has another one
#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <utility>
#include <vector>

#include "base/net/listening_socket.h"
#include "base/net/socket_address.h"
#include "cluster/transport/auth/direct_greeting.h"
#include "cluster/transport/sockets/grpc_common.h"
#include "cluster/transport/sockets/send_backlog.h"

namespace warren::transport {
namespace {

constexpr std::uint64_t kWakeId = 0;
constexpr std::uint64_t kListenerId = 1;
constexpr std::uint64_t kFirstStranger = 2;
constexpr std::uint8_t kEstablished = 1;  // tcp_info::tcpi_state
constexpr char kTlsHandshakeRecord = 0x16;
constexpr int kEventsAtOnce = 64;
// A connection that is silent for this long is handed to gRPC, which applies its own time-out.
// It then counts as clear text, so the limit must allow for a busy caller and for lost packets.
constexpr std::chrono::milliseconds kSilence{5'000};

bool silent_for_long(std::chrono::steady_clock::time_point since) {
  return std::chrono::steady_clock::now() - since >= kSilence;
}

}  // namespace

InterNodeAcceptor::InterNodeAcceptor(const Clock& clock, Logger& log, FrontDoorLimits limits)
    : clock_(clock),
      log_(log),
      limits_(limits),
      next_(kFirstStranger),
      places_(limits.strangers_max, 0) {}

InterNodeAcceptor::~InterNodeAcceptor() {
  stop();
  for (const int fd : {listener_, epoll_, wake_})
    if (fd >= 0) ::close(fd);
}

Result<std::uint16_t> InterNodeAcceptor::open(const std::string& address, std::uint16_t port) {
  const auto listening = net::listen_on(address, port, SOMAXCONN);
  if (!listening) {
    const Error& error = listening.error();
    return make_error(error.code == Errc::invalid_argument ? error.code : Errc::io, error.text);
  }
  listener_ = listening->fd;
  return listening->port;
}

void InterNodeAcceptor::start(Acceptors acceptors, PeerHooks peers) {
  acceptors_ = std::move(acceptors);
  peers_ = std::move(peers);
  epoll_ = ::epoll_create1(EPOLL_CLOEXEC);
  wake_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = kWakeId;
  ::epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &event);
  event.data.u64 = kListenerId;
  ::epoll_ctl(epoll_, EPOLL_CTL_ADD, listener_, &event);
  thread_ = std::thread([this] { serve(); });
}

void InterNodeAcceptor::stop() {
  if (!thread_.joinable()) return;
  const std::uint64_t one = 1;
  (void)!::write(wake_, &one, sizeof one);
  thread_.join();
  ::close(std::exchange(listener_, -1));
  const std::lock_guard guard(lock_);
  while (!strangers_.empty()) forget(strangers_.begin()->first);
}

void InterNodeAcceptor::serve() {
  for (;;) {
    std::array<epoll_event, kEventsAtOnce> events;
    const int count = ::epoll_wait(epoll_, events.data(), kEventsAtOnce,
                                   silent_ > 0 ? int{kSilence.count()} : -1);
    for (int i = 0; i < count; ++i) {
      const Id id = events[static_cast<std::size_t>(i)].data.u64;
      if (id == kWakeId) return;
      if (id != kListenerId) {
        {
          const std::lock_guard guard(lock_);
          look_at(id);
        }
        greet(id);
      } else if (!let_in()) {
        std::this_thread::sleep_for(std::chrono::milliseconds(net::kAcceptRestMs));
      }
    }
    if (silent_ > 0) greet_silent();
  }
}

/// Accepts pending connections. Returns false if the host is out of descriptors or memory.
bool InterNodeAcceptor::let_in() {
  return net::accept_some(listener_, [this](int fd) {
    send_promptly(fd);
    watch(fd);
    return true;
  });
}

void InterNodeAcceptor::give_to_grpc(int fd, bool is_tls) {
  Acceptor::NewConnectionParameters connection;
  connection.listener_fd = listener_;
  connection.fd = fd;
  const bool uses_tls = !acceptors_.clear || (is_tls && acceptors_.tls);
  (uses_tls ? acceptors_.tls : acceptors_.clear)->HandleNewConnection(&connection);
}

/// Dispatches a connection by its first bytes. The bytes are only peeked at, so gRPC still receives
/// them.
void InterNodeAcceptor::greet(Id id) {
  std::array<char, kDirectGreetingBytes> first{};
  int fd = -1;
  Greets how = Greets::unclear;
  UnauthenticatedConnection greeted;
  {
    const std::lock_guard guard(lock_);
    const auto found = strangers_.find(id);
    if (found == strangers_.end() || found->second.silent < 0) return;
    const ssize_t n =
        ::recv(found->second.silent, first.data(), first.size(), MSG_PEEK | MSG_DONTWAIT);
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR)) return forget(id);
    if (n > 0) how = greets({first.data(), static_cast<std::size_t>(n)});
    if (how == Greets::unclear && !silent_for_long(found->second.since)) return;
    greeted = found->second;
    if (greeted.is_announced_idle && n < 0) return forget(id);  // its Lifeline keeps it open
    fd = std::exchange(found->second.silent, -1);
    --silent_;
  }
  // The lock is not held here, because gRPC and the streams may call trust().
  if (greeted.is_announced_idle) peers_.unwatch_idle(greeted.address, greeted.port);
  how == Greets::directly ? take_direct(id, fd) : give_to_grpc(fd, first[0] == kTlsHandshakeRecord);
}

void InterNodeAcceptor::greet_silent() {
  std::vector<Id> silent;
  {
    const std::lock_guard guard(lock_);
    for (const auto& [id, stranger] : strangers_)
      if (stranger.silent >= 0 && silent_for_long(stranger.since)) silent.push_back(id);
  }
  for (const Id id : silent) greet(id);
}

void InterNodeAcceptor::take_direct(Id id, int fd) {
  std::array<char, kDirectGreetingBytes> greeting;
  const ssize_t n = ::recv(fd, greeting.data(), greeting.size(), MSG_DONTWAIT);
  const bool taken = n == ssize_t{kDirectGreetingBytes} &&
                     peers_.take_direct(fd, {greeting.data(), greeting.size()});
  if (!taken) ::close(fd);
  const std::lock_guard guard(lock_);
  if (strangers_.contains(id)) forget(id);
}

void InterNodeAcceptor::watch(int fd) {
  sockaddr_storage peer{};
  socklen_t size = sizeof peer;
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) {
    ::close(fd);
    return;
  }
  UnauthenticatedConnection stranger;
  // The duplicate descriptor stays valid when gRPC closes its own.
  stranger.fd = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (stranger.fd < 0) {
    ::close(fd);
    return;
  }
  stranger.address = net::host_of(peer);
  stranger.port = net::port_of(peer);
  stranger.is_announced_idle = peers_.watch_idle(fd, stranger.address, stranger.port);
  stranger.silent = fd;
  stranger.since = std::chrono::steady_clock::now();
  const std::lock_guard guard(lock_);
  const Id id = next_++;
  ++silent_;
  epoll_event event{};
  event.events = EPOLLIN | EPOLLRDHUP | EPOLLET;  // fires on each arrival, whoever reads
  event.data.u64 = id;
  ::epoll_ctl(epoll_, EPOLL_CTL_ADD, stranger.fd, &event);
  const std::string address = stranger.address;
  strangers_.emplace(id, std::move(stranger));
  const auto gone = places_.take(address, id, clock_.steady_ms());
  if (gone) cut(*gone, "too many connections have not proved the cookie");
}

void InterNodeAcceptor::look_at(Id id) {
  const auto found = strangers_.find(id);
  if (found == strangers_.end()) return;
  UnauthenticatedConnection& stranger = found->second;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(stranger.fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
      info.tcpi_state != kEstablished)
    return forget(id);
  sum_ += info.tcpi_bytes_received - stranger.bytes;
  stranger.bytes = info.tcpi_bytes_received;
  places_.heard(id, clock_.steady_ms());
  if (stranger.bytes > allowed(stranger.address))
    return cut(id, "it sent too much without proving the cookie");
  if (sum_ <= limits_.sum_bytes_max) return;
  const auto most = std::max_element(
      strangers_.begin(), strangers_.end(),
      [](const auto& one, const auto& other) { return one.second.bytes < other.second.bytes; });
  cut(most->first, "connections that have not proved the cookie sent too much together");
}

std::uint64_t InterNodeAcceptor::allowed(const std::string& address) const {
  const auto proved = neighbours_.find(address);
  const bool known =
      proved != neighbours_.end() && clock_.steady_ms() - proved->second < limits_.neighbour_ms;
  return known ? limits_.neighbour_bytes_max : limits_.stranger_bytes_max;
}

void InterNodeAcceptor::cut(Id id, const char* why) {
  const auto found = strangers_.find(id);
  if (found == strangers_.end()) return;
  ::shutdown(found->second.fd, SHUT_RDWR);  // gRPC sees EOF and frees its buffers
  if (places_.worth_a_line(clock_.steady_ms())) {
    log_.warning(LogArea::cluster,
                 "connection to the inter-node port closed: address={} bytes={} reason=\"{}\"; "
                 "further ones are closed without a line for ten minutes",
                 found->second.address, found->second.bytes, why);
  }
  forget(id);
}

void InterNodeAcceptor::forget(Id id) {
  const auto found = strangers_.find(id);
  ::epoll_ctl(epoll_, EPOLL_CTL_DEL, found->second.fd, nullptr);  // close alone would not end it
  ::close(found->second.fd);
  if (found->second.silent >= 0) {
    ::close(found->second.silent);
    --silent_;
  }
  sum_ -= found->second.bytes;
  strangers_.erase(found);
  places_.leave(id);
}

void InterNodeAcceptor::trust(const std::string& peer) {
  std::string address = peer_address(peer);
  address = address.substr(0, address.find('%'));
  std::uint16_t port = 0;
  const std::string digits = peer.substr(peer.rfind(':') + 1);
  std::from_chars(digits.data(), digits.data() + digits.size(), port);
  const std::lock_guard guard(lock_);
  if (neighbours_.size() >= limits_.neighbours_max && !neighbours_.contains(address)) {
    neighbours_.erase(std::min_element(
        neighbours_.begin(), neighbours_.end(),
        [](const auto& one, const auto& other) { return one.second < other.second; }));
  }
  neighbours_[address] = clock_.steady_ms();
  for (const auto& [id, stranger] : strangers_) {
    if (stranger.port != port || stranger.address != address) continue;
    return forget(id);
  }
}

}  // namespace warren::transport
