#include "base/net/tls_filter.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/net/socket_input.h"

namespace warren::net {

namespace {

Error refuse(const std::string& what, const SSL* session) {
  return make_error(Errc::invalid_argument, what + ": " + tls_failure_reason(session));
}

bool has_ciphertext(const TlsPipe& pipe) {
  return pipe.socket != nullptr ? pipe.socket->may_have_more() : !pipe.incoming.empty();
}

std::size_t take_ciphertext(TlsPipe& pipe, std::span<char> into) {
  if (pipe.socket != nullptr) return pipe.socket->read(into);
  const std::size_t size = pipe.incoming.copy(into.data(), into.size());
  pipe.incoming.remove_prefix(size);
  return size;
}

/// A BIO on a TlsPipe. OpenSSL's memory BIOs would copy every byte once more each way.
const BIO_METHOD* pipe_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "pipe");
    BIO_meth_set_read(made, [](BIO* bio, char* into, int size) {
      TlsPipe& pipe = *static_cast<TlsPipe*>(BIO_get_data(bio));
      const std::size_t n = take_ciphertext(pipe, {into, static_cast<std::size_t>(size)});
      BIO_clear_retry_flags(bio);
      if (n != 0) return static_cast<int>(n);
      BIO_set_retry_read(bio);
      return -1;
    });
    BIO_meth_set_write(made, [](BIO* bio, const char* bytes, int size) {
      static_cast<TlsPipe*>(BIO_get_data(bio))
          ->outgoing.append(bytes, static_cast<std::size_t>(size));
      return size;
    });
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

}  // namespace

TlsFilter::TlsFilter(TlsSession session) : ssl_(std::move(session)) {
  BIO* bio = BIO_new(pipe_method());
  BIO_set_data(bio, &pipe_);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
}

Result<void> TlsFilter::decrypt(std::string_view ciphertext, std::string& plain) {
  if (!established_) {
    ERR_clear_error();  // SSL_get_error looks at the thread's queue, whoever left something in it
    pipe_.incoming = ciphertext;
    const int result = SSL_do_handshake(ssl_.get());
    ciphertext = std::exchange(pipe_.incoming, {});
    if (result != 1) {
      const int why = SSL_get_error(ssl_.get(), result);
      if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE) return {};
      return refuse("TLS handshake failed", session());
    }
    established_ = true;
  }
  std::array<char, kRecordMax> chunk;
  for (;;) {
    const auto n = read(ciphertext, chunk);
    if (!n) return n.error();
    if (*n == 0) return {};
    plain.append(chunk.data(), *n);
  }
}

Result<std::size_t> TlsFilter::read(std::string_view& ciphertext, std::span<char> into) {
  pipe_.incoming = ciphertext;
  auto size = read_from_pipe(into);
  ciphertext = std::exchange(pipe_.incoming, {});
  return size;
}

Result<std::size_t> TlsFilter::read(SocketInput& socket, std::span<char> into) {
  // The header of each record would otherwise take a system call of its own. The buffer keeps the
  // size of one record, because OpenSSL moves all unread bytes to its front for each record.
  SSL_set_read_ahead(ssl_.get(), 1);
  pipe_.socket = &socket;
  auto size = read_from_pipe(into);
  pipe_.socket = nullptr;
  return size;
}

Result<std::size_t> TlsFilter::read_from_pipe(std::span<char> into) {
  std::size_t got = 0;
  // A call of SSL_read that finds nothing costs almost as much as decrypting a small record.
  const auto has_input = [this] {
    return has_ciphertext(pipe_) || SSL_has_pending(ssl_.get()) != 0;
  };
  if (has_input() && ERR_peek_error() != 0) ERR_clear_error();
  while (got < into.size() && !failure_ && has_input()) {
    const int n = SSL_read(ssl_.get(), into.data() + got,
                           static_cast<int>(std::min(into.size() - got, kRecordMax)));
    if (n > 0) {
      got += static_cast<std::size_t>(n);
      continue;
    }
    const int why = SSL_get_error(ssl_.get(), n);
    if (why == SSL_ERROR_ZERO_RETURN)
      failure_ = make_error(Errc::cancelled, "the peer closed TLS");
    else if (why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE)
      failure_ = refuse("TLS record refused", session());
    else if (!has_ciphertext(pipe_))
      break;
  }
  if (got == 0 && failure_) return *failure_;
  return got;
}

