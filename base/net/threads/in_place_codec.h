#pragma once
// A codec that chooses the memory into which TLS decrypts. Pure.

#include <cstddef>
#include <functional>
#include <span>
#include <vector>

#include "base/net/threads/read_budget.h"

namespace warren::net {

class InPlaceCodec : public BudgetExemptCodec {
 public:
  /// Fills the front of a buffer, and returns the number of bytes; 0 if there are no more for now.
  using Source = std::function<Result<std::size_t>(std::span<char>)>;

  /// Replaces decode() on a connection with TLS. It must take all bytes that `source` has.
  virtual Result<> decode_from(const Source& source, std::vector<InputChunk>& chunks) = 0;
};

}  // namespace warren::net
