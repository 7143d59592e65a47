#include "node/ctl/invocation/row_printer.h"

#include <algorithm>
#include <string>

namespace warren::ctl {

RowPrinter::RowPrinter(Context& context, const Invocation& invocation) {
  const Command& command = *invocation.command;
  std::vector<Column> columns = columns_of(command.columns);
  std::vector<std::string> wanted = invocation.columns;
  if (wanted.empty()) {
    // With --all, fixed rows also say which object they are about.
    const bool of_all = command.has(kFixed) && invocation.flag("all");
    for (const Column& column : of_all ? columns : columns_of(command.default_columns))
      wanted.push_back(column.name);
  }
  for (const std::string& name : wanted) {
    const auto found = std::find_if(columns.begin(), columns.end(),
                                    [&](const Column& c) { return c.name == name; });
    if (found != columns.end()) columns_.push_back(*found);
  }
  FormatOptions options;
  const bool silent = invocation.globals.silent && invocation.globals.formatter != "csv";
  options.headers = !silent && !invocation.globals.no_headers && !invocation.globals.legacy;
  options.bold = context.world.out_is_tty;
  const std::string& asked = invocation.globals.formatter;
  formatter_ = make_formatter(asked.empty() && command.has(kPretty) ? "pretty_table" : asked,
                              context.world.out, columns_, options);
}

}  // namespace warren::ctl
