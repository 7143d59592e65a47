#pragma once
// Compares texts without regard to the case of their letters, in any script. Pure.

#include <string>
#include <string_view>

namespace warren {

/// Gives all cases of a letter one form, whose length may differ. Bytes that are not UTF-8 stay.
std::string fold_case(std::string_view text);
/// The test of every filter that takes a part of a text. An empty part is in every text.
bool contains_caseless(std::string_view text, std::string_view part);

}  // namespace warren
