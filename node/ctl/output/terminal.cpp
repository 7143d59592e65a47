#include "node/ctl/output/terminal.h"

#include <algorithm>
#include <string_view>

#include "base/text.h"

namespace warren::ctl {

namespace {

constexpr std::string_view kBold = "\x1b[1m", kPlain = "\x1b[0m";
constexpr std::size_t kLongest = 4;  // the longest UTF-8 character or style sequence

}  // namespace

TerminalBuffer::int_type TerminalBuffer::overflow(int_type c) {
  if (traits_type::eq_int_type(c, traits_type::eof())) return traits_type::not_eof(c);
  waiting_.push_back(traits_type::to_char_type(c));
  pass(false);
  return c;
}

std::streamsize TerminalBuffer::xsputn(const char* text, std::streamsize size) {
  waiting_.append(text, static_cast<std::size_t>(size));
  pass(false);
  return size;
}

int TerminalBuffer::sync() {
  pass(true);
  return behind_.pubsync();
}

void TerminalBuffer::pass(bool all) {
  std::string out;
  std::string_view left(waiting_);
  while (!left.empty() && (all || left.size() >= kLongest || left.front() == '\n')) {
    std::size_t length = std::max<std::size_t>(utf8_length(left), 1);
    if (left.starts_with(kBold) || left.starts_with(kPlain)) {
      length = kBold.size();
      out += left.substr(0, length);
    } else if (left.front() == '\n' || left.front() == '\t') {
      out.push_back(left.front());
    } else {
      out += printable(left.substr(0, length));
    }
    left.remove_prefix(length);
  }
  waiting_.erase(0, waiting_.size() - left.size());
  behind_.sputn(out.data(), static_cast<std::streamsize>(out.size()));
}

}  // namespace warren::ctl
