#include "node/config/erl_args.h"

#include <fmt/format.h>

#include <cctype>
#include <iterator>
#include <utility>

#include "node/config/formats/erlang_terms.h"

namespace warren::config {

namespace {

struct ArgumentWord {
  std::string written;   ///< as RabbitMQ's start script gives it to Erlang, with its quotes
  std::string unquoted;  ///< as a shell would parse it
};

/// Splits at white space outside quotes and brackets.
Result<std::vector<ArgumentWord>> words_of(std::string_view text, const std::string& origin) {
  std::vector<ArgumentWord> words;
  ArgumentWord word;
  char quote = 0;
  int brackets = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (quote == 0 && brackets == 0 && std::isspace(static_cast<unsigned char>(c)) != 0) {
      if (!word.written.empty()) words.push_back(std::exchange(word, {}));
      continue;
    }
    word.written += c;
    if (quote != 0 && c == quote) {
      quote = 0;
    } else if (quote == 0 && (c == '\'' || c == '"')) {
      quote = c;
    } else if (c == '\\' && quote != '\'' && at + 1 < text.size()) {
      word.written += text[++at];
      word.unquoted += text[at];
    } else {
      // A bracket inside a plain word, as in a cookie, opens nothing.
      const bool opens = brackets > 0 || word.written.size() == 1 || word.written == "#{";
      if (quote == 0 && opens && (c == '[' || c == '{')) ++brackets;
      if (quote == 0 && brackets > 0 && (c == ']' || c == '}')) --brackets;
      word.unquoted += c;
    }
  }
  if (quote != 0 || brackets > 0)
    return make_error(Errc::invalid_argument,
                      fmt::format("{}: a {} is never closed", origin,
                                  quote != 0 ? std::string(1, quote) : "bracket"));
  if (!word.written.empty()) words.push_back(std::move(word));
  return words;
}

/// `-name` or `+name`; a negative number is a value.
bool is_flag(const ArgumentWord& word) {
  const std::string& text = word.written;
  return text.size() > 1 && (text[0] == '-' || text[0] == '+') &&
         std::isdigit(static_cast<unsigned char>(text[1])) == 0;
}

bool is_application(const std::string& flag) {
  return flag.starts_with("-rabbit") || flag == "-kernel" || flag == "-ssl" || flag == "-crypto" ||
         flag == "-amqp_client";
}

/// Returns the Erlang term that a word stands for. Quotes are part of the term unless they only
/// wrap another term for a shell. A bare word that is not a term, such as a path, becomes a string.
std::string term_text_of(const ArgumentWord& word) {
  const auto is_term = [](const std::string& text) {
    return parse_term(text + " .", "").has_value();
  };
  const bool structured = word.unquoted.find_first_of("[{<#\"'") == 0;
  const bool wrapped = structured && word.written.find_first_of("\"'") == 0;
  if (wrapped && is_term(word.unquoted)) return word.unquoted;
  if (is_term(word.written)) return word.written;
  if (structured || is_term(word.unquoted)) return word.unquoted;
  Term text;
  text.kind = Term::Kind::string;
  text.text = word.unquoted;
  return show_term(text);
}

template <class T>
void append(std::vector<T>& to, std::vector<T>& from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

/// An argument that is not a setting of an application.
Result<void> take_runtime_argument(const std::string& flag, const std::vector<ArgumentWord>& values,
                                   const std::string& origin, ErlangArguments& out) {
  if (flag == "-config" || flag == "-configfd" || flag == "-args_file")
    return make_error(
        Errc::unsupported,
        fmt::format("{}: {} names further settings, which this server does not read. Put them into "
                    "advanced.config or RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS",
                    origin, flag));
  if (flag == "-setcookie" && values.size() == 1) return {};  // see cookie_of_arguments
  std::string ignored = flag;
  const bool secret = flag == "-setcookie" || flag == "-ssl_dist_opt" || flag == "-env";
  for (const ArgumentWord& value : values) {
    if (flag == "-proto_dist" && value.unquoted.ends_with("_tls")) out.tls_between_nodes = true;
    ignored += secret ? " ..." : " " + value.unquoted;
  }
  out.ignored.push_back(std::move(ignored));
  return {};
}

}  // namespace

Result<ErlangArguments> parse_erlang_arguments(std::string_view text, const std::string& origin) {
  auto words = words_of(text, origin);
  if (!words) return words.error();
  ErlangArguments out;
  for (std::size_t at = 0; at < words->size();) {
    const std::string& flag = (*words)[at++].unquoted;
    std::vector<ArgumentWord> values;
    while (at < words->size() && (flag == "-extra" || !is_flag((*words)[at])))
      values.push_back((*words)[at++]);
    if (!is_application(flag)) {
      if (auto done = take_runtime_argument(flag, values, origin, out); !done) return done.error();
      continue;
    }
    if (values.size() % 2 != 0 || values.empty())
      return make_error(Errc::invalid_argument,
                        fmt::format("{}: {} needs pairs of key and value", origin, flag));
    for (std::size_t i = 0; i < values.size(); i += 2) {
      const std::string term = fmt::format("[{{{}, [{{{}, {}}}]}}].", flag.substr(1),
                                           values[i].unquoted, term_text_of(values[i + 1]));
      auto read = parse_advanced(term, origin);
      if (!read) return read.error();
      append(out.settings.lines, read->lines);
      append(out.settings.replaces, read->replaces);
      append(out.settings.notes, read->notes);
    }
  }
  return out;
}

std::optional<std::string> cookie_of_arguments(std::string_view text) {
  const auto words = words_of(text, "");
  for (std::size_t at = 0; words && at + 1 < words->size(); ++at) {
    const bool one_value = at + 2 == words->size() || is_flag((*words)[at + 2]);
    if ((*words)[at].written == "-setcookie" && one_value) return (*words)[at + 1].unquoted;
  }
  return std::nullopt;
}

}  // namespace warren::config
