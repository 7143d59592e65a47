#pragma once
// Looks for a text in one message, in steps, so that a large body does not hold the loop. Pure.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "node/message/message.h"

namespace warren::server {

/// The search covers the routing key, the properties and the whole body, and ignores the case of
/// letters. A body in the format gzip or zlib is searched unpacked too.
class TextSearch {
 public:
  enum class Outcome : std::uint8_t {
    running,
    found,
    absent,
    other_compression,  ///< the body is compressed in a format that is not unpacked
    damaged,            ///< the body could be unpacked only in part
    too_large,          ///< only the first kUnpackedMax bytes were searched
  };
  static constexpr std::size_t kUnpackedMax = 64 << 20;

  /// The bytes of `message` must outlive this object. An empty text is found in every message.
  TextSearch(const broker::MessageView& message, std::string_view text);
  ~TextSearch();
  TextSearch(const TextSearch&) = delete;
  TextSearch& operator=(const TextSearch&) = delete;

  Outcome step();

 private:
  class Unpacker;

  /// Also finds the text if it began in the previous piece.
  bool is_in_next_piece(std::string_view piece);
  Outcome begin_unpacking();
  Outcome outcome_without_unpacking() const;

  const broker::MessageView message_;
  std::string text_;    ///< with its case folded
  std::string window_;  ///< the end of the previous piece
  std::string properties_;
  std::size_t searched_{0};  ///< bytes of the body
  bool has_begun_{false};
  std::unique_ptr<Unpacker> unpacker_;
};

}  // namespace warren::server
