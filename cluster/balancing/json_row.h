#pragma once
// Reads the fields of a JSON array one after the other. Pure.

#include <algorithm>
#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/plumbing/json_reader.h"
#include "cluster/placement/survey.h"

namespace warren::balancing {

/// A field that is missing or has another type reads as empty, so a later release can append
/// fields. The value must outlive the row.
class JsonRow {
 public:
  explicit JsonRow(const boost::json::value* value)
      : fields_(value == nullptr ? nullptr : value->if_array()) {}

  bool has_more() const { return fields_ != nullptr && next_ < fields_->size(); }
  std::uint64_t number() { return has_more() ? natural_of(*take()) : 0; }
  /// A number that is small enough to be added to others.
  std::uint64_t amount() { return std::min(number(), placement::DiscSpace::kUnknown); }
  bool flag() { return has_more() && *take() == true; }
  std::string text() {
    const boost::json::value* field = take();
    return field != nullptr && field->is_string() ? std::string(field->get_string()) : "";
  }
  /// A number beyond `last` reads as `last`.
  template <class Enum>
  Enum choice(Enum last) {
    return static_cast<Enum>(std::min(number(), static_cast<std::uint64_t>(last)));
  }
  JsonRow row() { return JsonRow(take()); }

 private:
  const boost::json::value* take() { return has_more() ? &(*fields_)[next_++] : nullptr; }

  const boost::json::array* fields_;
  std::size_t next_{0};
};

}  // namespace warren::balancing
