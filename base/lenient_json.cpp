#include "base/lenient_json.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/stream_parser.hpp>
#include <cctype>

#include "base/json_limits.h"

namespace warren {

namespace {

/// Converts the text in one pass. Owner: strict_json's stack.
class LenientJsonReader {
 public:
  explicit LenientJsonReader(std::string_view text) : text_(text) {
    out_.text.reserve(text.size());
  }

  StrictJson run() {
    if (text_.starts_with("\xEF\xBB\xBF")) at_ = 3;
    while (at_ < text_.size()) {
      const char c = text_[at_];
      if (c == '"') {
        string();
      } else if (const std::size_t end = comment_end(); end != at_) {
        blank_until(end);
      } else {
        if (c == ']' || c == '}') drop_comma();
        out_.text.push_back(c);
        ++at_;
      }
    }
    return std::move(out_);
  }

 private:
  char ahead(std::size_t by) const { return at_ + by < text_.size() ? text_[at_ + by] : '\0'; }

  /// Returns the end of the comment that starts at the current position, or that position if no
  /// comment starts there.
  std::size_t comment_end() const {
    if (ahead(0) == '/' && ahead(1) == '*') {
      const std::size_t end = text_.find("*/", at_ + 2);
      return end == std::string_view::npos ? text_.size() : end + 2;
    }
    if ((ahead(0) == '/' && ahead(1) == '/') || (ahead(0) == '#' && begins_line()))
      return std::min(text_.find('\n', at_), text_.size());
    return at_;
  }

  bool begins_line() const {
    std::size_t at = at_;
    while (at > 0 && (text_[at - 1] == ' ' || text_[at - 1] == '\t')) --at;
    return at == 0 || text_[at - 1] == '\n';
  }

  void blank_until(std::size_t end) {
    for (; at_ < end; ++at_) out_.text.push_back(text_[at_] == '\n' ? '\n' : ' ');
  }

  /// Removes a trailing comma from the list or object that is being closed.
  void drop_comma() {
    const std::size_t comma = last_before(out_.text.size());
    if (comma == 0 || out_.text[comma - 1] != ',') return;
    const std::size_t item = last_before(comma - 1);
    if (item > 0 && std::string_view{"[{,"}.find(out_.text[item - 1]) == std::string_view::npos)
      out_.text[comma - 1] = ' ';
  }

  /// Returns the position after the last character before `end` that is not white space.
  std::size_t last_before(std::size_t end) const {
    while (end > 0 && std::isspace(static_cast<unsigned char>(out_.text[end - 1])) != 0) --end;
    return end;
  }

  void add(char c) {
    out_.added.push_back(out_.text.size());
    out_.text.push_back(c);
  }

  void string() {
    out_.text.push_back(text_[at_++]);
    while (at_ < text_.size() && text_[at_] != '"') {
      const char c = text_[at_++];
      if (c == '\\') {
        const char escaped = ahead(0);
        const bool known = escaped != '\0' &&
                           std::string_view{"\"\\/bfnrtu"}.find(escaped) != std::string_view::npos;
        if (!known) add('\\');
        out_.text.push_back(c);
        if (known) out_.text.push_back(text_[at_++]);
      } else if (static_cast<unsigned char>(c) < 0x20) {
        const std::string code = fmt::format("\\u{:04x}", static_cast<unsigned char>(c));
        for (std::size_t i = 0; i + 1 < code.size(); ++i) add(code[i]);
        out_.text.push_back(code.back());
      } else {
        out_.text.push_back(c);
      }
    }
    if (at_ < text_.size()) out_.text.push_back(text_[at_++]);
  }

  std::string_view text_;
  std::size_t at_{0};
  StrictJson out_;
};

}  // namespace

std::string StrictJson::place(std::size_t at) const {
  at = std::min(at, text.size());
  const auto line =
      std::count(text.begin(), text.begin() + static_cast<std::ptrdiff_t>(at), '\n') + 1;
  const std::size_t begin = at == 0 ? 0 : text.rfind('\n', at - 1) + 1;
  const auto extra = std::lower_bound(added.begin(), added.end(), at) -
                     std::lower_bound(added.begin(), added.end(), begin);
  return fmt::format("line {}, column {}", line, at - begin - static_cast<std::size_t>(extra) + 1);
}

std::string StrictJson::place_of_item(std::string_view list, std::size_t index) const {
  std::size_t depth = 0, commas = 0, at = 0;
  std::string_view word;  // the last string read; before a list, this is the list's key
  bool in_list = false;
  for (; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') {
      const std::size_t begin = at + 1;
      for (++at; at < text.size() && text[at] != '"'; ++at)
        if (text[at] == '\\') ++at;
      word = std::string_view(text).substr(begin, std::min(at, text.size()) - begin);
      continue;
    }
    if (c == '}' || c == ']') --depth;
    if (c == '{' || c == '[') in_list = ++depth == 2 ? c == '[' && word == list : in_list;
    if (c == ',' && depth == 2 && in_list) ++commas;
    const bool before_item = depth == 2 && (c == '[' || c == ',');
    if (in_list && before_item && commas == index) break;
  }
  return place(text.find_first_not_of(" \t\r\n", at + 1));
}

StrictJson strict_json(std::string_view text) { return LenientJsonReader(text).run(); }

Result<boost::json::value> parse_lenient_json(std::string_view text, bool allows_invalid_utf8) {
  boost::json::parse_options options = deep_json();
  options.allow_invalid_utf8 = allows_invalid_utf8;
  boost::json::stream_parser parser({}, options);
  boost::system::error_code error;
  const StrictJson strict = strict_json(text);
  const std::size_t read = parser.write_some(strict.text.data(), strict.text.size(), error);
  if (!error && read < strict.text.size()) error = boost::json::error::extra_data;
  if (!error) parser.finish(error);
  if (!error) return parser.release();
  return make_error(Errc::invalid_argument,
                    fmt::format("{}: {}", strict.place(read), error.message()));
}

}  // namespace warren
