#include "node/control/messages/text_search.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/caseless.h"
#include "base/plumbing/gzip.h"
#include "base/plumbing/json_reader.h"
#include "node/control/messages/message_row.h"
#include "node/message/conversion.h"
#include "node/message/properties.h"

namespace warren::server {

namespace {

constexpr std::size_t kSearchPieceBytes = 32 << 10;

/// Appends the values that a listing shows as text, although they are not stored as text.
void append_shown_numbers(std::string& out, const boost::json::value& value) {
  if (const auto* table = value.if_object()) {
    for (const auto& entry : *table) append_shown_numbers(out, entry.value());
  } else if (const auto* items = value.if_array()) {
    for (const auto& item : *items) append_shown_numbers(out, item);
  } else if (value.is_number() || value.is_bool()) {
    append_json(out, value);
    out += '\0';
  }
}

/// The delivery mode and the priority are omitted, because their digits would match most messages.
std::string numbers_in_properties(std::string_view properties) {
  const boost::json::object shown = properties_json(properties);
  std::string numbers;
  for (const char* name : {"headers", "timestamp"})
    append_shown_numbers(numbers, value_in(shown, name));
  return numbers;
}

bool has_gzip_signature(std::string_view body) { return body.starts_with("\x1f\x8b\x08"); }

/// A zlib stream has no signature, only a header with a checksum. Source: RFC 1950, 2.2.
bool has_zlib_header(std::string_view body) {
  if (body.size() < 2) return false;
  const unsigned header =
      static_cast<std::uint8_t>(body[0]) << 8 | static_cast<std::uint8_t>(body[1]);
  constexpr unsigned kMethodAndDictionary = 0x8f20, kDeflateAlone = 0x0800;
  return (header & kMethodAndDictionary) == kDeflateAlone && header % 31 == 0;
}

/// Other headers of zlib, such as "x^" or "HK", also begin ordinary texts.
bool has_unmistakable_header(std::string_view body) {
  return has_gzip_signature(body) || body.starts_with("\x78\x01") || body.starts_with("\x78\x9c") ||
         body.starts_with("\x78\xda");
}

/// The signatures of Zstandard, LZ4, xz, bzip2, Snappy and ZIP.
bool has_other_signature(std::string_view body) {
  constexpr std::array<std::string_view, 7> kSignatures{
      "\x82SNAPPY", "\x28\xb5\x2f\xfd", "\x04\x22\x4d\x18", "\xfd\x37zXZ",
      "BZh",        "\xff\x06",         "PK\x03\x04"};
  return std::ranges::any_of(kSignatures, [body](auto head) { return body.starts_with(head); });
}

/// Many clients put a character set into `content_encoding`, so only known names count. The header
/// marks a batch of the stream protocol that the node cannot open.
bool names_compression(std::string_view properties) {
  const auto decoded = amqp::decode_properties(properties);
  if (!decoded) return false;
  if (decoded->headers && decoded->headers->find("x-stream-batch-compression") != nullptr)
    return true;
  if (!decoded->content_encoding) return false;
  const std::string name = fold_case(*decoded->content_encoding);
  for (const char* part :
       {"zip", "deflate", "zlib", "compress", "zstd", "lz", "snappy", "brotli", "xz", "bz"})
    if (name.find(part) != std::string::npos) return true;
  return name == "br";
}

}  // namespace

class TextSearch::Unpacker {
 public:
  explicit Unpacker(std::string_view packed) : left_(packed) {}

  /// `running` until the last piece has been returned.
  Outcome end() const { return end_; }

  std::string_view next_piece() {
    if (end_ != Outcome::running) return {};
    std::string_view offered = left_.substr(0, kSearchPieceBytes);
    const std::size_t size = inflater_.read(offered, piece_);
    left_.remove_prefix(static_cast<std::size_t>(offered.data() - left_.data()));
    unpacked_ += size;
    const bool has_ended = inflater_.state() == Inflater::State::ended;
    if (has_ended && has_gzip_signature(left_))
      inflater_.restart();  // A gzip file may have several members.
    else if (inflater_.state() != Inflater::State::running)
      end_ = has_ended ? Outcome::absent : Outcome::damaged;
    if (end_ == Outcome::running && unpacked_ >= kUnpackedMax) end_ = Outcome::too_large;
    return {piece_.data(), size};
  }

 private:
  std::string_view left_;
  Inflater inflater_{Inflater::Format::gzip_or_zlib};
  std::array<char, kSearchPieceBytes> piece_;
  std::size_t unpacked_{0};
  Outcome end_{Outcome::running};
};

TextSearch::TextSearch(const broker::MessageView& message, std::string_view text)
    : message_(message), text_(fold_case(text)) {}

TextSearch::~TextSearch() = default;

bool TextSearch::is_in_next_piece(std::string_view piece) {
  // A piece may end within a character, which is folded when the next piece completes it.
  constexpr std::size_t kCutCharacterBytesMax = 3;
  window_ = fold_case(window_.append(piece));
  if (::memmem(window_.data(), window_.size(), text_.data(), text_.size()) != nullptr) return true;
  window_.erase(0, window_.size() - std::min(window_.size(), text_.size() + kCutCharacterBytesMax));
  return false;
}

TextSearch::Outcome TextSearch::step() {
  if (text_.empty()) return Outcome::found;
  if (unpacker_) {
    if (is_in_next_piece(unpacker_->next_piece())) return Outcome::found;
    const bool was_not_zlib =
        unpacker_->end() == Outcome::damaged && !has_unmistakable_header(message_.body());
    return was_not_zlib ? outcome_without_unpacking() : unpacker_->end();
  }
  if (!std::exchange(has_begun_, true)) {
    properties_ = broker::basic_properties(message_);
    const std::string numbers = numbers_in_properties(properties_);
    for (const std::string_view part :
         {message_.routing_key(), std::string_view(properties_), std::string_view(numbers)}) {
      if (is_in_next_piece(part)) return Outcome::found;
      window_.clear();
    }
  }
  const std::string_view piece = message_.body().substr(searched_, kSearchPieceBytes);
  searched_ += piece.size();
  if (is_in_next_piece(piece)) return Outcome::found;
  return searched_ < message_.body().size() ? Outcome::running : begin_unpacking();
}

TextSearch::Outcome TextSearch::outcome_without_unpacking() const {
  const std::string_view body = message_.body();
  return !body.empty() && (has_other_signature(body) || names_compression(properties_))
             ? Outcome::other_compression
             : Outcome::absent;
}

TextSearch::Outcome TextSearch::begin_unpacking() {
  const std::string_view body = message_.body();
  if (!has_gzip_signature(body) && !has_zlib_header(body)) return outcome_without_unpacking();
  window_.clear();
  unpacker_ = std::make_unique<Unpacker>(body);
  return Outcome::running;
}

}  // namespace warren::server
