#include "node/stats/name_filter.h"

#include <algorithm>
#include <cctype>
#include <utility>

namespace warren::server {

NameFilter::NameFilter(std::string text, bool pattern)
    : text_(std::move(text)),
      patterns_(pattern ? std::make_shared<access::Patterns>(1) : nullptr) {}

bool NameFilter::wants(std::string_view name) const {
  if (text_.empty()) return true;
  if (patterns_) return patterns_->matches(text_, name);
  const auto same = [](char a, char b) {
    return std::tolower(static_cast<unsigned char>(a)) ==
           std::tolower(static_cast<unsigned char>(b));
  };
  return std::search(name.begin(), name.end(), text_.begin(), text_.end(), same) != name.end();
}

}  // namespace warren::server
