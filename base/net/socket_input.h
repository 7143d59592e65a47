#pragma once
// The input that one turn takes from a socket, in several reads. Owner: the caller.

#include <cstddef>
#include <optional>
#include <span>

#include "base/result.h"

namespace warren::net {

class SocketInput {
 public:
  SocketInput(int descriptor, std::size_t most) : descriptor_(descriptor), left_(most) {}

  /// Returns the number of bytes, and never blocks. A read that comes up short is the last one.
  std::size_t read(std::span<char> into);
  bool may_have_more() const { return left_ != 0; }
  std::size_t received() const { return received_; }
  /// Is set if a read has found the connection closed or broken.
  const std::optional<Error>& end() const { return end_; }

 private:
  int descriptor_;
  std::size_t left_, received_{0};
  std::optional<Error> end_;
};

}  // namespace warren::net
