#include "node/ctl/backup/create.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <ostream>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/backup/files.h"
#include "node/backup/json_fields.h"
#include "node/ctl/backup/backup_command.h"
#include "node/ctl/backup/cluster_reader.h"
#include "node/ctl/runners/child_program.h"

namespace warren::ctl {
namespace {

constexpr std::int64_t kDefaultBackupPace = 10;

bool has_gaps(const backup::BackupSummary& summary) {
  return std::ranges::any_of(summary.queues,
                             [](const auto& queue) { return !queue.incomplete.empty(); });
}

/// Standard output may carry the backup itself.
int report_created(Context& context, const Invocation& invocation,
                   const backup::BackupSummary& summary, const Progress& progress) {
  const std::string file = invocation.text("file");
  std::error_code ignored;
  const bool in_use = file == "-" || !std::filesystem::is_regular_file(file, ignored);
  std::ostream& out = in_use ? context.world.err : context.world.out;
  warn_of_gaps(context.world, summary);
  if (invocation.machine())
    out << json_text(summary_json(summary)) << "\n";
  else if (!invocation.globals.quiet && !invocation.globals.silent)
    out << fmt::format("Saved the definitions and {} of {} to {} ({}) in {:.1f} s.\n",
                       count_text(summary.messages, "message"),
                       count_text(summary.queues.size(), "queue"),
                       file == "-" ? "standard output" : file, size_text(summary.file_bytes),
                       static_cast<double>(progress.elapsed_ms()) / 1000);
  return kExitOk;
}

int create_from_cluster(Context& context, const Invocation& invocation,
                        const backup::Selection& selection, backup::OutputFile& file) {
  if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  Progress progress(context.world, invocation);
  ClusterLink link(context, invocation, progress);
  const auto catalogue = read_catalogue(link);
  if (!catalogue) return backup_error(context, invocation, catalogue.error());
  const std::string id = backup::new_backup_id();
  json::object audit = audit_fields(invocation, id);
  if (const auto logged = link.call("backup_started", audit); !logged)
    return backup_error(context, invocation, logged.error());
  progress.note(fmt::format("Backing up cluster {} through node {} ...",
                            backup::text_field(catalogue->facts, "cluster_name"), context.node));
  backup::BackupWriter writer([&file](std::string_view bytes) { return file.write(bytes); });
  Pace pace(context.world, integer_in(invocation.args, "pace", kDefaultBackupPace));
  ClusterReader reader(link, writer, progress, pace,
                       {selection, invocation.flag("skip_unavailable")});
  Result<> written = reader.run(id, *catalogue);
  if (written) written = file.commit();
  if (!written) {
    audit["reason"] = written.error().text;
    (void)link.try_call("backup_failed", audit);
    return backup_error(context, invocation, written.error());
  }
  const backup::BackupSummary& summary = writer.summary();
  audit["message_count"] = summary.messages;
  audit["file_bytes"] = summary.file_bytes;
  audit["began_ms"] = summary.header.began_ms;
  audit["complete"] = selection.everything() && !has_gaps(summary);
  const auto recorded = link.call("backup_finished", audit);
  const std::string why =
      recorded ? backup::text_field(*recorded, "unrecorded") : recorded.error().text;
  if (!why.empty())
    context.world.err << "Warning: the backup is good, but the cluster has not recorded it: " << why
                      << "\n";
  return report_created(context, invocation, summary, progress);
}

/// The option names a data directory or a store. A kept store may also be named as the log does.
std::string store_folder(const Context& context, const Invocation& invocation) {
  std::string folder = invocation.text("data_dir");
  std::error_code ignored;
  if (folder.find('/') == std::string::npos && !std::filesystem::exists(folder, ignored) &&
      context.world.data_dir) {
    const std::string node =
        full_node_name(context.world, invocation.globals, invocation.globals.node);
    folder = context.world.data_dir(node) + "/" + folder;
  }
  return std::filesystem::is_directory(folder + "/store", ignored) ? folder + "/store" : folder;
}

/// `warren store` writes the backup to a pipe, and this process checks it on its way to the file.
int create_from_store(Context& context, const Invocation& invocation,
                      const backup::Selection& selection, backup::OutputFile& file) {
  const std::string folder = store_folder(context, invocation);
  std::vector<std::string> words{"backup", folder};
  if (const auto& vhost = selection.vhost()) words.push_back("vhost=" + *vhost);
  if (const auto& pattern = selection.pattern()) words.push_back("queue=" + *pattern);
  Progress progress(context.world, invocation);
  progress.note(fmt::format("Backing up the store in {} ...", folder));
  const auto program = ChildProgram::start_store(std::move(words));
  if (!program) return backup_error(context, invocation, program.error());
  backup::FrameReader frames([&](std::span<char> into) -> Result<std::size_t> {
    const std::size_t got = (*program)->read(into);
    if (auto written = file.write({into.data(), got}); !written) return written.error();
    return got;
  });
  Pace pace(context.world, integer_in(invocation.args, "pace", 100));
  const auto summary = backup::read_backup(frames, [&](const backup::BackupSummary& so_far) {
    progress.count("Saved", so_far.messages, so_far.body_bytes, 0);
    pace.rest();
  });
  const int exit_code = (*program)->finish();
  if (!summary && summary.error().code == Errc::io)
    return backup_error(context, invocation, summary.error());
  if (exit_code > 0) return exit_code;  // the program has said why
  if (!summary) return backup_error(context, invocation, summary.error());
  if (auto committed = file.commit(); !committed)
    return backup_error(context, invocation, committed.error());
  return report_created(context, invocation, *summary, progress);
}

}  // namespace

int create_backup(Context& context, const Invocation& invocation) {
  const auto selection =
      backup::Selection::make(option_of(invocation, "vhost"), option_of(invocation, "queue"));
  if (!selection) return bad_argument(context, invocation, selection.error().text);
  const auto file = backup::OutputFile::open(invocation.text("file"));
  if (!file) return backup_error(context, invocation, file.error());
  return invocation.args.contains("data_dir")
             ? create_from_store(context, invocation, *selection, **file)
             : create_from_cluster(context, invocation, *selection, **file);
}

}  // namespace warren::ctl
