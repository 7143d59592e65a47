#include "node/ctl/migrate/migrate_output.h"

#include <fmt/format.h>

#include <algorithm>
#include <ostream>

#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "node/ctl/jobs/progress.h"
#include "node/ctl/output/format.h"
#include "node/ctl/runners/show.h"

namespace warren::ctl {
namespace {

void show_sentences(std::ostream& out, std::string_view title, const json::array& sentences,
                    std::string_view if_none = {}) {
  if (sentences.empty() && !if_none.empty()) out << "\n" << if_none << "\n";
  if (!sentences.empty()) out << "\n" << title << ":\n";
  for (const json::value& sentence : sentences)
    out << "  - " << one_line(plain_text(sentence)) << "\n";
}

void show_migration_rows(std::ostream& out, const json::array& rows, std::string_view names,
                         std::uint64_t total = 0) {
  if (rows.empty()) return;
  const std::vector<Column> columns = columns_of(names);
  const auto table = make_formatter("pretty_table", out, columns, {});
  for (const json::value& row : rows) table->row(row.as_object());
  table->end();
  if (total > rows.size()) out << fmt::format("and {} more\n", total - rows.size());
}

void show_migrated_vhosts(std::ostream& out, const json::value& answer) {
  std::string names;
  for (const json::value& vhost : array_in(answer, "vhosts"))
    names += (names.empty() ? "" : ", ") + one_line(plain_text(vhost));
  if (!names.empty()) out << "Virtual hosts: " << names << "\n";
}

}  // namespace

bool has_migration_ended(const json::value& status) {
  const std::string phase = text_at(status, "phase");
  return phase == "finished" || phase == "returned";
}

std::string migration_totals(const json::value& status) {
  return fmt::format(
      "Messages: {} left, {} moved here, {} sent to the old broker, {} possible duplicates",
      number_in(status, "left"), number_in(status, "moved"), number_in(status, "returned"),
      number_in(status, "duplicates"));
}

void show_migration_plan(std::ostream& out, const json::value& plan) {
  out << fmt::format("Old broker: {}, RabbitMQ {}, with {}\nCompatibility level: {}\nDefinitions:",
                     text_at(plan, "source"), text_at(plan, "version"),
                     count_text(number_in(plan, "client_count"), "client"), text_at(plan, "level"));
  const char* separator = " ";
  for (const auto& section : plan.at("definitions").as_object()) {
    std::string noun(section.key());
    std::ranges::replace(noun, '_', ' ');
    out << std::exchange(separator, ", ") << noun << " " << section.value();
  }
  out << fmt::format("\nMessages: {}\nRoom: about {} for each copy; {} are free\n",
                     number_in(plan, "messages"), size_text(number_in(plan, "needed_bytes")),
                     size_text(number_in(plan, "free_bytes")));
  show_migrated_vhosts(out, plan);
  show_migration_rows(out, array_in(plan, "queues"), "vhost name type messages bytes consumers");
  show_sentences(out, "Problems that stop 'start' unless --force is given",
                 array_in(plan, "blockers"));
  show_sentences(out, "Conflicts, which are not copied", array_in(plan, "conflicts"));
  show_sentences(out, "Data that cannot move", array_in(plan, "left_behind"));
  show_sentences(out, "Routes that change", array_in(plan, "routes"));
  show_sentences(out, "Exclusive rights that both brokers can grant at once",
                 array_in(plan, "exclusive"));
  show_sentences(out, "Differences", array_in(plan, "differences"));
  out << "\n";
}

void show_migration_mode(std::ostream& out, const json::value& plan) {
  if (const json::value* gradual = member_in(plan, "gradual"); gradual && *gradual == true) {
    out << "Each queue stays on the old broker until it has a consumer here, 'migrate move' names "
           "it, or 'migrate finish' runs.\n";
    return;
  }
  out << "Without --gradual, 'start' drains each queue of the old broker whenever it has no "
         "consumer there.\n";
  show_sentences(out, "Queues that are drained at once", array_in(plan, "drained"));
  out << "\nRecommended: 'migrate start --gradual' leaves each queue in place until its consumers "
         "have moved.\n";
}

void show_return_plan(std::ostream& out, const json::value& plan) {
  out << fmt::format("Return to {}, RabbitMQ {}\nMessages in this cluster: {}\n",
                     text_at(plan, "source"), text_at(plan, "version"),
                     number_in(plan, "messages"));
  show_migrated_vhosts(out, plan);
  show_migration_rows(out, array_in(plan, "queues"), "vhost name messages");
  show_sentences(out, "Data that cannot move", array_in(plan, "left_behind"));
  show_sentences(out, "Differences", array_in(plan, "differences"));
  out << "\n";
}

void show_migration_status(std::ostream& out, const json::value& status) {
  if (text_at(status, "phase") == "none") {
    out << "No migration has been started.\n";
    return;
  }
  out << fmt::format("Migration from {}: {}\nBegan: {}\n{}\n", text_at(status, "source"),
                     text_at(status, "phase"), utc_text(number_in(status, "began_ms")),
                     migration_totals(status));
  show_migrated_vhosts(out, status);
  if (const json::value* checked = member_in(status, "checked");
      checked != nullptr && (*checked == false || !text_at(status, "error").empty()))
    out << "Not all queues have been counted yet.\n";
  if (const std::string error = text_at(status, "error"); !error.empty())
    out << "Error: " << error << "\n";
  const bool ended = has_migration_ended(status);
  show_migration_rows(out, array_in(status, "queues"),
                      ended ? "vhost name type left moved returned duplicates"
                            : "vhost name type state left moved returned duplicates old_consumers",
                      number_in(status, "queue_count"));
  if (ended) {
    show_sentences(out, "Started in this cluster", array_in(status, "bridges"));
    show_sentences(out, "Differences in the definitions", array_in(status, "differences"),
                   "No difference in the definitions was found.");
    show_sentences(out, "Left behind", array_in(status, "left_behind"), "Nothing was left behind.");
  } else {
    out << fmt::format("\nClients of the old broker: {}\n", number_in(status, "client_count"));
    show_migration_rows(out, array_in(status, "clients"), "connection name user vhost protocol",
                        number_in(status, "client_count"));
    show_sentences(out, "Before the migration can end", array_in(status, "obstacles"));
  }
  show_sentences(out, "Warnings", array_in(status, "cautions"));
}

}  // namespace warren::ctl
