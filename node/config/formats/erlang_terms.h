#pragma once
// Erlang terms as text: what advanced.config, rabbitmq.config and enabled_plugins are written in.
// Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::config {

/// One term. A string (`"..."`) and a binary (`<<"...">>`) hold their bytes in `text`, an atom its
/// name. The items of a map are {key, value} tuples. A term that no setting can use (a fun, a bit string, an
/// improper list) is opaque.
struct Term {
  enum class Kind { atom, string, binary, integer, decimal, list, tuple, map, opaque } kind{Kind::atom};
  std::string text;         ///< atom, string, binary; a number as written
  std::vector<Term> items;  ///< list, tuple, map
  int line{1};
  bool secret{false};           ///< was encrypted: not for messages

  bool is_tuple(std::size_t size) const { return kind == Kind::tuple && items.size() == size; }
  bool is_list() const { return kind == Kind::list; }
  bool is_map() const { return kind == Kind::map; }
  /// An atom, a string, a binary or a number.
  bool is_scalar() const { return kind <= Kind::decimal; }
};

/// Nesting deeper than this is refused.
inline constexpr int kTermDepthMax = 64;

/// Reads one term that ends with a full stop; `%` begins a comment.
/// Errors: invalid_argument with file and line.
Result<Term> parse_term(std::string_view text, const std::string& file);

/// The text of a scalar, or of a list of character codes.
std::optional<std::string> text_of_term(const Term& term);

/// An IP address written as a text or as a tuple of four or eight numbers. `any` gives an empty text.
std::optional<std::string> address_of_term(const Term& term);

/// The term as Erlang would print it; parse_term reads it again, but for what is secret.
std::string show_term(const Term& term);

}  // namespace warren::config
