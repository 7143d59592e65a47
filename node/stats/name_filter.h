#pragma once
// Which names a list shows: all, those that contain a text in any case, or those that match a
// pattern. Pure.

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
  std::shared_ptr<access::Patterns> patterns_;  ///< null = part of the name
};

}  // namespace warren::server
