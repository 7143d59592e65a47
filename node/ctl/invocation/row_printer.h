#pragma once
// Prints the rows of a command with the columns and the formatter that its command line asks for.

#include <memory>
#include <vector>

#include "node/ctl/invocation/context.h"
#include "node/ctl/output/format.h"

namespace warren::ctl {

class RowPrinter {
 public:
  RowPrinter(Context& context, const Invocation& invocation);
  RowPrinter(const RowPrinter&) = delete;
  RowPrinter& operator=(const RowPrinter&) = delete;

  void row(const json::object& row) const { formatter_->row(row); }
  void end() const { formatter_->end(); }

 private:
  std::vector<Column> columns_;
  std::unique_ptr<RowFormatter> formatter_;
};

}  // namespace warren::ctl
