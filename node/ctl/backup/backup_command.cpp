#include "node/ctl/backup/backup_command.h"

#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <filesystem>
#include <ostream>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/backup/files.h"
#include "node/backup/selection.h"
#include "node/ctl/backup/create.h"
#include "node/ctl/backup/restore.h"
#include "node/ctl/invocation/dry_run.h"
#include "node/ctl/output/format.h"

namespace warren::ctl {
namespace {

Result<backup::BackupSummary> open_and_check(Context& context, const Invocation& invocation) {
  const auto file = backup::InputFile::open(invocation.text("file"));
  if (!file) return file.error();
  backup::FrameReader frames([&file](std::span<char> into) { return (*file)->read(into); });
  Progress progress(context.world, invocation);
  return check_backup(invocation, frames, progress);
}

std::string origin_text(const backup::BackupHeader& header) {
  std::string text =
      fmt::format("Backup of cluster {}, begun at {} with Warren {}", header.cluster_name,
                  utc_text(header.began_ms), header.product_version);
  if (header.from_data_dir) text += ", from a data directory";
  if (header.vhost) text += fmt::format(", only vhost '{}'", *header.vhost);
  if (header.queue_pattern)
    text += fmt::format(", only queues that match '{}'", *header.queue_pattern);
  return text + ".";
}

int verify_backup(Context& context, const Invocation& invocation) {
  const auto summary = open_and_check(context, invocation);
  if (!summary) return backup_error(context, invocation, summary.error());
  warn_of_gaps(context.world, *summary);
  if (print_formatted(context, invocation, summary_json(*summary)) || invocation.globals.quiet ||
      invocation.globals.silent)
    return kExitOk;
  context.world.out << fmt::format(
      "{}\nThe file is intact. It holds the definitions and {} of {}.\n",
      origin_text(summary->header), count_text(summary->messages, "message"),
      count_text(summary->queues.size(), "queue"));
  return kExitOk;
}

int list_backup(Context& context, const Invocation& invocation) {
  const auto selection =
      backup::Selection::make(option_of(invocation, "vhost"), option_of(invocation, "queue"));
  if (!selection) return bad_argument(context, invocation, selection.error().text);
  auto summary = open_and_check(context, invocation);
  if (!summary) return backup_error(context, invocation, summary.error());
  const Globals& globals = invocation.globals;
  if (!globals.quiet && !globals.silent && !invocation.machine())
    context.world.out << origin_text(summary->header) << "\n";
  std::ranges::sort(summary->queues, {}, [](const auto& queue) { return queue.queue.id; });
  std::vector<json::object> rows;
  for (const backup::QueueSummary& saved : summary->queues)
    if (selection->takes(saved.queue.id))
      rows.push_back({{"vhost", saved.queue.id.vhost},
                      {"name", saved.queue.id.name},
                      {"type", saved.queue.type},
                      {"messages", saved.messages},
                      {"message_bytes", saved.body_bytes},
                      {"incomplete", saved.incomplete}});
  print_backup_rows(context, invocation,
                    "vhost name type messages=number message_bytes=number incomplete", rows);
  return kExitOk;
}

/// Each call allocates and frees buffers of megabytes. Left to itself, glibc returns them to the
/// kernel, which then has to clear new pages for the next call.
void keep_freed_buffers() {
#ifdef __GLIBC__
  (void)::mallopt(M_MMAP_THRESHOLD, 16 << 20);
  (void)::mallopt(M_TRIM_THRESHOLD, 64 << 20);
#endif
}

struct BackupAction {
  std::string_view name;
  std::string_view options;  ///< each between spaces
  Runner run;
};

constexpr std::array<BackupAction, 4> kBackupActions{{
    {"create", " vhost queue pace skip-unavailable data-dir dry-run ", create_backup},
    {"verify", " dry-run ", verify_backup},
    {"list", " vhost queue dry-run ", list_backup},
    {"restore", " vhost queue pace as to-vhost append inert start-over dry-run ", restore_backup},
}};

}  // namespace

std::optional<std::string> option_of(const Invocation& invocation, std::string_view key) {
  if (!invocation.args.contains(key)) return std::nullopt;
  return invocation.text(key);
}

json::object audit_fields(const Invocation& invocation, const std::string& backup_id) {
  std::error_code ignored;
  const std::string file = invocation.text("file");
  json::object fields{
      {"backup_id", backup_id},
      {"backup_file", file == "-" ? file : std::filesystem::absolute(file, ignored).string()}};
  for (const auto& [option, key] : {std::pair{"vhost", "vhost"},
                                    {"queue", "queue_pattern"},
                                    {"as", "target"},
                                    {"to_vhost", "into_vhost"}})
    if (const auto value = option_of(invocation, option)) fields[key] = *value;
  return fields;
}

Result<backup::BackupSummary> check_backup(const Invocation& invocation,
                                           backup::FrameReader& frames, Progress& progress) {
  auto summary = backup::read_backup(frames, [&progress](const backup::BackupSummary& so_far) {
    progress.count("Checked", so_far.messages, so_far.body_bytes, 0);
  });
  if (summary || summary.error().code == Errc::io) return summary;
  const std::string file = invocation.text("file");
  return make_error(
      summary.error().code,
      fmt::format("{}: {}", file == "-" ? "standard input" : file, summary.error().text));
}

void print_backup_rows(Context& context, const Invocation& invocation, std::string_view columns,
                       const std::vector<json::object>& rows) {
  const Globals& globals = invocation.globals;
  const std::vector<Column> chosen = columns_of(columns);
  const bool silent = globals.silent && globals.formatter != "csv";
  const auto formatter = make_formatter(globals.formatter, context.world.out, chosen,
                                        {!silent && !globals.no_headers, context.world.out_is_tty});
  for (const json::object& row : rows) formatter->row(row);
  formatter->end();
}

int run_backup(Context& context, const Invocation& invocation) {
  const auto refuse = [&](const std::string& why) {
    return usage_error(context, invocation, "Error (argument validation): " + why);
  };
  const std::string name = invocation.text("action");
  const auto action = std::ranges::find(kBackupActions, name, &BackupAction::name);
  if (action == kBackupActions.end())
    return refuse("the action must be create, verify, list or restore.");
  for (const OptionSpec& option : options_of(*invocation.command))
    if (invocation.args.contains(option.key()) &&
        action->options.find(" " + option.name + " ") == std::string_view::npos)
      return refuse(fmt::format("'backup {}' has no option --{}.", name, option.name));
  if (invocation.text("file").empty() || option_of(invocation, "data_dir") == "")
    return refuse("the name of the file or directory is empty.");
  if (const std::int64_t pace = integer_in(invocation.args, "pace", 100); pace < 1 || pace > 100)
    return bad_argument(context, invocation, "--pace is a percentage from 1 to 100");
  if (invocation.flag("dry_run") && name != "restore")
    return print_line_checked(context, invocation);
  // A closed pipe and a limit on the size of files are reported as errors of a write.
  if (name == "create" || name == "restore") {
    (void)std::signal(SIGPIPE, SIG_IGN);
    (void)std::signal(SIGXFSZ, SIG_IGN);
    keep_freed_buffers();
  }
  return action->run(context, invocation);
}

}  // namespace warren::ctl
