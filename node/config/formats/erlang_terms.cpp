#include "node/config/formats/erlang_terms.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>

#include "node/config/formats/term_scanner.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

/// One pass over the text. Owner: parse_term's stack.
class TermParser {
 public:
  TermParser(std::string_view text, const std::string& file) : in_(text, file) {}

  Result<Term> run() {
    auto term = parse(0);
    if (!term) return term;
    if (!in_.take(".")) return in_.wrong("a full stop is missing at the end");
    in_.skip();
    if (!in_.at_end()) return in_.wrong("unexpected text after the full stop");
    return term;
  }

 private:
  Result<Term> parse(int depth) {
    if (depth > kTermDepthMax) return in_.wrong("the term is nested too deeply");
    in_.skip();
    Term term;
    term.line = in_.line();
    if (in_.at_end()) return in_.wrong("the text ends inside a term");
    const char c = in_.peek();
    if (in_.take("[")) return sequence(std::move(term), Term::Kind::list, "]", depth);
    if (in_.take("{")) return sequence(std::move(term), Term::Kind::tuple, "}", depth);
    if (in_.take("#")) {
      if (!in_.take("{")) return in_.wrong("a map begins with #{");
      return sequence(std::move(term), Term::Kind::map, "}", depth);
    }
    if (in_.take("(")) {
      auto inner = parse(depth + 1);
      if (inner && !in_.take(")")) return in_.wrong("a ) is missing");
      return inner;
    }
    if (in_.take("<<")) return binary(std::move(term), depth);
    if (c == '~') return in_.sigil();
    if (c == '"' || c == '\'') {
      auto text = in_.quoted(false);
      if (!text) return text.error();
      term.kind = c == '"' ? Term::Kind::string : Term::Kind::atom;
      term.text = std::move(*text);
      return term;
    }
    if (std::isdigit(static_cast<unsigned char>(c)) != 0 || c == '$' || c == '-' || c == '+') return number();
    if ((c < 'a' || c > 'z') && c != '\xC3') return in_.wrong(fmt::format("'{}' does not begin a term", c));
    term.text = in_.word();
    in_.skip();
    const bool named = std::islower(static_cast<unsigned char>(in_.peek())) != 0 || in_.peek() == '\'';
    if (term.text == "fun" && named) return function(std::move(term), depth);
    return term;
  }

  Result<Term> sequence(Term term, Term::Kind kind, std::string_view end, int depth) {
    term.kind = kind;
    if (in_.take(end)) return term;
    while (true) {
      auto item = parse(depth + 1);
      if (item && kind == Term::Kind::map) item = association(std::move(*item), depth);
      if (!item) return item;
      term.items.push_back(std::move(item.value()));
      if (in_.take(end)) return term;
      if (kind == Term::Kind::list && in_.take("|")) return tail(std::move(term), depth);
      if (!in_.take(",")) return in_.wrong(fmt::format("a comma or {} is missing", end));
    }
  }

  Result<Term> association(Term key, int depth) {
    if (!in_.take("=>")) return in_.wrong("=> is missing behind the key of a map");
    auto value = parse(depth + 1);
    if (!value) return value;
    Term pair;
    pair.kind = Term::Kind::tuple;
    pair.line = key.line;
    pair.items.push_back(std::move(key));
    pair.items.push_back(std::move(*value));
    return pair;
  }

  /// `[a | [b]]` is `[a, b]`.
  Result<Term> tail(Term list, int depth) {
    auto rest = parse(depth + 1);
    if (!rest) return rest;
    if (!in_.take("]")) return in_.wrong("a ] is missing behind the tail of a list");
    if (rest->is_list()) {
      for (Term& item : rest->items) list.items.push_back(std::move(item));
      return list;
    }
    list.text = show_term(list);
    list.text.insert(list.text.size() - 1, "|" + show_term(*rest));
    list.kind = Term::Kind::opaque;
    list.items.clear();
    return list;
  }

  /// `fun module:function/arity`.
  Result<Term> function(Term term, int depth) {
    term.kind = Term::Kind::opaque;
    term.text += ' ';
    for (const std::string_view behind : {":", "/", ""}) {
      const auto part = parse(depth + 1);
      if (!part) return part;
      if (!part->is_scalar() || !in_.take(behind)) return in_.wrong("fun module:function/arity is expected");
      term.text += show_term(*part) + std::string(behind);
    }
    return term;
  }

  Result<Term> number() {
    const bool negative = in_.take("-");
    if (!negative) in_.take("+");
    in_.skip();
    auto term = in_.number();
    if (term && negative) term->text.insert(term->text.begin(), '-');
    return term;
  }

  Result<Term> binary(Term term, int depth) {
    term.kind = Term::Kind::binary;
    if (in_.take(">>")) return term;
    while (true) {
      if (auto done = segment(term, depth); !done) return done.error();
      if (in_.take(">>")) break;
      if (!in_.take(",")) return in_.wrong("a comma or >> is missing");
    }
    if (term.kind == Term::Kind::opaque) term.text = "<<...>>";
    return term;
  }

