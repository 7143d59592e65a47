#pragma once
// The client side of TLS on a connected socket, with the interface of send(2) and recv(2).

#include <sys/types.h>

#include <cstddef>
#include <string>

#include "base/net/tls_context.h"
#include "base/result.h"

namespace warren::perf {

/// Owner: a Client, which also owns the socket.
class TlsStream {
 public:
  /// Shakes hands on a blocking socket. The broker's certificate must be valid for `host` and be
  /// signed by a CA in `ca_file`, or by one of the system's when `ca_file` is empty.
  static Result<TlsStream> start(int socket, const std::string& host, const std::string& ca_file);

  ssize_t send(const char* bytes, std::size_t size);
  /// Requires room for a whole record, so that no decrypted bytes stay behind unseen by epoll.
  ssize_t receive(char* bytes, std::size_t room, bool blocking);

 private:
  ssize_t failure(int result);

  net::TlsSession ssl_;
};

}  // namespace warren::perf
