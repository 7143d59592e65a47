#pragma once
// The text that a name must contain to match a regular expression. Pure.

#include <string>
#include <string_view>

namespace warren::broker {

/// The longest run of plain characters that occurs in every name that the pattern matches. The
/// result is empty when there is none, or when the pattern uses syntax that this scan does not
/// follow, such as options or numeric escapes.
std::string required_text(std::string_view pattern);

}  // namespace warren::broker
