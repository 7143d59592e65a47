#include "base/plumbing/gzip.h"

#include <array>

#include "base/assert.h"

namespace warren {
namespace {

using ZlibPiece = std::array<char, 16 << 10>;

void set_zlib_input(z_stream& stream, std::string_view bytes) {
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
  stream.avail_in = static_cast<uInt>(bytes.size());
}

void set_zlib_output(z_stream& stream, std::span<char> room) {
  stream.next_out = reinterpret_cast<Bytef*>(room.data());
  stream.avail_out = static_cast<uInt>(room.size());
}

}  // namespace

Deflater::Deflater() {
  constexpr int kWindow = MAX_WBITS + static_cast<int>(Inflater::Format::gzip), kMemoryLevel = 8;
  const int status =
      deflateInit2(&stream_, Z_BEST_SPEED, Z_DEFLATED, kWindow, kMemoryLevel, Z_DEFAULT_STRATEGY);
  WARREN_ASSERT(status == Z_OK);
}

void Deflater::add(std::string_view piece, bool last, std::string& out) {
  set_zlib_input(stream_, piece);
  ZlibPiece room;
  do {
    set_zlib_output(stream_, room);
    deflate(&stream_, last ? Z_FINISH : Z_NO_FLUSH);
    out.append(room.data(), room.size() - stream_.avail_out);
  } while (stream_.avail_out == 0);
}

Inflater::Inflater(Format format) {
  const int status = inflateInit2(&stream_, MAX_WBITS + static_cast<int>(format));
  WARREN_ASSERT(status == Z_OK);
}

std::size_t Inflater::read(std::string_view& packed, std::span<char> room) {
  set_zlib_input(stream_, packed);
  set_zlib_output(stream_, room);
  // Z_FINISH saves the window if one call suffices. Otherwise the status is Z_BUF_ERROR.
  const int status = inflate(&stream_, Z_FINISH);
  const std::size_t taken = packed.size() - stream_.avail_in,
                    size = room.size() - stream_.avail_out;
  packed.remove_prefix(taken);
  if (status == Z_STREAM_END)
    state_ = State::ended;
  else if (status != Z_BUF_ERROR || taken + size == 0)
    state_ = State::damaged;
  return size;
}

void Inflater::restart() {
  inflateReset(&stream_);
  state_ = State::running;
}

Result<std::string> gunzip(std::string_view packed, std::size_t max_bytes) {
  Inflater inflater;
  std::string plain;
  for (ZlibPiece room; inflater.state() == Inflater::State::running;) {
    plain.append(room.data(), inflater.read(packed, room));
    if (plain.size() > max_bytes) return make_error(Errc::exhausted, "the text is too long");
  }
  if (inflater.state() == Inflater::State::damaged)
    return make_error(Errc::corruption, "not a compressed text");
  return plain;
}

}  // namespace warren
