#pragma once
// Keeps the faults of the store out of the fault boundary of a queue that reads its checkpoint.

#include <exception>
#include <string_view>

#include "cluster/replica/state_machine.h"

namespace warren::broker {

/// An exception in a read of the stored rows ends the process. An exception in a visitor belongs to
/// the queue, and is thrown again when the read has returned.
class UnconfinedRows final : public replica::RowSource {
 public:
  explicit UnconfinedRows(const replica::RowSource& stored) : stored_(stored) {}

  Result<void> each(const Visit& visit) const override {
    std::exception_ptr fault;
    auto read = read_rows([&](std::string_view key, std::string_view value) -> Result<void> {
      try {
        return visit(key, value);
      } catch (...) {
        fault = std::current_exception();
        return make_error(Errc::internal, "a fault of the queue has interrupted the read");
      }
    });
    if (fault) std::rethrow_exception(fault);
    return read;
  }
  Result<raft::Slice> entry(raft::Index index) const noexcept override {
    return stored_.entry(index);
  }

 private:
  Result<void> read_rows(const Visit& visit) const noexcept { return stored_.each(visit); }

  const replica::RowSource& stored_;
};

}  // namespace warren::broker
