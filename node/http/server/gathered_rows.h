#pragma once
// Keeps the rows of a listing for a handler that needs all of them, within the memory for listings.

#include <boost/json.hpp>
#include <memory>
#include <optional>
#include <utility>

#include "base/json_memory.h"
#include "base/memory/answer_charge.h"

namespace warren::http {

class GatheredRows {
 public:
  explicit GatheredRows(std::shared_ptr<MemoryAccount> account) : charge_(std::move(account)) {}

  /// Drops all rows if this one finds no room.
  void add(const boost::json::object& row) {
    if (!rows_) return;
    if (charge_.add(memory_of(row))) return rows_->push_back(row);
    rows_.reset();
    charge_.set(0);
  }
  bool is_refused() const { return !rows_; }
  /// Requires: !is_refused().
  boost::json::array take() { return std::move(*rows_); }

 private:
  std::optional<boost::json::array> rows_{std::in_place};
  AnswerCharge charge_;
};

}  // namespace warren::http
