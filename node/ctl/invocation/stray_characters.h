#pragma once
// The invisible characters that words bring along from a file: a byte order mark, a carriage return
// and spaces. No id, number or node name has them, so they are removed there. Any other name may
// have them, so it is kept, and the tool points them out.

#include <string>
#include <string_view>

#include "node/ctl/invocation/context.h"

namespace warren::ctl {

/// Removes a leading byte order mark, and the white space at both ends.
std::string_view without_stray_characters(std::string_view word);

/// One line for each argument with such characters at an end. A secret is not quoted. Spaces count
/// only if the command `has_failed`.
std::string stray_character_warnings(const Invocation& invocation, bool has_failed);

}  // namespace warren::ctl
