#include "node/ctl/balancing/balancing_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <ostream>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/jobs/progress.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

/// Returns "" for a size that is not known.
std::string balancing_size(const json::value& object, std::string_view key) {
  return member_in(object, key) == nullptr ? "" : size_text(number_in(object, key));
}

std::string balancing_words(const json::value& object, std::string_view key) {
  std::string text = text_at(object, key);
  std::ranges::replace(text, '_', ' ');
  return text;
}

void show_balancing_summary(std::ostream& out, const json::value& status) {
  out << "State: " << balancing_words(status, "state");
  if (text_at(status, "state") == "single_node")
    out << (text_at(status, "paused") == "true" ? ", paused" : "")
        << "; balancing needs a second disc node";
  out << "\n";
  if (const std::string obstacle = text_at(status, "obstacle"); !obstacle.empty())
    out << "The nodes are not evened out now, because " << obstacle << ".\n";
  for (const json::value& problem : array_in(status, "problems"))
    out << "Problem: " << one_line(plain_text(problem)) << "\n";
  if (const std::uint64_t moves = number_in(status, "moves_left"); moves != 0)
    out << fmt::format("Left: {}, {}\n", count_text(moves, "move"),
                       balancing_size(status, "bytes_left"));
  if (const std::uint64_t end = number_in(status, "expected_end_ms"); end != 0)
    out << fmt::format("Expected end: {} (in {} s)\n", utc_text(end),
                       (end - number_in(status, "now_ms")) / 1000);
  const bool is_default = text_at(status, "rate_is_default") == "true";
  out << fmt::format("Rate: {}/s from each node ({})\n", balancing_size(status, "rate"),
                     is_default ? "warren.rebuild_rate" : "set_balancing_rate");
  if (const json::value* totals = member_in(status, "totals"))
    out << fmt::format("Moved: copies {} ({}), leaders {}, failed {}\n", text_at(*totals, "copies"),
                       balancing_size(*totals, "bytes"), text_at(*totals, "leaders"),
                       text_at(*totals, "failed"));
}

json::object balancing_node_cells(const json::value& node) {
  return {{"Node", text_at(node, "name")},        {"State", balancing_words(node, "state")},
          {"Copies", text_at(node, "copies")},    {"Size", balancing_size(node, "bytes")},
          {"Room", balancing_size(node, "room")}, {"Leaders", text_at(node, "leaders")},
          {"Load", text_at(node, "load")}};
}

json::object balancing_move_cells(const json::value& move) {
  const std::string kind = text_at(move, "kind");
  return {{"Virtual host", text_at(move, "vhost")},
          {"Queue", text_at(move, "name")},
          {"Move", kind + (text_at(move, "under_way") == "true" ? ", under way" : "")},
          {"From", text_at(move, "from")},
          {"To", text_at(move, "to")},
          {"Left", kind == "copy" ? balancing_size(move, "bytes_left") : ""},
          {"Reason", text_at(move, "description")}};
}

json::object balancing_hold_cells(const json::value& hold) {
  return {{"Held", balancing_words(hold, "kind")},
          {"Virtual host", text_at(hold, "vhost")},
          {"Name", text_at(hold, "name")},
          {"Until", utc_text(number_in(hold, "until_ms"))}};
}

/// The keys of a row's cells are the table's columns.
void show_balancing_table(Context& context, std::string_view title, const json::array& rows,
                          json::object (*cells_of)(const json::value&)) {
  if (rows.empty()) return;
  std::vector<Column> columns;
  for (const auto& cell : cells_of(rows.front())) columns.push_back({std::string(cell.key())});
  context.world.out << "\n" << heading(context, title) << "\n";
  const auto table = make_formatter("pretty_table", context.world.out, columns,
                                    {.bold = context.world.out_is_tty});
  for (const json::value& row : rows) table->row(cells_of(row));
  table->end();
}

}  // namespace

int run_balancing_status(Context& context, const Invocation& invocation) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  const auto [code, status] = ask(context, invocation, call_args(invocation));
  if (code != kExitOk || print_formatted(context, invocation, status)) return code;
  show_balancing_summary(context.world.out, status);
  if (text_at(status, "state") == "single_node") return kExitOk;
  show_balancing_table(context, "Disc nodes", array_in(status, "nodes"), balancing_node_cells);
  show_balancing_table(context, "Next moves", array_in(status, "moves"), balancing_move_cells);
  show_balancing_table(context, "Left alone after moves by hand", array_in(status, "holds"),
                       balancing_hold_cells);
  return kExitOk;
}

}  // namespace warren::ctl
