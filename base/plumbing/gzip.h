#pragma once
// Compression in the format gzip, by zlib. Pure.

#include <zlib.h>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

namespace warren {

/// Compresses one stream, piece by piece, at zlib's fastest level.
class Deflater {
 public:
  Deflater();
  ~Deflater() { deflateEnd(&stream_); }
  Deflater(const Deflater&) = delete;
  Deflater& operator=(const Deflater&) = delete;

  /// Appends the output, which may be empty until the `last` piece.
  void add(std::string_view piece, bool last, std::string& out);

 private:
  z_stream stream_{};
};

/// Decompresses one stream, piece by piece.
class Inflater {
 public:
  enum class Format { gzip = 16, gzip_or_zlib = 32 };
  enum class State { running, ended, damaged };

  explicit Inflater(Format format = Format::gzip);
  ~Inflater() { inflateEnd(&stream_); }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  /// Takes bytes from the front of `packed`, and returns how many it has written to `room`. A
  /// stream is damaged also if a call can do neither.
  std::size_t read(std::string_view& packed, std::span<char> room);
  State state() const { return state_; }
  /// Prepares for a further stream, such as the next member of a gzip file.
  void restart();

 private:
  z_stream stream_{};
  State state_{State::running};
};

/// Errors: corruption, or exhausted if the result is longer than `max_bytes`.
Result<std::string> gunzip(std::string_view packed, std::size_t max_bytes);

}  // namespace warren
