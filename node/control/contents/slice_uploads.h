#pragma once
// Puts together a slice that is too large for one control call. Owner: the loop's thread.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"

namespace warren::server {

class Node;

class SliceUploads : public std::enable_shared_from_this<SliceUploads> {
 public:
  /// Of all slices that are incomplete. It is enough for the largest message.
  static constexpr std::uint64_t kBytesMax = std::uint64_t{640} << 20;
  /// An upload whose next part does not come in this time is dropped.
  static constexpr Millis kIdleMs = 20'000;

  struct Part {
    std::uint64_t upload{0}, total{0}, offset{0};
  };
  /// Returns the slice with its last part, and "" before. A part at offset 0 begins anew.
  /// Errors: unavailable (an earlier part is missing, or there is no room), invalid_argument.
  Result<std::string> add(Node& node, const Part& part, std::string_view bytes);

 private:
  struct Upload {
    std::uint64_t total{0};
    std::uint64_t last_part{0};  ///< the value of `parts_` when it came
    std::string bytes;
  };

  std::map<std::uint64_t, Upload> uploads_;
  std::uint64_t parts_{0};
};

}  // namespace warren::server
