#pragma once
// The name filter of a listing. It accepts all names, names that contain a text regardless of case,
// or names that match a pattern. Pure.

#include <memory>
#include <string>
#include <string_view>

#include "node/access/patterns.h"

namespace warren::server {

class NameFilter {
 public:
  NameFilter() = default;
  NameFilter(std::string text, bool pattern);

  const std::string& text() const { return text_; }
  bool pattern() const { return patterns_ != nullptr; }
  bool wants_all() const { return text_.empty(); }
  bool wants(std::string_view name) const;

 private:
  std::string text_;
  std::shared_ptr<access::Patterns> patterns_;  ///< null = substring match
};

}  // namespace warren::server
