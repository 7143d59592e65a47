#pragma once
// The bytes of a stored route (../delays/stored_route.h), which many messages may have. Pure.

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace warren::broker {

/// Copies share the bytes, which never change.
class SharedRoute {
 public:
  SharedRoute() = default;
  explicit SharedRoute(std::string bytes)
      : bytes_(std::make_shared<const std::string>(std::move(bytes))) {}

  explicit operator bool() const { return bytes_ != nullptr; }
  std::string_view bytes() const { return bytes_ ? *bytes_ : std::string_view(); }
  bool operator==(const SharedRoute& other) const {
    return bytes_ == other.bytes_ || bytes() == other.bytes();
  }

 private:
  std::shared_ptr<const std::string> bytes_;
};

}  // namespace warren::broker