  /// `value:size/type-type`. A segment that is neither text nor whole bytes makes the binary opaque.
  Result<void> segment(Term& binary, int depth) {
    Term value;
    in_.skip();
    if (in_.peek() == '"') {
      auto text = in_.quoted(true);
      if (!text) return text.error();
      value.kind = Term::Kind::string;
      value.text = std::move(*text);
    } else {
      auto read = parse(depth + 1);
      if (!read) return read.error();
      if (!read->is_scalar() || read->kind == Term::Kind::atom) return in_.wrong("a binary holds strings and numbers");
      value = std::move(*read);
    }
    std::string size = "8";
    if (in_.take(":")) {
      const auto given = parse(depth + 1);
      if (!given) return given.error();
      size = given->text;
    }
    bool utf8 = false, little = false, plain = true;
    for (bool more = in_.take("/"); more; more = in_.take("-")) {
      in_.skip();
      const std::string type = in_.word();
      if (type == "unit" && in_.take(":") && !number()) return in_.wrong("a number is missing behind unit:");
      utf8 = utf8 || type == "utf8";
      little = little || type == "little";
      plain = plain && type != "unit" && type != "float" && type != "utf16" && type != "utf32";
    }
    const auto bits = parse_integer(size);
    const auto code = parse_integer(value.text);
    const bool is_text = value.kind == Term::Kind::string || value.kind == Term::Kind::binary;
    if (!plain || !bits || *bits % 8 != 0 || *bits < 0 || *bits > 64 || (is_text ? *bits != 8 : !code)) {
      binary.kind = Term::Kind::opaque;
    } else if (is_text) {
      binary.text += value.text;
    } else if (utf8) {
      append_code_point(binary.text, static_cast<std::uint32_t>(*code) & 0x1FFFFFU);
    } else {
      for (std::int64_t done = 0; done < *bits; done += 8)
        binary.text += static_cast<char>(*code >> (little ? done : *bits - 8 - done));
    }
    return {};
  }

  TermScanner in_;
};

}  // namespace

Result<Term> parse_term(std::string_view text, const std::string& file) {
  return TermParser{text, file}.run();
}

std::optional<std::string> text_of_term(const Term& term) {
  if (term.is_scalar()) return term.text;
  if (!term.is_list()) return std::nullopt;
  std::string out;
  for (const Term& item : term.items) {
    const auto code = parse_integer(item.text);
    if (item.kind != Term::Kind::integer || !code || *code < 0 || *code > 0x10FFFF) return std::nullopt;
    append_code_point(out, static_cast<std::uint32_t>(*code));
  }
  return out;
}

std::optional<std::string> address_of_term(const Term& term) {
  if (term.is_scalar() && term.kind != Term::Kind::atom) return term.text;
  if (term.kind == Term::Kind::atom) {
    if (term.text == "any" || term.text == "auto") return "";
    return term.text == "loopback" ? "127.0.0.1" : term.text;
  }
  const bool short_form = term.is_tuple(4);
  if (!short_form && !term.is_tuple(8)) return std::nullopt;
  std::string out;
  for (const Term& item : term.items) {
    const auto part = parse_integer(item.text);
    if (!part || *part < 0 || *part > (short_form ? 0xFF : 0xFFFF)) return std::nullopt;
    if (!out.empty()) out += short_form ? '.' : ':';
    out += short_form ? std::to_string(*part) : fmt::format("{:x}", *part);
  }
  return out;
}

namespace {

std::string quoted(const std::string& text, char quote) {
  std::string out(1, quote);
  for (const char c : text) {
    if (c == quote || c == '\\') out += '\\';
    out += c;
  }
  return out + quote;
}

bool is_plain_atom(const std::string& text) {
  const auto inner = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '@'; };
  return !text.empty() && std::islower(static_cast<unsigned char>(text.front())) != 0 &&
         std::all_of(text.begin(), text.end(), inner);
}

}  // namespace

std::string show_term(const Term& term) {
  if (term.secret) return "(hidden)";
  switch (term.kind) {
    case Term::Kind::string: return quoted(term.text, '"');
    case Term::Kind::binary: return "<<" + quoted(term.text, '"') + ">>";
    case Term::Kind::atom: return is_plain_atom(term.text) ? term.text : quoted(term.text, '\'');
    case Term::Kind::integer:
    case Term::Kind::opaque:
    case Term::Kind::decimal: return term.text;
    case Term::Kind::map: {
      std::string pairs;
      for (const auto& pair : term.items)
        pairs += (pairs.empty() ? "" : ",") + show_term(pair.items[0]) + " => " + show_term(pair.items[1]);
      return "#{" + pairs + "}";
    }
    case Term::Kind::list:
    case Term::Kind::tuple: break;
  }
  std::string out = term.is_list() ? "[" : "{";
  for (const auto& item : term.items) {
    if (out.size() > 1) out += ",";
    out += show_term(item);
  }
  return out + (term.is_list() ? "]" : "}");
}

}  // namespace warren::config
