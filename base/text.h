#pragma once
// Escaping of untrusted text for output. Such text may contain any byte, and no terminal or parser
// may interpret it as anything but text. Pure.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace warren {

/// The length of the well-formed UTF-8 sequence at the start of `text`; 0 if there is none.
std::size_t utf8_length(std::string_view text);
bool is_utf8(std::string_view bytes);
/// Cuts a text to at most `bytes`, between two characters.
std::string_view cut_text(std::string_view text, std::size_t bytes);

/// Escapes text for a terminal. Invalid UTF-8 and all control characters, including line feeds,
/// tabs and those beyond ASCII, become \xNN.
std::string printable(std::string_view text);

/// Escapes text for columns and lines that programs read. Only control characters become \xNN.
std::string one_line(std::string_view text);

/// Appends a JSON string with its quotes; each byte of invalid UTF-8 becomes U+FFFD.
void append_json_string(std::string& out, std::string_view text);

/// Builds a command that an operator may paste into a shell. Node names need no such quoting.
/// Returns `start` followed by the options and the operands, each of which a shell reads as one
/// word. If an operand begins with '-', the operands come last, after "--".
///
/// Requires: `start` is the program's own text. A command with a name that a client has chosen ends
/// its line and has no quotation marks around it, because copying them too would undo the quoting.
std::string printed_command(std::string_view start, const std::vector<std::string>& options,
                            const std::vector<std::string>& operands,
                            const std::vector<std::string>& later_options = {});

}  // namespace warren
