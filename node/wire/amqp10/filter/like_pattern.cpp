#include "node/wire/amqp10/filter/like_pattern.h"

#include <algorithm>

#include "base/text.h"

namespace warren::amqp10 {

namespace {

/// A byte that begins no UTF-8 sequence counts as a character.
std::size_t character_bytes(std::string_view text) {
  return std::max<std::size_t>(utf8_length(text), 1);
}

}  // namespace

std::optional<LikePattern> LikePattern::parse(std::string_view pattern, std::string_view escape) {
  LikePattern parsed;
  while (!pattern.empty()) {
    const bool escaped = !escape.empty() && pattern.starts_with(escape);
    if (escaped) pattern.remove_prefix(escape.size());
    if (pattern.empty()) return std::nullopt;
    const std::string_view character = pattern.substr(0, character_bytes(pattern));
    pattern.remove_prefix(character.size());
    if (static_cast<std::uint8_t>(character[0]) < ' ' || character == "\x7f") return std::nullopt;
    if (!escaped && (character == "%" || character == "_"))
      parsed.parts_.push_back(character == "%" ? kAnyCharacters : kOneCharacter);
    else
      for (const char byte : character) parsed.parts_.push_back(static_cast<std::uint8_t>(byte));
  }
  return parsed;
}

bool LikePattern::searches() const {
  const auto first = std::find(parts_.begin(), parts_.end(), kAnyCharacters);
  return parts_.end() - first > 1;
}

/// After a mismatch, only the latest % has to take one more character.
std::optional<bool> LikePattern::matches(std::string_view text, std::size_t& steps) const {
  std::size_t part = 0, at = 0;
  std::size_t retry_part = 0, retry_at = 0;  // retry_part is 0 before the first %
  while (at < text.size()) {
    if (steps == 0) return std::nullopt;
    --steps;
    const bool has_part = part < parts_.size();
    if (has_part && parts_[part] == kAnyCharacters) {
      if (++part == parts_.size()) return true;
      retry_part = part;
      retry_at = at;
    } else if (has_part && parts_[part] == kOneCharacter) {
      at += character_bytes(text.substr(at));
      ++part;
    } else if (has_part && parts_[part] == static_cast<std::uint8_t>(text[at])) {
      ++at;
      ++part;
    } else if (retry_part != 0) {
      at = retry_at += character_bytes(text.substr(retry_at));
      part = retry_part;
    } else {
      return false;
    }
  }
  while (part < parts_.size() && parts_[part] == kAnyCharacters) ++part;
  return part == parts_.size();
}

}  // namespace warren::amqp10
