#include "cluster/transport/calls/packed_text.h"

#include <zlib.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/encoding.h"

namespace warren::transport {
namespace {

constexpr int kGzipWindow = 15 + 16;  // the largest window, with gzip's header and checksum

}  // namespace

std::string pack_text(std::string_view text) {
  z_stream z{};
  const int ready = deflateInit2(&z, Z_BEST_SPEED, Z_DEFLATED, kGzipWindow, 8, Z_DEFAULT_STRATEGY);
  WARREN_ASSERT(ready == Z_OK);
  std::string packed(deflateBound(&z, text.size()), '\0');
  z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  z.avail_in = static_cast<uInt>(text.size());
  z.next_out = reinterpret_cast<Bytef*>(packed.data());
  z.avail_out = static_cast<uInt>(packed.size());
  const int ended = deflate(&z, Z_FINISH);
  WARREN_ASSERT(ended == Z_STREAM_END);
  packed.resize(z.total_out);
  deflateEnd(&z);
  return to_base64(packed);
}

Result<std::string> unpack_text(std::string_view packed, std::size_t max_bytes) {
  const auto bytes = from_base64(packed);
  if (!bytes || bytes->empty()) return make_error(Errc::corruption, "not base64");
  z_stream z{};
  const int ready = inflateInit2(&z, kGzipWindow);
  WARREN_ASSERT(ready == Z_OK);
  z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes->data()));
  z.avail_in = static_cast<uInt>(bytes->size());
  std::string text;
  int state = Z_OK;
  constexpr std::size_t kStep = 1 << 20;
  while (state == Z_OK && text.size() <= max_bytes) {
    const std::size_t had = text.size();
    text.resize(had + kStep);
    z.next_out = reinterpret_cast<Bytef*>(text.data() + had);
    z.avail_out = kStep;
    state = inflate(&z, Z_NO_FLUSH);
    text.resize(text.size() - z.avail_out);
  }
  inflateEnd(&z);
  if (text.size() > max_bytes) return make_error(Errc::exhausted, "the text is too long");
  if (state != Z_STREAM_END) return make_error(Errc::corruption, "not a compressed text");
  return text;
}

}  // namespace warren::transport
