#include "node/net/listener.h"

#include <filesystem>
#include <fstream>
#include <sstream>

namespace warren::server {

namespace asio = boost::asio;
using tcp = asio::ip::tcp;

Listener::Listener(SocketShared& shared, const config::SocketSettings& options,
                   std::shared_ptr<net::CertificateWatcher> tls, ClientProtocol protocol)
    : shared_(shared), options_(options), tls_(std::move(tls)),
      protocol_(std::make_shared<ClientProtocol>(std::move(protocol))) {}

Result<void> Listener::open(const std::string& address, std::uint16_t port) {
  const auto opened = port_.open(shared_.loop.io(), address, port, options_.backlog,
                                 [this](net::Socket socket) { return accept(std::move(socket)); });
  if (!opened) {
    const Error& error = opened.error();
    if (error.code == Errc::invalid_argument) return error;
    const std::string holder = error.code == Errc::already_exists ? port_holder(port) : "";
    return make_error(Errc::io, "cannot listen on port " + std::to_string(port) +
                                    (address.empty() ? "" : " of " + address) + ": " + error.text +
                                    (holder.empty() ? "" : "; it is held by " + holder));
  }
  interface_ = address.empty() ? "[::]" : address.find(':') != std::string::npos ? "[" + address + "]" : address;
  return {};
}

std::string Listener::name() const {
  const std::string& plain = protocol_->name;
  if (!tls_) return plain;
  return plain.starts_with("http/") ? "https" + plain.substr(4) : plain + "/ssl";
}

bool Listener::accept(net::Socket socket) {
  const bool full = socket.native_handle() >= shared_.descriptor_max;
  if (std::exchange(shared_.out_of_descriptors, full) != full) {
    if (full)
      shared_.broker.log().warning(
          LogArea::connection,
          "file descriptor limit alarm set: no new connections are accepted until others are closed; raise 'ulimit -n'");
    else
      shared_.broker.log().warning(LogArea::connection, "file descriptor limit alarm cleared");
  }
  if (full) return false;
  shared_.loop.refresh(LoopWork::clients);
  boost::system::error_code ignored;
  if (!options_.nodelay) socket.set_option(tcp::no_delay(false), ignored);
  if (options_.keepalive) socket.set_option(asio::socket_base::keep_alive(true), ignored);
  if (options_.send_buffer)
    socket.set_option(asio::socket_base::send_buffer_size(static_cast<int>(*options_.send_buffer)), ignored);
  if (options_.receive_buffer)
    socket.set_option(asio::socket_base::receive_buffer_size(static_cast<int>(*options_.receive_buffer)), ignored);
  auto tls = tls_ ? std::make_unique<TlsFilter>(tls_->context().open()) : nullptr;
  std::make_shared<SocketSession>(shared_, std::move(socket), std::move(tls), protocol_)->start();
  return true;
}

std::string port_holder(std::uint16_t port) {
  namespace fs = std::filesystem;
  // /proc/net/tcp gives the inode of the listening socket, /proc/<pid>/fd who has it open.
  std::string inode;
  for (const char* table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream in(table);
    std::string line;
    std::getline(in, line);
    while (std::getline(in, line)) {
      std::istringstream fields(line);
      std::string slot, local, remote, state, skip, node;
      fields >> slot >> local >> remote >> state >> skip >> skip >> skip >> skip >> skip >> node;
      const auto colon = local.rfind(':');
      if (state == "0A" && colon != std::string::npos &&
          std::stoul(local.substr(colon + 1), nullptr, 16) == port)
        inode = node;
    }
  }
  if (inode.empty()) return {};
  const std::string wanted = "socket:[" + inode + "]";
  // Processes end while we look: no step may throw.
  std::error_code ec;
  const fs::directory_iterator end;
  for (fs::directory_iterator process("/proc", ec); !ec && process != end; process.increment(ec)) {
    const std::string pid = process->path().filename();
    if (pid.find_first_not_of("0123456789") != std::string::npos) continue;
    std::error_code gone;
    fs::directory_iterator fd(process->path() / "fd", gone);
    for (; !gone && fd != end; fd.increment(gone)) {
      std::error_code closed;
      if (fs::read_symlink(fd->path(), closed) != wanted) continue;
      std::ifstream name(process->path() / "comm");
      std::string text;
      std::getline(name, text);
      return "process " + pid + " (" + text + ")";
    }
  }
  return {};
}

}  // namespace warren::server
