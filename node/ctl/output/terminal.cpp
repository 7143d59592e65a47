#include "node/ctl/output/terminal.h"

#include <algorithm>
#include <string_view>

#include "base/text.h"

namespace warren::ctl {

namespace {

constexpr std::string_view kBold = "\x1b[1m", kPlain = "\x1b[0m";
constexpr std::size_t kLongest = 4;  // the longest UTF-8 character or style sequence

bool is_unfinished(std::string_view end) {
  if (end.size() >= kLongest) return false;
  if (kBold.starts_with(end) || kPlain.starts_with(end)) return true;
  const auto continues = [](char c) { return (c & 0xC0) == 0x80; };
  return static_cast<unsigned char>(end.front()) >= 0xC2 && utf8_length(end) == 0 &&
         std::ranges::all_of(end.substr(1), continues);
}

}  // namespace

TerminalBuffer::~TerminalBuffer() {
  pass(true);
  behind_.pubsync();
}

void TerminalBuffer::write_document(std::ostream& out, std::string_view bytes) {
  const auto size = static_cast<std::streamsize>(bytes.size());
  auto* filter = dynamic_cast<TerminalBuffer*>(out.rdbuf());
  if (filter == nullptr || filter->target_ == Target::terminal)
    out.write(bytes.data(), size);
  else if (!filter->pass(true) || filter->behind_.sputn(bytes.data(), size) != size)
    out.setstate(std::ios::badbit);
}

TerminalBuffer::int_type TerminalBuffer::overflow(int_type c) {
  if (traits_type::eq_int_type(c, traits_type::eof())) return traits_type::not_eof(c);
  waiting_.push_back(traits_type::to_char_type(c));
  return pass(false) ? c : traits_type::eof();
}

std::streamsize TerminalBuffer::xsputn(const char* text, std::streamsize size) {
  waiting_.append(text, static_cast<std::size_t>(size));
  return pass(false) ? size : 0;
}

int TerminalBuffer::sync() { return behind_.pubsync(); }

bool TerminalBuffer::pass(bool all) {
  const bool to_pipe = target_ == Target::pipe;
  const auto is_plain = [to_pipe](char c) {
    return (c >= ' ' && c <= '~') || c == '\n' || c == '\t' || (c == '\r' && to_pipe);
  };
  std::string out;
  std::string_view left(waiting_);
  while (!left.empty() && (all || !is_unfinished(left))) {
    auto length = static_cast<std::size_t>(std::ranges::find_if_not(left, is_plain) - left.begin());
    if (left.starts_with(kBold) || left.starts_with(kPlain)) length = kBold.size();
    if (length != 0) {
      out += left.substr(0, length);
    } else {
      length = std::max<std::size_t>(utf8_length(left), 1);
      out += (to_pipe ? one_line : warren::printable)(left.substr(0, length));
    }
    left.remove_prefix(length);
  }
  waiting_.erase(0, waiting_.size() - left.size());
  const auto size = static_cast<std::streamsize>(out.size());
  return behind_.sputn(out.data(), size) == size;
}

}  // namespace warren::ctl
