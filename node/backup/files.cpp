#include "node/backup/files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <utility>

#include "base/plumbing/durable_file.h"

namespace warren::backup {
namespace {

/// Written data goes to the disc in steps of this size. One large sync at the end would delay the
/// confirms of a node that uses the same disc.
constexpr std::uint64_t kFlushStepBytes = std::uint64_t{8} << 20;
constexpr mode_t kOwnerOnly = 0600;

Error file_error(std::string_view action, std::string_view name) {
  const int code = errno;
  return make_error(code == ENOENT ? Errc::not_found : Errc::io,
                    fmt::format("cannot {} {}: {}", action, name,
                                code == EPIPE ? "the reader has closed the pipe (Broken pipe)"
                                              : std::strerror(code)));
}

std::string folder_of(const std::string& path) {
  const std::string folder = std::filesystem::path(path).parent_path().string();
  return folder.empty() ? "." : folder;
}

std::string descriptor_path(int fd) { return fmt::format("/proc/self/fd/{}", fd); }

}  // namespace

Result<std::unique_ptr<OutputFile>> OutputFile::open(const std::string& path) {
  std::unique_ptr<OutputFile> file(new OutputFile);
  file->shown_ = path == "-" ? "to standard output" : path;
  struct stat found {};
  if (path == "-") {
    file->fd_ = ::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
  } else if (::stat(path.c_str(), &found) == 0 && !S_ISREG(found.st_mode)) {
    file->fd_ = ::open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOCTTY);
  } else if (auto opened = file->open_beside(path); !opened) {
    return opened.error();
  }
  if (file->fd_ < 0) return file->failure();
  if (::isatty(file->fd_) == 1)
    return make_error(Errc::invalid_argument,
                      "a backup is not written to a terminal; name a file, or use a pipe");
  return file;
}

/// A file without a name leaves nothing behind even when the process is killed. Where the file
/// system has no such files, a temporary name is used.
Result<> OutputFile::open_beside(const std::string& path) {
  std::error_code unresolved;
  final_path_ = std::filesystem::weakly_canonical(path, unresolved).string();
  if (unresolved) final_path_ = path;
  fd_ = ::open(folder_of(final_path_).c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, kOwnerOnly);
  if (fd_ >= 0 && ::access(descriptor_path(fd_).c_str(), F_OK) != 0)
    ::close(std::exchange(fd_, -1));
  if (fd_ < 0) {
    std::string name = final_path_ + ".partial-XXXXXX";
    fd_ = ::mkostemp(name.data(), O_CLOEXEC);
    if (fd_ < 0) return failure();
    temporary_path_ = std::move(name);
  }
  (void)::fchmod(fd_, kOwnerOnly);  // a strict umask must not make it unreadable for its owner
  return {};
}

OutputFile::~OutputFile() {
  if (fd_ >= 0) ::close(fd_);
  if (!temporary_path_.empty()) ::unlink(temporary_path_.c_str());
}

Error OutputFile::failure() const {
  Error error = file_error("write", shown_);
  error.code = Errc::io;
  return error;
}

Result<> OutputFile::write(std::string_view bytes) {
  if (!write_all(fd_, bytes)) return failure();
  written_ += bytes.size();
  if (written_ - flushed_ >= kFlushStepBytes) {
    // Only a hint: commit() reports any error.
    (void)::sync_file_range(fd_, static_cast<off64_t>(flushed_), 0, SYNC_FILE_RANGE_WRITE);
    flushed_ = written_;
  }
  return {};
}

Result<> OutputFile::commit() {
  if (!sync_if_possible(fd_)) return failure();
  return final_path_.empty() ? Result<>() : give_name();
}

Result<> OutputFile::give_name() {
  // A link cannot replace a file, so the file gets a temporary name first.
  for (int attempt = 0; temporary_path_.empty(); ++attempt) {
    std::string name = fmt::format("{}.partial-{}-{}", final_path_, ::getpid(), attempt);
    if (::linkat(AT_FDCWD, descriptor_path(fd_).c_str(), AT_FDCWD, name.c_str(),
                 AT_SYMLINK_FOLLOW) == 0)
      temporary_path_ = std::move(name);
    else if (errno != EEXIST)
      return failure();
  }
  if (std::rename(temporary_path_.c_str(), final_path_.c_str()) != 0) return failure();
  temporary_path_.clear();
  const int folder = ::open(folder_of(final_path_).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return {};  // a folder that may be written but not read
  Result<> synced = sync_if_possible(folder) ? Result<>() : failure();
  ::close(folder);
  return synced;
}

Result<std::unique_ptr<InputFile>> InputFile::open(const std::string& path, bool rewindable,
                                                   const std::string& spool_folder) {
  const std::string shown = path == "-" ? "standard input" : path;
  const int fd = path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                             : ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOCTTY);
  if (fd < 0) return file_error("read", shown);
  auto file = std::make_unique<InputFile>(fd, shown);
  if (::isatty(fd) == 1)
    return make_error(Errc::invalid_argument,
                      "a backup is not read from a terminal; name a file, or use a pipe");
  file->start_ = ::lseek(fd, 0, SEEK_CUR);
  if (!rewindable || file->start_ >= 0) return file;
  file->spool_folder_ = spool_folder;
  std::string name = spool_folder + "/warren-restore-XXXXXX";
  file->spool_ = ::mkostemp(name.data(), O_CLOEXEC);
  if (file->spool_ < 0) return file_error("keep a copy of the input in", spool_folder);
  ::unlink(name.c_str());
  return file;
}

InputFile::~InputFile() {
  ::close(fd_);
  if (spool_ >= 0) ::close(spool_);
}

Result<std::size_t> InputFile::read(std::span<char> into) {
  std::size_t got = 0;
  while (got < into.size()) {
    const ssize_t done = ::read(fd_, into.data() + got, into.size() - got);
    if (done < 0 && errno == EINTR) continue;
    if (done < 0) return file_error("read", shown_);
    if (done == 0) break;
    got += static_cast<std::size_t>(done);
  }
  if (spool_ >= 0 && !write_all(spool_, {into.data(), got}))
    return file_error("keep a copy of the input in", spool_folder_ + " (TMPDIR)");
  return got;
}

Result<> InputFile::seek(std::uint64_t offset) {
  if (spool_ >= 0) {
    ::close(std::exchange(fd_, std::exchange(spool_, -1)));
    start_ = 0;
  }
  if (::lseek(fd_, start_ + static_cast<off_t>(offset), SEEK_SET) < 0)
    return file_error("read", shown_);
  return {};
}

}  // namespace warren::backup
