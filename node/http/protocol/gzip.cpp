#include "node/http/protocol/gzip.h"

#include <zlib.h>

#include <array>

#include "base/assert.h"

namespace warren::http {

bool takes_gzip(std::string_view accepted) {
  while (!accepted.empty()) {
    const auto end = accepted.find(',');
    std::string_view one = accepted.substr(0, end);
    accepted = end == std::string_view::npos ? std::string_view{} : accepted.substr(end + 1);
    while (one.starts_with(' ')) one.remove_prefix(1);
    if (!one.starts_with("gzip")) continue;
    const auto weight = one.find("q=");
    return weight == std::string_view::npos ||
           one.substr(weight + 2).find_first_not_of("0. ") != std::string_view::npos;
  }
  return false;
}

struct Gzip::Stream {
  z_stream z{};
};

Gzip::Gzip() : stream_(new Stream) {
  constexpr int kGzipWindow = 15 + 16;  // the largest window, with gzip's header and checksum
  const int ready =
      deflateInit2(&stream_->z, Z_BEST_SPEED, Z_DEFLATED, kGzipWindow, 8, Z_DEFAULT_STRATEGY);
  WARREN_ASSERT(ready == Z_OK);
}

Gzip::~Gzip() { deflateEnd(&stream_->z); }

void Gzip::add(std::string_view piece, bool last, std::string& out) {
  z_stream& z = stream_->z;
  z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(piece.data()));
  z.avail_in = static_cast<uInt>(piece.size());
  std::array<char, 16 * 1024> room;
  do {
    z.next_out = reinterpret_cast<Bytef*>(room.data());
    z.avail_out = static_cast<uInt>(room.size());
    deflate(&z, last ? Z_FINISH : Z_NO_FLUSH);
    out.append(room.data(), room.size() - z.avail_out);
  } while (z.avail_out == 0);
}

std::string gunzip(std::string_view packed) {
  z_stream stream{};
  constexpr int kGzipWindow = 15 + 16;
  WARREN_ASSERT(inflateInit2(&stream, kGzipWindow) == Z_OK);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(packed.data()));
  stream.avail_in = static_cast<uInt>(packed.size());
  std::string out;
  int state = Z_OK;
  while (state == Z_OK) {
    char part[16'384];
    stream.next_out = reinterpret_cast<Bytef*>(part);
    stream.avail_out = sizeof part;
    state = inflate(&stream, Z_NO_FLUSH);
    out.append(part, reinterpret_cast<char*>(stream.next_out));
  }
  inflateEnd(&stream);
  WARREN_ASSERT(state == Z_STREAM_END);
  return out;
}

}  // namespace warren::http
