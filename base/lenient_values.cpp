#include "base/lenient_values.h"

#include <charconv>
#include <cmath>
#include <string_view>
#include <system_error>
#include <variant>

namespace warren {

namespace {

std::optional<std::int64_t> integer_in_text(std::string_view text) {
  std::int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, number);
  if (at != end || error == std::errc::invalid_argument) return std::nullopt;
  if (error == std::errc()) return number;
  return text.front() == '-' ? INT64_MIN : INT64_MAX;
}

std::optional<std::int64_t> integer_in_real(double number) {
  constexpr double kTwoTo63 = 9223372036854775808.0;
  if (!std::isfinite(number) || std::trunc(number) != number) return std::nullopt;
  if (std::abs(number) >= kTwoTo63) return number < 0 ? INT64_MIN : INT64_MAX;
  return static_cast<std::int64_t>(number);
}

std::optional<bool> bool_in_text(std::string_view text) {
  if (text != "true" && text != "false") return std::nullopt;
  return text == "true";
}

}  // namespace

std::optional<std::int64_t> lenient_integer(const FieldValue& value) {
  if (const auto text = value.as_string()) return integer_in_text(*text);
  if (const auto* real = std::get_if<double>(&value.v)) return integer_in_real(*real);
  if (const auto* real = std::get_if<float>(&value.v))
    return integer_in_real(static_cast<double>(*real));
  return value.as_int();
}

std::optional<std::int64_t> lenient_integer(const boost::json::value& value) {
  if (value.is_int64()) return value.get_int64();
  if (value.is_uint64())
    return value.get_uint64() > INT64_MAX ? INT64_MAX
                                          : static_cast<std::int64_t>(value.get_uint64());
  if (value.is_double()) return integer_in_real(value.get_double());
  if (value.is_string()) return integer_in_text(value.get_string());
  return std::nullopt;
}

std::optional<bool> lenient_bool(const FieldValue& value) {
  if (const auto text = value.as_string()) return bool_in_text(*text);
  return value.as_bool();
}

std::optional<bool> lenient_bool(const boost::json::value& value) {
  if (value.is_bool()) return value.get_bool();
  if (value.is_string()) return bool_in_text(value.get_string());
  return std::nullopt;
}

}  // namespace warren
