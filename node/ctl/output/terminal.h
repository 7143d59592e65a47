#pragma once
// Filters output to a terminal, so that text from nodes, logs or messages is displayed and never
// interpreted.

#include <ostream>
#include <streambuf>
#include <string>

namespace warren::ctl {

/// Forwards text with control characters escaped as \xNN. Line feeds, tabs and this tool's own bold
/// sequences are kept. The buffer must be destroyed before the stream that it writes to.
class TerminalBuffer final : public std::streambuf {
 public:
  explicit TerminalBuffer(std::streambuf& behind) : behind_(behind) {}
  ~TerminalBuffer() override { sync(); }
  TerminalBuffer(const TerminalBuffer&) = delete;
  TerminalBuffer& operator=(const TerminalBuffer&) = delete;

 protected:
  int_type overflow(int_type c) override;
  std::streamsize xsputn(const char* text, std::streamsize size) override;
  int sync() override;

 private:
  void pass(bool all);

  std::streambuf& behind_;
  std::string waiting_;  ///< a character or sequence may be split across two writes
};

}  // namespace warren::ctl
