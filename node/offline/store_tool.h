#pragma once
// `warren store`: reads a store that no node has open. The tools do not link RocksDB, so they run
// this for `export_kept_messages` and `force_boot --dry-run`.

#include <string>
#include <vector>

namespace warren::server {

/// Shape of `args`, and of the JSON objects that are printed, one on each line:
///   messages DIR [VHOST QUEUE]   each message, with its vhost and queue
///   losses DIR MEMBER...         the copy of the metadata, then each queue that has no copy on
///                                these members (numbers in hexadecimal)
/// `backup DIR [vhost=VHOST] [queue=PATTERN]` writes a backup instead, to standard output.
/// `log NODE` prints the end of the log file that the settings of this host give that node.
/// Returns the exit code. Errors are printed.
int store_tool_main(const std::vector<std::string>& args);

}  // namespace warren::server
