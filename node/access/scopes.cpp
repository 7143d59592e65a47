#include "node/access/scopes.h"

#include "base/uri.h"

namespace warren::access {

std::optional<Wildcard> Wildcard::parse(std::string_view encoded) {
  Wildcard out;
  while (true) {
    const auto star = encoded.find('*');
    auto piece = percent_decode(encoded.substr(0, star), Plus::space);
    if (!piece) return std::nullopt;
    out.pieces_.back() = std::move(*piece);
    if (star == encoded.npos) return out;
    if (out.pieces_.size() == 1 || !out.pieces_.back().empty()) out.pieces_.emplace_back();  // two stars are one
    encoded.remove_prefix(star + 1);
  }
}

bool Wildcard::matches(std::string_view text) const {
  if (pieces_.size() == 1) return text == pieces_.front();
  if (!text.starts_with(pieces_.front())) return false;
  text.remove_prefix(pieces_.front().size());
  // The leftmost place for each piece leaves the most for the next; the last one has only the end.
  for (std::size_t i = 1; i + 1 < pieces_.size(); ++i) {
    const auto at = text.find(pieces_[i]);
    if (at == text.npos) return false;
    text.remove_prefix(at + pieces_[i].size());
  }
  return text.ends_with(pieces_.back());
}

std::optional<Scope> parse_scope(std::string_view text) {
  const auto colon = text.find(':');
  if (colon == text.npos) return std::nullopt;
  const std::string_view what = text.substr(0, colon);
  Scope scope;
  if (what == "configure") scope.permission = Permission::configure;
  else if (what == "write") scope.permission = Permission::write;
  else if (what == "read") scope.permission = Permission::read;
  else return std::nullopt;
  text.remove_prefix(colon + 1);
  const auto first = text.find('/');
  if (first == text.npos) return std::nullopt;
  const auto second = text.find('/', first + 1);
  if (second != text.npos && text.find('/', second + 1) != text.npos) return std::nullopt;
  const auto vhost = Wildcard::parse(text.substr(0, first));
  const auto name = Wildcard::parse(
      text.substr(first + 1, second == text.npos ? text.npos : second - first - 1));
  if (!vhost || !name) return std::nullopt;
  scope.vhost = *vhost;
  scope.name = *name;
  if (second == text.npos) return scope;
  scope.routing_key = Wildcard::parse(text.substr(second + 1));
  if (!scope.routing_key) return std::nullopt;
  return scope;
}

}  // namespace warren::access
