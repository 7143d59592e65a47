#pragma once
// The last guard before a terminal: whatever text comes, from nodes, logs or messages, it is only
// shown.

#include <ostream>
#include <streambuf>
#include <string>

namespace warren::ctl {

/// Passes text on and shows control characters as \xNN; line feeds, tabs and this tool's own bold
/// type stay. Owner: must be gone, or given up with finish(), before the stream behind it.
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
  std::string waiting_;  ///< a character or sequence may be cut between two writes
};

}  // namespace warren::ctl
