#include "node/stats/name_filter.h"

#include <utility>

#include "base/plumbing/caseless.h"

namespace warren::server {

NameFilter::NameFilter(std::string text, bool pattern)
    : text_(std::move(text)),
      patterns_(pattern ? std::make_shared<access::Patterns>(1) : nullptr) {}

bool NameFilter::wants(std::string_view name) const {
  if (text_.empty()) return true;
  if (patterns_) return patterns_->matches(text_, name);
  return contains_caseless(name, text_);
}

}  // namespace warren::server
