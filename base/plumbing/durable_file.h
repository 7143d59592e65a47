#pragma once
// Writes small files so that a crash leaves either the old or the new contents. These functions
// wait for the disc.

#include <sys/types.h>

#include <string>
#include <string_view>

#include "base/result.h"

namespace warren {

/// The owner of a file that is replaced. A tool that runs as root must not leave a file that the
/// service cannot use.
enum class FileOwner {
  writer,
  unchanged,    ///< the owner of the old file, if there is one
  of_directory  ///< the owner of the directory, if the writer is root and may give the file away
};

/// Writes `path` + ".new", syncs it, renames it to `path`, and syncs the directory. A symbolic link
/// under either name is replaced, and not followed. Only one writer may use a path at a time.
/// Errors: io, with the path and the reason.
Result<void> replace_file(const std::string& path, std::string_view bytes, mode_t mode,
                          FileOwner owner = FileOwner::writer);

/// Makes the creation, renaming and removal of the directory's files durable. Errors: io.
Result<void> sync_directory(const std::string& directory);

/// Continues after a partial write or a signal. Returns false with the reason in errno.
bool write_all(int fd, std::string_view bytes);

/// Like fsync, but succeeds for a pipe, a device or a directory that has nothing to sync.
bool sync_if_possible(int fd);

}  // namespace warren
