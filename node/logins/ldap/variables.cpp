#include "node/logins/ldap/variables.h"

#include <fmt/core.h>

#include <cctype>

namespace warren::logins::ldap {

namespace {

using Escape = std::string (*)(std::string_view name, const std::string& value);

std::string fill(std::string_view pattern, const Variables& variables, Escape escape) {
  std::string out;
  while (true) {
    const std::size_t start = pattern.find("${");
    const std::size_t end = pattern.find('}', start);
    if (end == std::string_view::npos) return out.append(pattern);
    const auto found = variables.find(pattern.substr(start + 2, end - start - 2));
    if (found == variables.end()) {
      out += pattern.substr(0, start + 2);
      pattern.remove_prefix(start + 2);
    } else {
      out += pattern.substr(0, start);
      out += escape(found->first, found->second);
      pattern.remove_prefix(end + 1);
    }
  }
}

std::string unescaped(std::string_view /*name*/, const std::string& value) { return value; }

std::string escaped_for_dn(std::string_view name, const std::string& value) {
  if (name == "user_dn") return value;
  constexpr std::string_view kSpecial = "\"+,;<=>\\#";
  std::string out;
  for (std::size_t at = 0; at < value.size(); ++at) {
    const char c = value[at];
    if (static_cast<unsigned char>(c) < ' ') {
      out += fmt::format("\\{:02x}", static_cast<int>(c));
      continue;
    }
    const bool outer_space = c == ' ' && (at == 0 || at + 1 == value.size());
    if (outer_space || kSpecial.find(c) != std::string_view::npos) out += '\\';
    out += c;
  }
  return out;
}

std::string escaped_for_regex(std::string_view /*name*/, const std::string& value) {
  std::string out;
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::isalnum(byte) != 0)
      out += c;
    else
      out += fmt::format("\\x{:02x}", static_cast<int>(byte));
  }
  return out;
}

}  // namespace

Variables variables_of_user(const std::string& user) {
  Variables out{{"username", user}};
  const std::size_t cut = user.find('\\');
  if (cut != std::string::npos && cut > 0 && cut + 1 < user.size()) {
    out["ad_domain"] = user.substr(0, cut);
    out["ad_user"] = user.substr(cut + 1);
  }
  return out;
}

std::string fill_text(std::string_view pattern, const Variables& variables) {
  return fill(pattern, variables, unescaped);
}

std::string fill_dn(std::string_view pattern, const Variables& variables) {
  const bool is_dn = pattern.find('=') != std::string_view::npos;
  return fill(pattern, variables, is_dn ? escaped_for_dn : unescaped);
}

std::string fill_regex(std::string_view pattern, const Variables& variables) {
  return fill(pattern, variables, escaped_for_regex);
}

std::string comparable_dn(std::string_view dn) {
  const auto is_hex = [&](std::size_t at) {
    return at < dn.size() && std::isxdigit(static_cast<unsigned char>(dn[at])) != 0;
  };
  constexpr std::string_view kSeparators = ",=+";
  std::string out;
  std::size_t spaces = 0;
  bool after_separator = true;
  for (std::size_t at = 0; at < dn.size(); ++at) {
    char c = dn[at];
    if (c == ' ') {
      ++spaces;
      continue;
    }
    const bool is_separator = kSeparators.find(c) != std::string_view::npos;
    if (!is_separator && !after_separator) out.append(spaces, ' ');
    spaces = 0;
    after_separator = is_separator;
    if (c == '\\' && at + 1 < dn.size()) {
      // Servers write an escaped comma either as `\,` or as `\2C`.
      const bool coded = is_hex(at + 1) && is_hex(at + 2);
      c = coded ? static_cast<char>(std::stoi(std::string(dn.substr(at + 1, 2)), nullptr, 16))
                : dn[at + 1];
      at += coded ? 2 : 1;
      if (c == '\\' || kSeparators.find(c) != std::string_view::npos) out += '\\';
    }
    out += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return out;
}

bool is_in_subtree(std::string_view dn, std::string_view base) {
  const std::string wanted = comparable_dn(base);
  std::string name = comparable_dn(dn);
  if (!name.ends_with(wanted)) return false;
  while (name.size() > wanted.size()) name = parent_dn(name);
  return name == wanted;
}

std::string parent_dn(std::string_view dn) {
  const std::string name = comparable_dn(dn);
  for (std::size_t at = 0; at < name.size(); at += name[at] == '\\' ? 2 : 1)
    if (name[at] == ',') return name.substr(at + 1);
  return {};
}

}  // namespace warren::logins::ldap
