#pragma once
// Incremental gzip compression of answers, for clients that accept it.

#include <memory>
#include <string>
#include <string_view>

namespace warren::http {

/// Whether an Accept-Encoding header takes gzip. Source: RFC 9110, 12.5.3.
bool takes_gzip(std::string_view accepted);

class Gzip {
 public:
  Gzip();
  ~Gzip();
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;

  /// Compresses a piece and appends the output, which may be empty so far. `last` flushes
  /// everything.
  void add(std::string_view piece, bool last, std::string& out);

 private:
  struct Stream;
  std::unique_ptr<Stream> stream_;
};

/// Decompresses a file that was compressed at build time, for clients that do not accept gzip.
std::string gunzip(std::string_view packed);

}  // namespace warren::http
