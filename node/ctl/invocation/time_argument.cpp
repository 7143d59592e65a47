#include "node/ctl/invocation/time_argument.h"

#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <ctime>
#include <string_view>
#include <utility>

namespace warren::ctl {
namespace {

std::optional<Millis> parse_age_or_number(std::string_view text, Millis now_ms) {
  constexpr Millis kEarliestNumber = 100'000'000'000;  // A smaller number is probably in seconds.
  Millis number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || number < 0) return std::nullopt;
  const std::string_view unit = text.substr(static_cast<std::size_t>(end - text.data()));
  if (unit.empty()) return number >= kEarliestNumber ? std::optional(number) : std::nullopt;
  for (const auto& [name, seconds] : {std::pair{"s", 1}, {"m", 60}, {"h", 3'600}, {"d", 86'400}})
    if (unit == name)
      return number > now_ms / 1000 / seconds ? 0 : now_ms - number * seconds * 1000;
  return std::nullopt;
}

/// Reads one part of a date, and leaves `at` and `time` unchanged if it is not there.
bool take_time_part(const char*& at, const char* form, std::tm& time) {
  std::tm read = time;
  const char* end = ::strptime(at, form, &read);
  if (end == nullptr) return false;
  time = read;
  at = end;
  return true;
}

std::optional<Millis> parse_date(const std::string& text) {
  std::tm time{};
  const char* at = text.c_str();
  if (!take_time_part(at, "%Y-%m-%d", time)) return std::nullopt;
  Millis fraction_ms = 0;
  if ((take_time_part(at, "T%H:%M", time) || take_time_part(at, " %H:%M", time)) &&
      take_time_part(at, ":%S", time) && *at == '.')
    for (Millis place = 100; *++at >= '0' && *at <= '9'; place /= 10)
      fraction_ms += (*at - '0') * place;
  const bool has_zone = take_time_part(at, "%z", time);
  const int day = time.tm_mday;
  const long offset_s = time.tm_gmtoff;
  time.tm_isdst = -1;
  const Millis seconds = has_zone ? ::timegm(&time) - offset_s : std::mktime(&time);
  if (*at != '\0' || time.tm_mday != day || seconds < 0) return std::nullopt;
  return seconds * 1000 + fraction_ms;
}

}  // namespace

std::optional<Millis> parse_time_argument(const std::string& text, Millis now_ms) {
  const auto time = parse_age_or_number(text, now_ms);
  return time ? time : parse_date(text);
}

int convert_time_arguments(Context& context, const Invocation& invocation, json::object& args,
                           std::initializer_list<const char*> keys) {
  const auto now =
      std::chrono::time_point_cast<std::chrono::milliseconds>(std::chrono::system_clock::now());
  for (const char* key : keys) {
    if (!args.contains(key)) continue;
    const auto time = parse_time_argument(invocation.text(key), now.time_since_epoch().count());
    if (!time)
      return usage_error(context, invocation,
                         fmt::format("Error (argument validation): --{} needs an age such as 15m, "
                                     "a time such as '2026-03-01 15:04', or Unix milliseconds",
                                     key));
    args[key] = *time;
  }
  return kExitOk;
}

}  // namespace warren::ctl
