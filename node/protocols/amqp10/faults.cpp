#include "node/protocols/amqp10/faults.h"

#include "base/text.h"

namespace warren::amqp10 {
namespace {

std::string_view condition_of(Errc code) {
  switch (code) {
    case Errc::not_found: return condition::kNotFound;
    case Errc::already_exists: return condition::kResourceLocked;
    case Errc::permission_denied:
    case Errc::unauthenticated: return condition::kUnauthorized;
    case Errc::invalid_argument:
    case Errc::conflict: return condition::kPreconditionFailed;
    case Errc::exhausted: return condition::kResourceLimit;
    case Errc::unsupported: return condition::kNotImplemented;
    case Errc::corruption: return condition::kDecodeError;
    default: return condition::kInternalError;
  }
}

}  // namespace

Fault make_fault(std::string_view condition, std::string_view description) {
  constexpr std::size_t kLongest = 400;
  std::string text = printable(description.substr(0, kLongest));
  if (text.size() > kLongest) text.resize(kLongest);
  while (!is_utf8(text)) text.pop_back();
  return {condition, std::move(text)};
}

Fault fault_of(const Error& error) { return make_fault(condition_of(error.code), error.text); }

std::string log_text(const Fault& fault) {
  const Fault shown = make_fault({}, std::string(fault.condition) + ": " + fault.description);
  return shown.description;
}

}  // namespace warren::amqp10
