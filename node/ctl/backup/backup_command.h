#pragma once
// `rabbitmqctl backup ACTION FILE`, and what its actions share.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/backup/backup_file.h"
#include "node/ctl/backup/progress.h"
#include "node/ctl/invocation/context.h"

namespace warren::ctl {

int run_backup(Context& context, const Invocation& invocation);

std::optional<std::string> option_of(const Invocation& invocation, std::string_view key);
/// The arguments that name a backup and its selection in the audit log.
json::object audit_fields(const Invocation& invocation, const std::string& backup_id);

/// Reads and checks the whole file. The text of an error begins with the file's name.
Result<backup::BackupSummary> check_backup(const Invocation& invocation,
                                           backup::FrameReader& frames, Progress& progress);

/// Prints rows with the formatter that was asked for. `columns` is as in Command::columns.
void print_backup_rows(Context& context, const Invocation& invocation, std::string_view columns,
                       const std::vector<json::object>& rows);

}  // namespace warren::ctl
