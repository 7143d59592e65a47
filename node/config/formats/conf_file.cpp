#include "node/config/formats/conf_file.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>

#include "node/config/formats/spaces.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

bool key_char(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
         std::string_view{"._-\\/@+*:%"}.find(c) != std::string_view::npos;
}

/// Replaces every `$(NAME)`.
Result<std::string> substitute(std::string_view value, const std::string& where,
                               const EnvView& env) {
  std::string out;
  while (!value.empty()) {
    const std::size_t start = value.find("$(");
    out += value.substr(0, start);
    if (start == std::string_view::npos) break;
    const std::size_t end = value.find(')', start);
    const std::string_view name = end == std::string_view::npos
                                      ? std::string_view{}
                                      : value.substr(start + 2, end - start - 2);
    const bool is_name = !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
      return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
    });
    if (!is_name) {  // a `$(` that is part of the value, as in a regular expression
      out += "$(";
      value.remove_prefix(start + 2);
      continue;
    }
    const auto it = env.find(name);
    if (it == env.end()) {
      return make_error(
          Errc::invalid_argument,
          fmt::format("{}: $({}): that environment variable is not set", where, name));
    }
    out += it->second;
    value.remove_prefix(end + 1);
  }
  return out;
}

/// The value of a line: unquoted up to a comment, or in single quotes.
Result<std::string> value_of(std::string_view rest, const std::string& where,
                             std::vector<std::string>& notes) {
  rest = trim_spaces(rest);
  if (rest.starts_with('\'')) {
    const std::size_t end = rest.find('\'', 1);
    if (end == std::string_view::npos) {
      return make_error(Errc::invalid_argument, where + ": the ' of the value is never closed");
    }
    const std::string_view after = trim_spaces(rest.substr(end + 1));
    if (!after.empty() && !after.starts_with('#')) {
      return make_error(Errc::invalid_argument,
                        fmt::format("{}: '{}' stands behind the closing '", where, after));
    }
    return std::string{rest.substr(1, end - 1)};
  }
  const std::size_t hash = rest.find('#');
  if (hash != std::string_view::npos) {
    if (hash > 0 && trim_spaces(rest.substr(0, hash)).size() == hash) {
      notes.push_back(where +
                      ": what follows the # is taken as a comment; put the value in single "
                      "quotes if it is part of it");
    }
    rest = trim_spaces(rest.substr(0, hash));
  }
  return std::string{rest};
}

/// The lines up to the one that ends with `'''`. They are taken from `text` and counted in `number`.
Result<std::string> multi_line_value(std::string_view& text, int& number, const std::string& where) {
  std::string value;
  while (!text.empty()) {
    ++number;
    const std::size_t cut = text.find('\n');
    const std::string_view line = trim_spaces(text.substr(0, cut));
    text = cut == std::string_view::npos ? std::string_view{} : text.substr(cut + 1);
    if (line.ends_with("'''")) return std::string{trim(value.append(line.substr(0, line.size() - 3)))};
    value.append(line).push_back('\n');
  }
  return make_error(Errc::invalid_argument, where + ": the ''' of the value is never closed");
}

/// Adds the setting of `line`. A value of several lines is taken from `text` and counted in `number`.
Result<void> read_setting(std::string_view line, std::string_view& text, int& number, const std::string& file,
                          const EnvView& env, ConfText& out) {
  const std::string where = file + ":" + std::to_string(number);
  const std::size_t equals = line.find('=');
  if (equals == std::string_view::npos) {
    return make_error(Errc::invalid_argument,
                      fmt::format("{}: '{}' is not of the form key = value", where, line));
  }
  const std::string_view key = trim_spaces(line.substr(0, equals));
  if (key.empty() || !std::all_of(key.begin(), key.end(), key_char)) {
    return make_error(Errc::invalid_argument, fmt::format("{}: '{}' is not a key", where, key));
  }
  const int first_line = number;
  auto value = trim_spaces(line.substr(equals + 1)) == "'''" ? multi_line_value(text, number, where)
                                                             : value_of(line.substr(equals + 1), where, out.notes);
  if (!value) return value.error();
  // The prefix of scopes is the one value that may be empty, written as ''.
  const bool empty_prefix = key.ends_with(".scope_prefix") && trim_spaces(line.substr(equals + 1)).starts_with("''");
  if (value.value().empty() && !empty_prefix) {
    return make_error(Errc::invalid_argument, fmt::format("{}: {} has no value", where, key));
  }
  auto final_value = substitute(value.value(), where, env);
  if (!final_value) return final_value.error();
  out.lines.push_back({std::string{key}, std::move(final_value.value()), file, first_line});
  return {};
}

}  // namespace

Result<ConfText> parse_conf(std::string_view text, const std::string& file, const EnvView& env,
                            std::vector<Error>* faults) {
  ConfText out;
  int number = 0;
  while (!text.empty()) {
    ++number;
    const std::size_t cut = text.find('\n');
    const std::string_view line = trim_spaces(text.substr(0, cut));
    text = cut == std::string_view::npos ? std::string_view{} : text.substr(cut + 1);
    if (line.empty() || line.starts_with('#')) continue;
    const auto done = read_setting(line, text, number, file, env, out);
    if (!done && faults == nullptr) return done.error();
    if (!done) faults->push_back(done.error());
  }
  return out;
}

}  // namespace warren::config
