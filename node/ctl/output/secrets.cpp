#include "node/ctl/output/secrets.h"

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>

#include "base/plumbing/strings.h"

namespace warren::ctl {
namespace {

constexpr std::string_view kHiddenSecret = "(hidden)";
constexpr std::size_t kNotInText = std::string_view::npos;

bool names_secret(std::string_view key) {
  constexpr std::string_view kEndings[] = {
      "token",      "cookie",      "passphrase",    "passwd", "pwd",
      "credential", "credentials", "authorization", "apikey", "api_key",
      "access_key", "private_key", "signing_key",   "_pass"};
  std::string name = to_lower(key);
  std::ranges::replace(name, '-', '_');
  if (name.ends_with("_module") || name.ends_with("_file")) return false;
  return name == "pass" || name.find("password") != kNotInText ||
         name.find("secret") != kNotInText ||
         std::ranges::any_of(kEndings, [&](std::string_view end) { return name.ends_with(end); });
}

bool is_part_of_key(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '-' || c == '.';
}

/// A text in which ranges are marked as secret. The ranges may overlap.
class SecretMarks {
 public:
  explicit SecretMarks(std::string_view text) : text_(text), hidden_(text.size(), 0) {}

  /// An imported URI may be invalid, with any character unescaped in its password. The password
  /// therefore reaches to the last `@`, and the options are found without parsing the URI. A web
  /// address may have a token as its user name, and a signature in any option.
  void mark_uri(std::size_t from, std::size_t to) {
    const std::string_view uri = text_.substr(from, to - from);
    const std::size_t scheme_end = uri.find("://");
    const bool is_web = to_lower(uri.substr(0, scheme_end)).find("http") != kNotInText;
    const std::size_t login = scheme_end == kNotInText ? 0 : scheme_end + 3;
    const std::size_t colon = uri.find(':', login), last_at = uri.rfind('@');
    if (last_at != kNotInText && colon < last_at) mark(from + colon + 1, from + last_at);
    if (is_web && last_at < uri.find('/', login)) mark(from + login, from + last_at);
    for (auto at = uri.find_first_of("?&"); at != kNotInText;
         at = uri.find_first_of("?&", at + 1)) {
      const std::size_t end = std::min(uri.find('&', at + 1), uri.size());
      const std::size_t equals = uri.find('=', at);
      if (equals < end && (is_web || names_secret(uri.substr(at + 1, equals - at - 1))))
        mark(from + equals + 1, from + end);
    }
  }

  void mark_free_text() {
    for (auto at = text_.find("://"); at != kNotInText; at = text_.find("://", at + 3))
      mark_uri(start_of_key(at), end_of_uri(at + 3));
    for (auto at = text_.find_first_of("=:"); at != kNotInText;
         at = text_.find_first_of("=:", at + 1))
      mark_assignment(at);
    constexpr std::string_view kOfCookie = "fingerprint ";
    for (auto at = text_.find(kOfCookie); at != kNotInText; at = text_.find(kOfCookie, at + 1)) {
      const std::size_t from = at + kOfCookie.size();
      const std::size_t end =
          std::min(text_.find_first_not_of("0123456789abcdef", from), text_.size());
      if (end - from >= 8) mark(from, end);
    }
    for (auto at = text_.find("eyJ"); at != kNotInText;) {  // {" in base64
      std::size_t end = at;
      while (end < text_.size() && is_part_of_key(text_[end])) ++end;
      if (text_.substr(at, end - at).find('.') != kNotInText) mark(at, end);
      at = text_.find("eyJ", end);
    }
  }

  std::string shown() const {
    std::string out;
    for (std::size_t at = 0; at < text_.size(); ++at) {
      if (hidden_[at] == 0)
        out += text_[at];
      else if (at == 0 || hidden_[at - 1] == 0)
        out += kHiddenSecret;
    }
    return out;
  }

 private:
  void mark(std::size_t from, std::size_t to) {
    if (from < to) hidden_.replace(from, to - from, to - from, 1);
  }

  std::size_t next_of(std::string_view characters, std::size_t from) const {
    return std::min(text_.find_first_of(characters, from), text_.size());
  }

  std::size_t start_of_key(std::size_t end) const {
    while (end > 0 && is_part_of_key(text_[end - 1])) --end;
    return end;
  }

  /// A URI ends at a space or a quotation mark, unless that is inside what may be its password.
  std::size_t end_of_uri(std::size_t login) const {
    constexpr std::string_view kEnds = " \t\"";
    const std::size_t end = next_of(kEnds, login), colon = next_of(":", login);
    const std::size_t at = next_of("@", login);
    if (colon >= end || at < end || at == text_.size() || text_[login] == '[') return end;
    const std::size_t after_port = text_.find_first_not_of("0123456789", colon + 1);
    const bool has_port =
        after_port > colon + 1 && next_of("/?,;:)' \t\"", colon + 1) == after_port;
    return has_port ? end : next_of(kEnds, at);
  }

  /// `key = value`, `key: value` or `"key":"value"`, with the separator at `at`.
  void mark_assignment(std::size_t at) {
    const std::size_t key_end = at == 0 ? 0 : text_.find_last_not_of(" \"'\\", at - 1) + 1;
    const std::size_t key = start_of_key(key_end);
    if (!names_secret(text_.substr(key, key_end - key))) return;
    const std::size_t from = text_.find_first_not_of(" \\", at + 1);
    if (from == kNotInText || text_.substr(from).starts_with("# ")) return;
    if (const char quote = text_[from]; quote == '"' || quote == '\'') {
      std::size_t end = from + 1;
      while (end < text_.size() && text_[end] != quote) end += text_[end] == '\\' ? 2 : 1;
      return mark(from + 1, std::min(end, text_.size()));
    }
    constexpr std::string_view kEnds = " \t&\"";
    const std::size_t end = next_of(kEnds, from);
    const std::string word = to_lower(text_.substr(from, end - from));
    mark(from, word == "bearer" || word == "basic" ? next_of(kEnds, end + 1) : end);
  }

  std::string_view text_;
  std::string hidden_;  ///< 1 for each byte of a secret
};

}  // namespace

void hide_secrets(boost::json::value& value, std::string_view key) {
  if (names_secret(key)) {
    value = kHiddenSecret;
  } else if (auto* object = value.if_object()) {
    for (auto& entry : *object) hide_secrets(entry.value(), entry.key());
  } else if (auto* array = value.if_array()) {
    // A table of AMQP is a list of rows, each of which begins with its key.
    const bool is_field = array->size() > 1 && array->size() <= 3 && array->front().is_string() &&
                          names_secret(array->front().get_string());
    for (auto& item : *array) hide_secrets(item, key);
    if (is_field) array->back() = kHiddenSecret;
  } else if (const auto* string = value.if_string()) {
    const std::string_view text = *string;
    SecretMarks marks(text);
    if (key.ends_with("uri") || text.find("://") < text.find(' ')) marks.mark_uri(0, text.size());
    marks.mark_free_text();
    value = marks.shown();
  }
}

std::string without_secrets(std::string_view line) {
  SecretMarks marks(line);
  marks.mark_free_text();
  return marks.shown();
}

}  // namespace warren::ctl
