#pragma once
// TLS as a filter over bytes: ciphertext in, plain bytes out, and back. OpenSSL works on memory, so
// that the socket's driver stays the same with and without TLS.

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/net/tls_context.h"
#include "base/output_buffer.h"
#include "base/rope.h"

namespace warren::net {

class SocketInput;

/// The ciphertext on both sides of a TlsFilter. OpenSSL reads and writes it in place.
struct TlsPipe {
  std::string_view incoming;     ///< only during a call
  SocketInput* socket{nullptr};  ///< replaces `incoming`; only during a call
  std::string outgoing;
};

/// One connection's TLS state. Owner: the connection.
class TlsFilter {
 public:
  static constexpr std::size_t kRecordMax = 16 << 10;  ///< plain bytes of one TLS record

  /// A client speaks first, so it begins with a decrypt() of no bytes.
  explicit TlsFilter(TlsSession session);
  TlsFilter(const TlsFilter&) = delete;
  TlsFilter& operator=(const TlsFilter&) = delete;

  /// Takes ciphertext, appends what it decrypts to.
  /// Errors: invalid_argument when the peer breaks the protocol; cancelled when it closed cleanly.
  Result<void> decrypt(std::string_view ciphertext, std::string& plain);
  /// Decrypts until `into` is full or `ciphertext` is used up, which it takes from the front. Gives
  /// how many bytes it has put there; 0 = more ciphertext is needed. Requires: established().
  /// Errors: as decrypt().
  Result<std::size_t> read(std::string_view& ciphertext, std::span<char> into);
  /// The same, but OpenSSL receives the records into its own buffer, which saves a copy. The caller
  /// must read until the result is 0, because no event of the socket announces buffered records.
  Result<std::size_t> read(SocketInput& socket, std::span<char> into);
  /// Encrypts and takes up to `most` bytes of the output. Small pieces share a record.
  void encrypt(OutputBuffer& output, std::size_t most);
  /// Encrypts and queues. Returns false if the connection is broken. Requires: established().
  bool encrypt(std::string_view plain);
  bool encrypt(const Rope& message);
  /// Ciphertext to be sent (also of the handshake); the caller removes what it sent.
  std::string& outgoing() { return pipe_.outgoing; }
  /// Removes sent bytes from outgoing(). An idle connection keeps no large buffer.
  void note_sent(std::size_t bytes);
  bool established() const { return established_; }
  /// Returns a secret that only the two ends of this connection can derive; "" after a failure.
  std::string export_key(std::string_view label, std::size_t size) const;
  const ssl_st* session() const { return ssl_.get(); }

 private:
  Result<std::size_t> read_from_pipe(std::span<char> into);

  TlsPipe pipe_;
  TlsSession ssl_;
  std::optional<Error> failure_;  // came behind bytes that read() had to give first
  bool established_{false};
  bool has_more_output_{false};             // the last encrypt() has left some
  std::shared_ptr<MemoryAccount> account_;  // that of the output
  MemoryCharge charge_;                     // for outgoing()
};

}  // namespace warren::net