void TlsFilter::encrypt(OutputBuffer& output, std::size_t most) {
  std::array<char, kRecordMax> record;
  std::array<std::string_view, 32> pieces;
  if (output.is_memory_short()) most = std::min(most, kRecordMax);
  const std::size_t plain_bytes = std::min(most, output.size());
  outgoing().reserve(outgoing().size() + plain_bytes + plain_bytes / 256 + 64);
  while (!output.empty() && most > 0) {
    const std::size_t count = output.gather(pieces);
    std::string_view next = pieces[0];
    if (next.size() >= kRecordMax) {  // whole records straight from where they lie
      next = next.substr(
          0, std::max(kRecordMax, std::min(next.size(), most) / kRecordMax * kRecordMax));
    } else if (count > 1) {
      std::size_t size = 0;
      for (std::size_t i = 0; i < count && size < kRecordMax; ++i)
        size += pieces[i].copy(record.data() + size, kRecordMax - size);
      next = {record.data(), size};
    }
    encrypt(next);
    output.consume(next.size());
    most -= std::min(most, next.size());
  }
  has_more_output_ = !output.empty();
  if (!account_) account_ = output.account();
  if (account_) charge_.set(*account_, outgoing().empty() ? 0 : outgoing().capacity());
}

void TlsFilter::note_sent(std::size_t bytes) {
  constexpr std::size_t kKeptMax = 1024;
  outgoing().erase(0, bytes);
  if (!outgoing().empty() || !account_) return;
  charge_.clear();
  if (outgoing().capacity() > kKeptMax && (!has_more_output_ || account_->is_short()))
    std::string().swap(outgoing());
}

bool TlsFilter::encrypt(std::string_view plain) {
  while (!plain.empty()) {
    const int n = SSL_write(ssl_.get(), plain.data(),
                            static_cast<int>(std::min<std::size_t>(plain.size(), 1 << 20)));
    if (n <= 0) {
      ERR_clear_error();
      return false;
    }
    plain.remove_prefix(static_cast<std::size_t>(n));
  }
  return true;
}

bool TlsFilter::encrypt(const Rope& message) {
  std::array<char, kRecordMax> record;  // small pieces share a record
  std::size_t filled = 0, left = message.size();
  bool good = true;
  const auto seal = [&](const char* bytes, std::size_t size) {
    good = good && encrypt(std::string_view(bytes, size));
  };
  message.each(0, [&](std::string_view piece) {
    left -= piece.size();
    while (!piece.empty()) {
      if (filled == 0 && (piece.size() >= record.size() || left == 0)) {
        const std::size_t size = std::min(piece.size(), record.size());
        seal(piece.data(), size);
        piece.remove_prefix(size);
        continue;
      }
      const std::size_t n = piece.copy(record.data() + filled, record.size() - filled);
      piece.remove_prefix(n);
      filled += n;
      if (filled == record.size()) seal(record.data(), std::exchange(filled, 0));
    }
    return good;
  });
  if (filled > 0) seal(record.data(), filled);
  return good;
}

std::string TlsFilter::export_key(std::string_view label, std::size_t size) const {
  std::string key(size, '\0');
  if (SSL_export_keying_material(ssl_.get(), reinterpret_cast<unsigned char*>(key.data()), size,
                                 label.data(), label.size(), nullptr, 0, 0) != 1)
    key.clear();
  return key;
}

}  // namespace warren::net
