#pragma once
// Answers compressed for clients that ask for it, piece by piece.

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

  /// Appends what the next piece becomes, perhaps nothing yet; all of it with `last`.
  void add(std::string_view piece, bool last, std::string& out);

 private:
  struct Stream;
  std::unique_ptr<Stream> stream_;
};

/// The content of what was compressed when the node was built, for clients that take nothing
/// compressed.
std::string gunzip(std::string_view packed);

}  // namespace warren::http
