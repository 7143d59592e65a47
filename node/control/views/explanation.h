#pragma once
// The answer of `explain`. Its lines quote the names and arguments of clients, and an operator may
// run the commands in them, so each line is escaped as a whole before it joins the text. Pure.

#include <boost/json.hpp>
#include <string>
#include <string_view>

#include "base/text.h"

namespace warren::server {

class Explanation {
 public:
  Explanation& add_line(std::string_view line) {
    text_ += (text_.empty() ? "" : "\n") + printable(line);
    return *this;
  }
  /// Adds an obstacle, for which the tool exits with 1.
  Explanation& add_reason(const std::string& reason) {
    reasons_.emplace_back(printable(reason));
    return add_line("- " + reason);
  }

  boost::json::object to_json() const {
    return {{"ok", reasons_.empty()}, {"text", text_}, {"reasons", reasons_}};
  }

 private:
  std::string text_;
  boost::json::array reasons_;
};

}  // namespace warren::server
