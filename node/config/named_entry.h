#pragma once
// A setting whose key begins with a name that the operator has chosen, as in `NAME.rest = text`.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace warren::config {

/// The part of a key after its row's fixed prefix, split at the first unescaped dot.
struct NamedEntry {
  std::string name, rest, text;

  static NamedEntry of(std::string_view key, std::string text) {
    NamedEntry out{{}, {}, std::move(text)};
    std::size_t at = 0;
    for (; at < key.size() && key[at] != '.'; ++at) {
      if (key.substr(at).starts_with("\\.")) ++at;
      out.name += key[at];
    }
    if (at < key.size()) out.rest = key.substr(at + 1);
    return out;
  }
  /// Splits the rest of the key in the same way.
  NamedEntry inner() const { return of(rest, text); }
};

}  // namespace warren::config
