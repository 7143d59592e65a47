#pragma once
// The filters amqp:properties-filter and amqp:application-properties-filter. Pure.
// Source: OASIS AMQP Filter Expressions 1.0, section 4.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/wire/amqp10/filter/operand.h"

namespace warren::amqp10 {

inline constexpr std::uint64_t kPropertiesFilter = 0x173, kApplicationPropertiesFilter = 0x174;

/// Matches the messages in which every named field has the given value, prefix or suffix.
class PropertyFilter {
 public:
  static constexpr std::size_t kFieldsMax = 16;

  /// `filter` is a map with one of the two descriptors. Returns nothing if it is not valid.
  static std::optional<PropertyFilter> parse(const Value& filter);
  bool matches(const FilteredMessage& message) const;

 private:
  enum class Match : std::uint8_t { any, whole, prefix, suffix };
  struct Condition {
    std::optional<Property> field;  // otherwise `name` is that of an application property
    std::string name;
    Match match{Match::whole};
    Operand wanted;  // without its bytes
    std::string bytes;

    bool expect(const Value& reference);
    bool holds(const Operand& found) const;
  };

  std::vector<Condition> conditions_;
};

}  // namespace warren::amqp10
