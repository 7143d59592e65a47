#pragma once
// The pattern of SQL's LIKE: % stands for any characters, and _ for one. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace warren::amqp10 {

class LikePattern {
 public:
  /// `escape` is one character, or empty. Requires: both texts are UTF-8.
  /// Returns nothing if the pattern ends with the escape character or has a control character.
  static std::optional<LikePattern> parse(std::string_view pattern, std::string_view escape);

  /// Counts `steps` down, and returns nothing if they run out.
  std::optional<bool> matches(std::string_view text, std::size_t& steps) const;
  /// Whether something follows a %. Only then can matching take more steps than the pattern's
  /// length.
  bool searches() const;

 private:
  static constexpr std::int16_t kAnyCharacters = -1, kOneCharacter = -2;

  std::vector<std::int16_t> parts_;  // a byte, or one of the two wildcards
};

}  // namespace warren::amqp10
