#include "node/protocols/amqp10/source_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <string>

#include "node/protocols/amqp10/faults.h"

namespace warren::amqp10 {
namespace {

constexpr std::size_t kQuotedNameBytesMax = 100;

/// Qpid ProtonJ2 writes the modes in upper case.
bool asks_for_mode(const Terminus& source, std::string_view mode) {
  return std::ranges::equal(source.distribution_mode, mode, [](unsigned char given, char wanted) {
    return std::tolower(given) == wanted;
  });
}

std::optional<Fault> check_distribution_mode(const Terminus& source, std::string_view obeyed,
                                             std::string_view reason) {
  const std::string_view asked = source.distribution_mode;
  if (asked.empty() || asks_for_mode(source, obeyed)) return std::nullopt;
  return make_fault(condition::kNotImplemented,
                    fmt::format("the distribution mode '{}' is not supported: {}",
                                asked.substr(0, kQuotedNameBytesMax), reason));
}

std::optional<Fault> check_no_filter(const Terminus& source) {
  const auto name = first_filter_name(source.filter);
  if (!name) return std::nullopt;
  return make_fault(condition::kNotImplemented,
                    fmt::format("the filter '{}' is not supported: only a stream can be filtered",
                                name->substr(0, kQuotedNameBytesMax)));
}

}  // namespace

std::optional<Fault> check_queue_source(const Terminus& source) {
  const auto fault =
      check_distribution_mode(source, kMoveMode, "a queue removes the messages that it delivers");
  return fault ? fault : check_no_filter(source);
}

std::optional<Fault> check_exchange_source(const Terminus& source) {
  return asks_for_mode(source, kCopyMode) ? check_no_filter(source) : check_queue_source(source);
}

std::optional<Fault> check_stream_source(const Terminus& source, const StreamFilter& filter) {
  auto fault =
      check_distribution_mode(source, kCopyMode, "a stream keeps the messages that it delivers");
  if (fault || !filter.unusable()) return fault;
  return make_fault(
      condition::kNotImplemented,
      fmt::format("the filter '{}' is unknown, is not valid, or conflicts with another filter",
                  filter.unusable()->substr(0, kQuotedNameBytesMax)));
}

}  // namespace warren::amqp10
