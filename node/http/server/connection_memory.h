#pragma once
// Counts the large body and the answer of one HTTP connection in the memory for listings.

#include <cstddef>

#include "base/memory/answer_charge.h"

namespace warren::http {

struct Service;

/// Owner: the connection, whose service outlives this object.
class ConnectionMemory {
 public:
  explicit ConnectionMemory(Service& service);
  ~ConnectionMemory() { release_body(); }
  ConnectionMemory(const ConnectionMemory&) = delete;
  ConnectionMemory& operator=(const ConnectionMemory&) = delete;

  /// Reserves memory for a large body, in place of an earlier reservation. Returns false if other
  /// requests are using it. `body_max` is the limit of a single body.
  bool reserve_body(std::size_t bytes, std::size_t body_max);
  void release_body();
  /// Replaces the earlier count. Returns false if a new answer of this size should be refused.
  bool count_answer(std::size_t bytes, bool compresses);
  /// Whether there is room for the state of a compressor.
  bool may_compress() const;

 private:
  Service& service_;
  std::size_t reserved_{0};  // of the service's `bodies`
  AnswerCharge body_, answer_;
};

}  // namespace warren::http
