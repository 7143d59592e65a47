#include "cluster/transport/calls/packed_text.h"

#include <algorithm>

#include "base/encoding.h"
#include "base/plumbing/gzip.h"

namespace warren::transport {

std::string pack_text(std::string_view text) {
  std::string packed;
  Deflater().add(text, true, packed);
  return to_base64(packed);
}

Result<std::string> unpack_text(std::string_view packed, std::size_t max_bytes) {
  const auto bytes = from_base64(packed);
  if (!bytes || bytes->empty()) return make_error(Errc::corruption, "not base64");
  return gunzip(*bytes, max_bytes);
}

}  // namespace warren::transport
