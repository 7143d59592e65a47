#pragma once
// Filters a tool's output, so that text from nodes, logs or messages is displayed and never
// interpreted. A pipe or a file is filtered too, because it may be shown on a terminal later.

#include <cstdint>
#include <ostream>
#include <streambuf>
#include <string>
#include <string_view>

namespace warren::ctl {

/// Forwards text with control characters escaped as \xNN. Line feeds, tabs and this tool's own bold
/// sequences are kept. The buffer must be destroyed before the stream that it writes to.
class TerminalBuffer final : public std::streambuf {
 public:
  /// A pipe keeps carriage returns, and bytes that are neither UTF-8 nor control characters.
  enum class Target : std::uint8_t { terminal, pipe };

  explicit TerminalBuffer(std::streambuf& behind, Target target = Target::terminal)
      : behind_(behind), target_(target) {}
  ~TerminalBuffer() override;
  TerminalBuffer(const TerminalBuffer&) = delete;
  TerminalBuffer& operator=(const TerminalBuffer&) = delete;

  /// Writes a document that a program reads back. It is changed only on its way to a terminal.
  static void write_document(std::ostream& out, std::string_view bytes);

 protected:
  int_type overflow(int_type c) override;
  std::streamsize xsputn(const char* text, std::streamsize size) override;
  int sync() override;

 private:
  /// Unless `all` is set, an unfinished character or sequence at the end keeps waiting.
  /// Returns false if the stream behind did not take the text.
  bool pass(bool all);

  std::streambuf& behind_;
  const Target target_;
  std::string waiting_;  ///< a character or sequence may be split across two writes
};

}  // namespace warren::ctl
